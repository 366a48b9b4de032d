package shares

import (
	"cmp"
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

// Orphan is a volume that the store has no share for. HCP never removes one. Its project is empty while it is unknown.
type Orphan struct {
	ID      string        `json:"id"`
	Project hcp.ProjectID `json:"project"`
}

// recordOrphanVolumes also records those whose owner it could not find out. They come first in the next survey.
func recordOrphanVolumes(ctx context.Context, providers *backend.Registry, p backend.Provider, s filestore.Storage, names []string) error {
	isKnown, knownErr := knownVolumes(ctx, providers.Store)
	before, err := Orphans(ctx, providers.Store, p)
	if err := cmp.Or(knownErr, err); err != nil {
		return err
	}
	owners := map[string]hcp.ProjectID{}
	for _, o := range before {
		owners[o.ID] = o.Project
	}
	names = shuffled(slices.DeleteFunc(slices.Clone(names), func(name string) bool { return isKnown[name] }))
	slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(len(owners[a]), len(owners[b])) })

	limited, cancel := withShareOfTime(ctx, providers.Clock)
	defer cancel()
	var found []Orphan
	for _, name := range names {
		owner, err := s.Owner(limited, name)
		if err != nil {
			owner = owners[name]
		}
		if !filestore.IsLost(err) { // Its delete may have ended since the list.
			found = append(found, Orphan{name, owner})
		}
	}
	slices.SortFunc(found, func(a, b Orphan) int { return cmp.Compare(a.ID, b.ID) })
	return netsync.UpdateRecord(ctx, providers.Store, recordOrphans, p.ID, func([]Orphan) []Orphan { return found })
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
