package admission

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/volumes"
)

func TestAVMIsPlacedWhereItsVolumeIs(t *testing.T) {
	hosts := []hcp.Host{{Name: "pve1"}, {Name: "pve10"}}
	for storage, host := range map[string]string{"ceph": "", "pve10/local": "pve10"} {
		disk := volumes.Disk{Cluster: "b", StoredVolume: hcp.StoredVolume{Storage: storage}}
		p := plan{near: &volumes.Found{Resource: &resource.Resource{}, Disk: disk}}
		kept := besideVolume(p.near, []hcp.Candidate{{Cluster: "a", Hosts: hosts}, {Cluster: "b", Hosts: hosts}})
		if len(kept) != 1 || kept[0].Cluster != "b" || p.site(kept[0]).Host != host {
			t.Errorf("%s: got %+v, want cluster b and the host %q", storage, kept, host)
		}
	}
}
