package volumes

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/persistence"
)

func placeEmpty(ctx context.Context, o *Volume, env kind.Env) error {
	key, err := requestedKey(ctx, env.Store, o)
	if err != nil {
		return err
	}
	o.Status.Private, err = placeNew(ctx, env.Store, o)
	o.Status.Private.Key = key
	return err
}

// placeNew chooses the cluster of an empty volume. Its driver later chooses the storage.
func placeNew(ctx context.Context, store persistence.Store, o *Volume) (d Disk, err error) {
	zones, err := persistence.ReadRecords[hcp.Zone](ctx, store, persistence.RecordZone, "")
	if err != nil {
		return d, err
	}
	if o.Spec.Zone != "" {
		ref, err := catalog.Ref(ctx, store, o.Project, o.Spec.Zone, "zone")
		if zones = slices.DeleteFunc(zones, func(z hcp.Zone) bool { return string(z.ID) != ref && z.Name != ref }); err != nil || len(zones) == 0 {
			return d, catalog.InField(cmp.Or(err, error(hcp.NotFound("zone"))), "/zone")
		}
	}
	picture, err := catalog.ReadPicture(ctx, store)
	if err != nil {
		return d, err
	}
	candidates := picture.Candidates(zones)
	if o.Spec.NearVM != "" {
		vm, err := FindVM(ctx, store, o.Project, o.Spec.NearVM)
		if err == nil && vm.VM.Ref == nil {
			err = hcp.Errorf(hcp.CodeConflict, "wrong_lifecycle", "the VM has not been created yet").WithHint("wait for its job")
		}
		if err != nil {
			return d, catalog.InField(err, "/near_vm")
		}
		candidates = slices.DeleteFunc(candidates, func(c hcp.Candidate) bool { return c.Cluster != vm.VM.Cluster || c.Zone.ID != vm.VM.Zone })
		if len(candidates) == 0 {
			return d, hcp.InvalidField("/near_vm", "other_zone", "the VM is not in this zone")
		}
		d.Near = *vm.VM.Ref
	}
	at, err := choose(candidates, picture.Clusters, o.Spec)
	d.StoredVolume, d.Cluster, d.Zone, d.ZoneName = storedAs(o.ID), at.Cluster, at.Zone.ID, at.Zone.Name
	d.Class, d.Pool = o.Spec.StorageClass, picture.Clusters[at.Cluster].StorageClasses()[o.Spec.StorageClass]
	return d, err
}

// choose returns the candidate with the most free disk capacity, or the first requirement that none of them meets.
func choose(candidates []hcp.Candidate, clusters map[hcp.ClusterID]hcp.Cluster, s Spec) (hcp.Candidate, error) {
	offered := "there are none; omit it"
	if classes := catalog.StorageClasses(candidates, clusters); len(classes) > 0 {
		offered = "it must be one of " + strings.Join(classes, ", ")
	}
	for _, need := range []struct {
		isMet   func(hcp.Candidate) bool
		refusal error
	}{
		{func(c hcp.Candidate) bool {
			return c.Capabilities == nil || c.Capabilities.Has(hcp.CapIndependentVolumes)
		}, unsupported(hcp.CapIndependentVolumes)},
		{func(c hcp.Candidate) bool {
			return s.FromBackup == "" || c.Capabilities == nil || c.Capabilities.Has(hcp.CapVolumeTransfer)
		}, unsupported(hcp.CapVolumeTransfer)},
		{func(c hcp.Candidate) bool {
			return s.Key == "" || c.Capabilities == nil || c.Capabilities.Has(hcp.CapEncryptedVolumes)
		}, unsupported(hcp.CapEncryptedVolumes)},
		{func(c hcp.Candidate) bool {
			return s.StorageClass == "" || clusters[c.Cluster].StorageClasses()[s.StorageClass] != ""
		},
			hcp.InvalidField("/storage_class", "unknown_storage_class", "the storage class is not available there; "+offered)},
		{func(c hcp.Candidate) bool { return c.Capabilities != nil && c.Reachable && !c.Maintenance && !c.Frozen },
			hcp.Errorf(hcp.CodeProviderUnavailable, "zone_unavailable", "the zone does not accept new volumes at the moment").WithHint("retry later")},
		{func(c hcp.Candidate) bool { return s.StorageClass != "" || c.Free().DiskGiB >= int64(s.SizeGiB) },
			hcp.Errorf(hcp.CodeNoCapacity, "no_room", "there is not enough storage capacity for a volume of %d GiB", s.SizeGiB).
				WithHint("choose a smaller size, another zone or another storage class")},
	} {
		if candidates = slices.DeleteFunc(candidates, func(c hcp.Candidate) bool { return !need.isMet(c) }); len(candidates) == 0 {
			return hcp.Candidate{}, need.refusal
		}
	}
	return slices.MaxFunc(candidates, func(a, b hcp.Candidate) int { return cmp.Compare(a.Free().DiskGiB, b.Free().DiskGiB) }), nil
}

