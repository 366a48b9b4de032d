package shares

import (
	"cmp"
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/shares/filestore"
	"github.com/lotuscloud/hcp/persistence"
)

// recordLost has the IDs of the shares and snapshots that the file storage lacks. Its own ID is the service.
const recordLost persistence.RecordKind = "lost_shares"

// Synced has no sources, because nothing that drifts can be derived from the store.
func Synced() netsync.Model { return netsync.Model{Service: filestore.Service, Survey: survey} }

// survey has time for only some calls about single volumes, so it adds to what the earlier ones have found.
func survey(ctx context.Context, providers *backend.Registry, provider backend.Provider) error {
	store := providers.Store
	// The store is read first, so that a share which is created meanwhile does not count as lost.
	all, sharesErr := kind.List[Spec, Status](ctx, store, persistence.ResourceFilter{AllProjects: true, Kind: KindShare})
	storage, err := filestore.Use(ctx, providers)
	if err := cmp.Or(sharesErr, err); err != nil {
		return err
	}
	names, err := storage.Volumes(ctx)
	if err != nil {
		return err
	}
	orphansErr := recordOrphanVolumes(ctx, providers, provider, storage, names)
	if provider.IsSimulated() { // It forgets its volumes with the process.
		return orphansErr
	}
	return cmp.Or(orphansErr, recordLosses(ctx, providers, storage, all, names))
}

// withShareOfTime leaves a third of the caller's time for what follows.
func withShareOfTime(ctx context.Context, clk clock.Clock) (context.Context, context.CancelFunc) {
	end, has := clock.EndOf(ctx, clk)
	if !has {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, end.Sub(clk.Now())*2/3)
}

func shuffled[T any](items []T) []T {
	rand.Shuffle(len(items), func(i, j int) { items[i], items[j] = items[j], items[i] })
	return items
}

func recordLosses(ctx context.Context, providers *backend.Registry, storage filestore.Storage, all []Share, volumes []string) error {
	store := providers.Store
	snapshots, err := kind.List[SnapshotSpec, SnapshotStatus](ctx, store, persistence.ResourceFilter{AllProjects: true, Kind: KindSnapshot})
	if err != nil {
		return err
	}
	exists, snapshotsOf := map[string]bool{}, map[string][]Snapshot{}
	for _, o := range snapshots {
		if o.ObservedGeneration > 0 {
			exists[o.ID], snapshotsOf[o.Spec.Share] = true, append(snapshotsOf[o.Spec.Share], o)
		}
	}
	limited, cancel := withShareOfTime(ctx, providers.Clock)
	defer cancel()
	isLost := map[string]bool{}
	for _, s := range shuffled(all) {
		exists[s.ID] = true
		if s.ObservedGeneration > 0 {
			maps.Copy(isLost, findLosses(limited, storage, &s, slices.Contains(volumes, volumeName(&s)), snapshotsOf[s.ID]))
		}
	}
	return netsync.UpdateRecord(ctx, store, recordLost, string(filestore.Service), func(before []string) (lost []string) {
		for _, id := range slices.Sorted(maps.Keys(exists)) {
			if is, wasChecked := isLost[id]; is || !wasChecked && slices.Contains(before, id) {
				lost = append(lost, id)
			}
		}
		return lost
	})
}

// findLosses says by ID whether a share and its snapshots are lost. It leaves out what it could not find out.
func findLosses(ctx context.Context, storage filestore.Storage, s *Share, isListed bool, snapshots []Snapshot) map[string]bool {
	if isListed && len(snapshots) == 0 {
		return map[string]bool{s.ID: false}
	}
	// Absence from the list is no proof, and Ceph also lists a subvolume of which only the snapshots remain.
	isLost := map[string]bool{}
	if _, err := storage.Usage(ctx, volumeName(s)); err == nil || filestore.IsLost(err) {
		isLost[s.ID] = err != nil
	}
	if len(snapshots) == 0 {
		return isLost
	}
	if names, err := storage.Snapshots(ctx, volumeName(s)); err == nil || filestore.IsLost(err) {
		for _, o := range snapshots {
			isLost[o.ID] = !slices.Contains(names, snapshotName(&o))
		}
	}
	return isLost
}

// lossOf returns a condition if the last survey has missed a resource's files.
func lossOf(ctx context.Context, store persistence.Store, id, message string) ([]hcp.Condition, error) {
	var lost []string
	_, err := netsync.Reader{Store: store}.ReadRecord(ctx, recordLost, string(filestore.Service), &lost)
	if !slices.Contains(lost, id) {
		return nil, err
	}
	return []hcp.Condition{{Type: "files_lost", Reason: "not_in_storage", Message: message}}, nil
}

// observeSnapshotEvery is well below the interval of the surveys.
const observeSnapshotEvery = time.Minute

func observeSnapshot(ctx context.Context, o *Snapshot, see kind.Sight) (kind.Finding, error) {
	loss, err := lossOf(ctx, see.Store, o.ID, "the file storage does not have the snapshot; delete it, and take another")
	return kind.Finding{Conditions: loss}, err
}
