package shares

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/shares/filestore"
	"github.com/lotuscloud/hcp/persistence"
)

const reasonNoOrphan = "not_an_orphan"

// recordOrphans has what the leader last found at the provider whose ID it has.
const recordOrphans persistence.RecordKind = "orphan_shares"

// Orphan is a volume that the store has no share for. HCP never removes one.
type Orphan struct {
	ID      string        `json:"id"`
	Project hcp.ProjectID `json:"project"`
}

// Synced has no sources, because nothing that drifts can be derived from the store.
func Synced() netsync.Model { return netsync.Model{Service: filestore.Service, Survey: survey} }

func survey(ctx context.Context, providers *backend.Registry, provider backend.Provider) error {
	storage, err := filestore.Use(ctx, providers)
	if err != nil {
		return err
	}
	names, err := storage.Volumes(ctx)
	if err != nil {
		return err
	}
	isKnown, err := knownVolumes(ctx, providers.Store)
	if err != nil {
		return err
	}
	var found []Orphan
	for _, name := range slices.DeleteFunc(slices.Sorted(slices.Values(names)), func(name string) bool { return isKnown[name] }) {
		if owner, err := storage.Owner(ctx, name); err == nil {
			found = append(found, Orphan{name, owner})
		} else if !filestore.IsLost(err) { // Its delete may have ended since the list.
			return err
		}
	}
	return netsync.UpdateRecord(ctx, providers.Store, recordOrphans, provider.ID, func([]Orphan) []Orphan { return found })
}

func knownVolumes(ctx context.Context, store persistence.Store) (map[string]bool, error) {
	all, err := kind.List[Spec, Status](ctx, store, persistence.ResourceFilter{AllProjects: true, Kind: KindShare})
	isKnown := map[string]bool{}
	for _, s := range all {
		if ownsVolume(&s) {
			isKnown[volumeName(&s)] = true
		}
	}
	return isKnown, err
}

// Orphans returns those that the leader last found, and that nobody has adopted since.
func Orphans(ctx context.Context, store persistence.Store, provider backend.Provider) (found []Orphan, _ error) {
	if _, err := (netsync.Reader{Store: store}).ReadRecord(ctx, recordOrphans, provider.ID, &found); err != nil || len(found) == 0 {
		return nil, err
	}
	isKnown, err := knownVolumes(ctx, store)
	return slices.DeleteFunc(found, func(o Orphan) bool { return isKnown[o.ID] }), err
}

func unknownSnapshots(ctx context.Context, store persistence.Store, storage filestore.Storage, s *Share) ([]string, error) {
	names, err := storage.Snapshots(ctx, volumeName(s))
	if err != nil || len(names) == 0 {
		return nil, err
	}
	known, err := kind.List[SnapshotSpec, SnapshotStatus](ctx, store, persistence.ResourceFilter{Project: s.Project, Kind: KindSnapshot})
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(names, func(name string) bool {
		return slices.ContainsFunc(known, func(o Snapshot) bool { return o.Spec.Share == s.ID && snapshotName(&o) == name })
	}), nil
}

// admitAdopt lets an update clear the field. If it were immutable, removing it from a manifest would ask for a replacement.
func admitAdopt(kindName, id, adopted string) error {
	if id != "" && id != adopted {
		return hcp.InvalidField("/adopt", "immutable", "only a create can adopt; create another "+kindName+" for that ID")
	}
	if id != "" && !hcp.IsID(hcp.IDKindOf(kindName), id) {
		return hcp.InvalidField("/adopt", "invalid_id", "adopt must be the ID that a "+kindName+" had, and not its name")
	}
	return nil
}

// claimName keeps two resources from having one volume or snapshot. Its scope is the project, so it reveals nothing of another.
func claimName(ctx context.Context, env kind.Env, project hcp.ProjectID, name string) error {
	holder, err := env.Claim(ctx, resource.Claim{Scope: "share-names/" + string(project), First: name, Last: name})
	if err == nil && holder != "" {
		return hcp.Errorf(hcp.CodeConflict, reasonNoOrphan, "%s cannot be adopted, because %s has it", name, holder).
			WithHint("use that resource, or omit adopt")
	}
	return err
}
