package drain

import (
	"context"
	"encoding/json"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/volumes"
	"github.com/lotuscloud/hcp/persistence"
)

// withVolumes is a Fake whose cluster has independent volumes and snapshots. A VM has borrowed the one named attached.
type withVolumes struct {
	*Fake
	persistence.Resources
	persistence.Graph
	stored []resource.Resource
}

func (f *withVolumes) add(t *testing.T, kind, name string, cluster hcp.ClusterID, storage string) {
	status, err := json.Marshal(volumes.Status{Private: volumes.Disk{Cluster: cluster, StoredVolume: hcp.StoredVolume{Storage: storage}}})
	if err != nil {
		t.Fatal(err)
	}
	meta := resource.Meta{ID: name, Name: name, Kind: kind, Project: "shop"}
	f.stored = append(f.stored, resource.Resource{Meta: meta, Spec: []byte("{}"), Status: status})
}

func (f *withVolumes) LoadCluster(ctx context.Context, id string) (persistence.ClusterState, error) {
	st, err := f.Fake.LoadCluster(ctx, id)
	st.Cluster.Info = &hcp.ClusterInfo{LocalStorages: map[string]string{"datastore1": source}}
	return st, err
}

func (*withVolumes) ListRecords(context.Context, persistence.RecordKind, string) ([]persistence.Record, error) {
	return nil, nil
}

func (f *withVolumes) ListResources(_ context.Context, filter persistence.ResourceFilter) (found []resource.Resource, _ error) {
	for _, r := range f.stored {
		if r.Kind == filter.Kind {
			found = append(found, r)
		}
	}
	return found, nil
}

func (*withVolumes) VMOfVolume(_ context.Context, _ hcp.ProjectID, id hcp.VolumeID) (hcp.Known, error) {
	if id == "attached" {
		return hcp.Known{}, nil
	}
	return hcp.Known{}, hcp.NotFound("VM")
}

// CV16: a drain succeeded although detached volumes stayed on the host's local storage.
func TestADrainFailsWhileVolumesAreOnTheHostsOwnStorage(t *testing.T) {
	f := &withVolumes{Fake: NewFake("web")}
	f.add(t, volumes.KindVolume, "loose", "lab", source+"/hcp")
	f.add(t, volumes.KindVolume, "on-datastore", "lab", "datastore1")
	f.add(t, volumes.KindVolume, "attached", "lab", source+"/hcp")
	f.add(t, volumes.KindVolume, "shared", "lab", "nas")
	f.add(t, volumes.KindVolume, "other-host", "lab", source+"0/hcp")
	f.add(t, volumes.KindVolume, "other-cluster", "far", source+"/hcp")
	f.add(t, volumes.KindSnapshot, "snapshot", "lab", source)
	f.vms = append(f.vms, &hcp.VM{Name: "gone", Lifecycle: hcp.LifecycleDeleted, Volumes: []hcp.Volume{{Storage: source + "/hcp"}}})
	r := begin(t, f.Fake)
	r.Job.Store = f
	r.ends(evacuate, reasonVMsRemain,
		"web migrated, gone stuck local_volume, loose stuck local_volume, on-datastore stuck local_volume, snapshot stuck local_volume")
}