// placeClone puts a copy beside its source, which cannot be deleted until the copy is complete.
func placeClone(ctx context.Context, o *Volume, env kind.Env) (err error) {
	var source Disk
	var id string
	if o.Spec.FromVolume != "" {
		source, id, err = copyableVolume(ctx, env.Store, o.Project, o.Spec.FromVolume)
		err = catalog.InField(err, "/from_volume")
	} else {
		source, id, err = copyableSnapshot(ctx, env.Store, o.Project, o.Spec.FromSnapshot)
		err = catalog.InField(err, "/from_snapshot")
	}
	zone, _ := catalog.Ref(ctx, env.Store, o.Project, o.Spec.Zone, "zone")
	switch {
	case err != nil:
		return err
	case o.Spec.SizeGiB != 0 && o.Spec.SizeGiB < source.SizeGiB:
		return hcp.InvalidField("/size_gib", "shrink", "a copy cannot be smaller than its source; omit size_gib")
	case o.Spec.Zone != "" && zone != source.ZoneName && zone != string(source.Zone):
		return hcp.InvalidField("/zone", "other_zone", "a copy stays in the zone of its source, which is "+source.ZoneName)
	case o.Spec.StorageClass != "" && o.Spec.StorageClass != source.Class && o.Spec.StorageClass != source.MigratedTo:
		return hcp.InvalidField("/storage_class", "other_storage_class", "a copy has the storage class of its source; omit storage_class")
	}
	o.Status.Private = source.copyAs(o.ID)
	o.Status.Private.Class = cmp.Or(o.Spec.StorageClass, source.Class)
	env.ConnectUntilCreated(id)
	return checkInheritedKey(ctx, env.Store, o, source.Key)
}

// copyAs returns the disk of a new resource that is a copy of this one.
func (d Disk) copyAs(id string) Disk {
	return Disk{StoredVolume: storedAs(id), Cluster: d.Cluster, Zone: d.Zone, ZoneName: d.ZoneName, Class: d.Class, SizeGiB: d.SizeGiB,
		MigratedTo: d.MigratedTo, Key: d.Key, From: &hcp.StoredVolume{Name: d.Name, Home: d.Home, Leftover: d.Leftover}}
}

func copyableVolume(ctx context.Context, store persistence.Store, project hcp.ProjectID, ref string) (d Disk, id string, err error) {
	source, err := Find(ctx, store, project, ref)
	if err == nil {
		err = checkCopy(ctx, store, source)
	}
	if err != nil {
		return d, "", err
	}
	d = source.Disk
	d.SizeGiB = source.SizeGiB()
	return d, source.Resource.ID, nil
}

// checkCopy refuses a volume that cannot be copied now.
func checkCopy(ctx context.Context, store persistence.Store, source Found) error {
	if err := source.CheckUsable(); err != nil {
		return err
	}
	switch err := Require(ctx, store, source.Cluster(), hcp.CapCopyVolumes); {
	case err != nil:
		return err
	case source.Resource.Activity != "":
		return hcp.Errorf(hcp.CodeConflict, "job_running", "the volume is being changed").WithHint("wait for its job, and try again")
	case source.VM == nil, source.entry().State == hcp.VolumeAttached && Require(ctx, store, source.Cluster(), hcp.CapCopyAttachedVolumes) == nil:
		return nil
	}
	return source.HeldError()
}

// Require refuses a cluster that lacks a capability.
func Require(ctx context.Context, store persistence.Store, cluster hcp.ClusterID, c hcp.Capability) error {
	st, err := store.LoadCluster(ctx, string(cluster))
	if err == nil && (st.Cluster.Info == nil || !st.Cluster.Info.Capabilities.Has(c)) {
		return unsupported(c)
	}
	return err
}

func unsupported(c hcp.Capability) error {
	return hcp.Errorf(hcp.CodeFeatureNotSupported, "capability", "the zone does not support %s", c).
		WithDetail("capability", string(c)).WithHint(hcp.Offer(hcp.Capabilities{})[c].Reason)
}
