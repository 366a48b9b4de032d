package shares

import (
	"cmp"
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/orphan"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/shares/filestore"
	"github.com/lotuscloud/hcp/persistence"
)

const reasonNoOrphan = "not_an_orphan"

func recordOrphanVolumes(ctx context.Context, providers *backend.Registry, p backend.Provider, s filestore.Storage, names []string) error {
	found, err := orphansAmong(ctx, providers, p, s, names)
	if err != nil {
		return err
	}
	return orphan.Report{Objects: found}.Store(ctx, providers.Store, reportID(p))
}

// orphansAmong also returns those whose owner it could not find out. They come first in the next survey.
func orphansAmong(ctx context.Context, providers *backend.Registry, p backend.Provider, s filestore.Storage, names []string,
) ([]orphan.Object, error) {
	isKnown, knownErr := knownVolumes(ctx, providers.Store)
	before, err := Orphans(ctx, providers.Store, p)
	if err := cmp.Or(knownErr, err); err != nil {
		return nil, err
	}
	owners := map[string]hcp.ProjectID{}
	for _, o := range before {
		owners[o.ID] = o.Project
	}
	names = shuffled(slices.DeleteFunc(slices.Clone(names), func(name string) bool { return isKnown[name] }))
	slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(len(owners[a]), len(owners[b])) })

	limited, cancel := withShareOfTime(ctx, providers.Clock)
	defer cancel()
	var found []orphan.Object
	for _, name := range names {
		owner, err := s.Owner(limited, name)
		if err != nil {
			owner = owners[name]
		}
		if !filestore.IsLost(err) { // Its delete may have ended since the list.
			found = append(found, orphan.Object{ID: name, Kind: KindShare, Project: owner})
		}
	}
	slices.SortFunc(found, func(a, b orphan.Object) int { return cmp.Compare(a.ID, b.ID) })
	return found, nil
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

func reportID(provider backend.Provider) string { return provider.ID + "/shares" }

// Orphans returns the volumes that the leader last found without a share, and that nobody has adopted since. HCP never
// removes one. Its project is empty while it is unknown.
func Orphans(ctx context.Context, store persistence.Store, provider backend.Provider) ([]orphan.Object, error) {
	report, err := orphan.LastReport(ctx, store, reportID(provider))
	if err != nil || len(report.Objects) == 0 {
		return nil, err
	}
	isKnown, err := knownVolumes(ctx, store)
	return slices.DeleteFunc(report.Objects, func(o orphan.Object) bool { return isKnown[o.ID] }), err
}

// FindOrphans returns Orphans after a new search.
func FindOrphans(ctx context.Context, providers *backend.Registry, provider backend.Provider) ([]orphan.Object, error) {
	storage, err := filestore.Use(ctx, providers)
	if err != nil {
		return nil, err
	}
	names, err := storage.Volumes(ctx)
	if err != nil {
		return nil, err
	}
	return orphansAmong(ctx, providers, provider, storage, names)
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
