package provider

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/services/volumes"
	"github.com/lotuscloud/hcp/persistence"
)

// volumeSearchInterval is the least time between two searches that nobody has asked for.
const volumeSearchInterval = 15 * time.Minute

// searchedVolumes is the result of a search for orphan volumes.
type searchedVolumes hcp.OrphanVolumes

// searchVolumesIfDue follows an inventory scan, so a node's first search comes right after a restore of the store.
func (a *Actor) searchVolumesIfDue(now time.Time) {
	if _, canList := drivers.As[drivers.VolumeLister](a.driver); !canList || now.Before(a.nextVolumeSearch) || a.hasTemporaryVolumes() {
		return
	}
	a.nextVolumeSearch = now.Add(volumeSearchInterval)
	d, cluster := a.driver, a.cluster
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), 2*a.deps.Policy.CallTimeout)
		defer cancel()
		if _, err := a.searchVolumes(ctx, d, cluster); err != nil {
			a.log.Debug("failed to search for volumes without a record", "err", err)
		}
	}()
}

// orphanVolumes responds with the result of a new search.
func (a *Actor) orphanVolumes(m Ask) {
	cluster := a.cluster
	a.askDriver(m, func(ctx context.Context, d drivers.Driver) (any, error) { return a.searchVolumes(ctx, d, cluster) })
}

// searchVolumes runs outside the actor's turn, and tells the actor its result.
func (a *Actor) searchVolumes(ctx context.Context, d drivers.Driver, cluster hcp.Cluster) (hcp.OrphanVolumes, error) {
	result := hcp.OrphanVolumes{Items: []hcp.OrphanVolume{}}
	lister, canList := drivers.As[drivers.VolumeLister](d)
	if !canList {
		return result, hcp.Errorf(hcp.CodeFeatureNotSupported, "capability", "the %s driver cannot search for volumes", cluster.Driver)
	}
	known, err := volumes.StoredNames(ctx, a.deps.Store)
	if err != nil {
		return result, err
	}
	var seen volumes.Sightings
	found, unread, err := lister.ListVolumes(drivers.WithKeyring(ctx, a.deps.Keyring, ""), func(name, pool string) bool {
		_, isKnown := known[name]
		if isKnown {
			seen.Add(name, pool)
		}
		return isKnown || !hcp.IsID(hcp.KindVolume, name)
	})
	if err == nil {
		result.Duplicates, err = seen.Duplicates(ctx, a.deps.Store, known)
	}
	if err == nil {
		found, err = volumes.WithoutRecorded(ctx, a.deps.Store, found)
	}
	if err != nil {
		return result, err
	}
	pools := cluster.StorageClasses()
	classes := slices.Sorted(maps.Keys(pools))
	for _, v := range found {
		one := hcp.OrphanVolume{ID: hcp.VolumeID(v.Name), Home: v.Home, SizeGiB: v.SizeGiB, Storage: v.Storage,
			AttachedTo: v.AttachedTo, Marker: v.Marker, Key: v.Key, IsKeyLost: v.IsKeyLost}
		if i := slices.IndexFunc(classes, func(class string) bool { return pools[class] == v.Pool }); i >= 0 {
			one.Class = classes[i]
		}
		result.Items = append(result.Items, one)
	}
	slices.SortFunc(result.Items, func(x, y hcp.OrphanVolume) int { return cmp.Compare(x.ID, y.ID) })
	result.Unread = unread
	a.self.Tell(searchedVolumes(result))
	return result, nil
}

// onSearchedVolumes keeps the number in the cluster's record, for the system status.
func (a *Actor) onSearchedVolumes(result searchedVolumes) {
	count, keyless := len(result.Duplicates), 0
	for _, v := range result.Items {
		if !v.IsReleased() {
			count++
		}
		if v.AttachedTo != "" && v.IsKeyLost {
			keyless++
		}
	}
	was := a.cluster.OrphanVolumes
	isSame := count == was && keyless == a.cluster.KeylessVolumes
	if a.isShut || a.cluster.Deleted || isSame || count < was && len(result.Unread) > 0 {
		return
	}
	e := a.event(hcp.EventClusterChanged, a.deps.Clock.Now())
	e.Data.Reason = "orphan_volumes_found"
	if count == 0 {
		e.Data.Reason = "orphan_volumes_gone"
	}
	a.commit(persistence.Commit{Events: []hcp.Event{e}}, func(c *hcp.Cluster) { c.OrphanVolumes, c.KeylessVolumes = count, keyless }, nil)
}
