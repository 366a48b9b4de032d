package services_test

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/kindtest"
	"github.com/lotuscloud/hcp/internal/engine/orphan"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/backups"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
	"github.com/lotuscloud/hcp/internal/services/shares"
	"github.com/lotuscloud/hcp/internal/services/shares/filestore"
	"github.com/lotuscloud/hcp/internal/services/shares/nfs"
	"github.com/lotuscloud/hcp/persistence"
)

func shareKinds() kind.Registry {
	return slices.Concat(networking.Kinds(), servicevms.Kinds(), shares.Kinds(), backups.Kinds())
}

// fileStorage is a simulated provider, and the service that uses it.
type fileStorage struct {
	*filestore.Simulator
	shares.Service
}

func (f *fileStorage) register(w *kindtest.World, t *testing.T) {
	f.Simulator = filestore.NewSimulator()
	f.Providers = &backend.Registry{Store: w.Store, Clock: clock.Real(), Drivers: map[string]backend.Driver{"sim": f.Driver()}}
	f.setOptions(t, nil)
	kindtest.WithShared(f.Service)(w)
}

func (f *fileStorage) setOptions(t *testing.T, options map[string]string) {
	_, version, _ := backend.Find(t.Context(), f.Providers.Store, filestore.Service) // There is none at first.
	provider := backend.Provider{ID: "prov_files", Name: "files", Service: filestore.Service, Driver: "sim", Options: options}
	record, err := provider.Record(version)
	if err == nil {
		err = f.Providers.Store.Commit(t.Context(), persistence.Commit{Records: []persistence.RecordChange{record}})
	}
	if err != nil {
		t.Fatal(err)
	}
}

// shareWorld has the share orders.
type shareWorld struct {
	*pairWorld[nfs.Config]
	files   fileStorage
	storage filestore.Storage
}

func newShareWorld(t *testing.T, changes ...func(*fileStorage)) *shareWorld {
	w := &shareWorld{}
	played := newPlayedWorld(t, shareKinds(), nfs.Service, shares.KindShare, func(k *kindtest.World) {
		w.files.register(k, t)
		for _, change := range changes {
			change(&w.files)
		}
	})
	w.pairWorld = newPairWorld(played, func(c nfs.Config) any { return nfs.Status{Rules: c.Rules, IsServing: true} })
	var err error
	w.storage, err = filestore.Use(t.Context(), w.files.Providers)
	w.must(err)
	return w
}

func (w *shareWorld) expectHas(name string, want bool) {
	w.t.Helper()
	if has := w.files.Objects()[name] != nil; has != want {
		w.t.Fatalf("the file storage has %s: %v, want %v", name, has, want)
	}
}

func (w *shareWorld) forceDelete(want hcp.JobState) {
	w.t.Helper()
	answer, err := w.ForceDelete(shares.KindShare, "orders")
	w.must(err)
	w.await("the forced delete has ended", func() bool { return w.Job(answer.Job).State.Final() })
	if job := w.Job(answer.Job); job.State != want {
		w.t.Fatalf("the forced delete is %s, want %s: %+v", job.State, want, job.Error)
	}
}

// The world has no guards, so this also shows what happens to files that arrive after a request was accepted.
func TestAShareKeepsItsFiles(t *testing.T) {
	t.Parallel()
	w := newShareWorld(t)
	w.run("", "share create orders", body{"subnet": "db", "size_gib": 4})
	id := w.owner().ID
	w.files.Fill(id, 3<<30)
	w.run("size_below_usage", "share update orders", body{"size_gib": 2})
	w.run("", "share update orders", body{"size_gib": 3})
	w.expectOnlyForcedDelete(w.files.Guard, "share_not_empty")
	w.files.setOptions(t, map[string]string{"down": "true"})
	w.expectOnlyForcedDelete(w.files.Guard, "contents_unknown")
	w.run("", "share update orders", body{"access_rules": []body{{"cidr": "10.0.1.5/32"}}})
	w.run("empty_value", "share update orders", body{"access_rules": []body{}})
	w.files.setOptions(t, nil)

	w.run("share_not_empty", "share delete orders", nil)
	w.await("the share is open again", func() bool { return !w.configs["m1"].IsClosed })
	w.run("", "share reopen orders", nil)
	w.expectHas(id, true)
	w.forceDelete(hcp.JobSucceeded)
	w.expectHas(id, false)
}

func TestARestoreOpensNoShare(t *testing.T) {
	t.Parallel()
	w := newShareWorld(t)
	w.run("", "share create orders", body{"subnet": "db", "size_gib": 1})
	w.loseChange(func(_ *protocol.Network, c *nfs.Config) {
		c.Rules = nfs.Rules{{CIDR: netip.MustParsePrefix("10.0.1.0/24"), Access: nfs.Access{IsReadOnly: true}}}
	})
	w.files.Fill(w.owner().ID, 1)
	w.run("share_not_empty", "share delete orders", nil)
	w.run("", "share reopen orders", nil)
	w.run("rules_wider", "share reapply orders", nil)
	w.run("members_ahead", "share update orders", body{"access_rules": []body{{"cidr": "10.0.1.0/25", "read_only": true}}})
	w.run("", "share reapply orders", nil)
	if got := fmt.Sprint(w.configs["m1"].Rules, w.configs["m1"].IsClosed); got != "[{10.0.1.0/25 {true false}}] false" {
		t.Errorf("the gateway has %s", got)
	}
}

func TestOrphanedSharesAndSnapshotsAreAdopted(t *testing.T) {
	t.Parallel()
	w := newShareWorld(t)
	newID := func(kindName string) string { return ident.Random().New(hcp.IDKindOf(kindName)) }
	own, foreign, snapshot := newID(shares.KindShare), newID(shares.KindShare), newID(shares.KindSnapshot)
	w.must(w.storage.Create(t.Context(), own, w.Project.ID, 5<<30))
	w.must(w.storage.Create(t.Context(), foreign, "prj_other", 1<<30))
	_, err := w.storage.Snapshot(t.Context(), own, snapshot)
	w.must(err)
	provider := backend.Provider{ID: "prov_files"}
	w.must(shares.Synced().Survey(t.Context(), w.files.Providers, provider))

	w.run("not_an_orphan", "share create orders", body{"subnet": "db", "size_gib": 1, "adopt": foreign})
	w.forceDelete(hcp.JobSucceeded)
	w.expectHas(foreign, true)

	w.run("", "share create orders", body{"subnet": "db", "size_gib": 5, "adopt": own})
	w.run("immutable", "share update orders", body{"adopt": foreign})
	w.run("", "share update orders", body{"adopt": ""})
	w.run("not_an_orphan", "share create twin", body{"subnet": "db", "size_gib": 5, "adopt": own})
	want := []orphan.Object{{ID: foreign, Kind: shares.KindShare, Project: "prj_other"}}
	if left, err := shares.Orphans(t.Context(), w.Store, provider); !slices.Equal(left, want) {
		t.Errorf("the orphans are %v: %v", left, err)
	}
	err = w.files.Guard(t.Context(), resource.Request{Verb: resource.Delete, Force: true}, w.owner(), w.owner())
	if err == nil || hcp.AsError(err).Reason != "has_snapshots" {
		t.Errorf("the forced delete of a share with an unknown snapshot: %v", err)
	}
	w.run("", "share-snapshot create found", body{"share": "orders", "adopt": snapshot})
	w.run("", "share-snapshot delete found", nil)
	w.run("", "share delete orders", nil)
	w.expectHas(own, false)
}

func TestLostFilesAreReportedAndNeedForce(t *testing.T) {
	t.Parallel()
	w := newShareWorld(t)
	w.run("", "share create orders", body{"subnet": "db", "size_gib": 1})
	w.run("", "share-snapshot create monday", body{"share": "orders"})
	id, snapshot := w.owner().ID, w.row(shares.KindSnapshot, "monday").ID
	survey := func() {
		w.must(shares.Synced().Survey(t.Context(), w.files.Providers, backend.Provider{ID: "prov_files"}))
	}
	observe := func(kindName, name string) []hcp.Condition {
		k, _ := shareKinds().Named(kindName)
		found, _, err := k.Observe(t.Context(), w.row(kindName, name), kind.Sight{Store: w.Store, Now: clock.Real().Now()})
		w.must(err)
		return slices.DeleteFunc(found.Conditions, func(c hcp.Condition) bool { return c.Type != "files_lost" })
	}
	expect := func(what string, ofShare, ofSnapshot int) {
		t.Helper()
		survey()
		if a, b := observe(shares.KindShare, "orders"), observe(shares.KindSnapshot, "monday"); len(a) != ofShare || len(b) != ofSnapshot {
			t.Fatalf("%s: the share has %v, and the snapshot %v", what, a, b)
		}
	}
	expect("at first", 0, 0)
	w.must(w.storage.RemoveSnapshot(t.Context(), id, snapshot))
	expect("without the snapshot", 0, 1)
	w.must(w.storage.Remove(t.Context(), id))
	expect("without the volume", 1, 1)
	w.expectOnlyForcedDelete(w.files.Guard, "share_lost")
	w.must(w.storage.Create(t.Context(), id, w.Project.ID, 1<<30))
	expect("once the operator has recovered it", 0, 1)
}

// slowOwners answers only two calls of Owner in each survey.
type slowOwners struct {
	filestore.Storage
	calls *int
}

func (s slowOwners) Owner(ctx context.Context, volume string) (hcp.ProjectID, error) {
	*s.calls++
	if *s.calls > 2 {
		return "", context.DeadlineExceeded
	}
	return s.Storage.Owner(ctx, volume)
}

func TestOrphanedSharesAreReportedIfTheSurveyRunsOutOfTime(t *testing.T) {
	t.Parallel()
	w, calls, provider := newShareWorld(t), 0, backend.Provider{ID: "prov_files"}
	for _, name := range []string{"a", "b", "c", "d", "e"} {
		w.must(w.storage.Create(t.Context(), name, "prj_other", 1<<30))
	}
	open := func(backend.Config) (backend.Backend, error) { return slowOwners{w.storage, &calls}, nil }
	slow := &backend.Registry{Store: w.Store, Clock: clock.Real(), Drivers: map[string]backend.Driver{"sim": {Open: open}}}
	for _, wantUnknown := range []int{3, 1, 0, 0} {
		calls = 0
		w.must(shares.Synced().Survey(t.Context(), slow, provider))
		found, err := shares.Orphans(t.Context(), w.Store, provider)
		unknown := slices.DeleteFunc(slices.Clone(found), func(o orphan.Object) bool { return o.Project != "" })
		if len(found) != 5 || len(unknown) != wantUnknown {
			t.Fatalf("want 5 orphans, %d of them without a project, in %v: %v", wantUnknown, found, err)
		}
	}
}

func TestShareJobsRollBack(t *testing.T) {
	if testing.Short() {
		t.Skip("make test-long PART=share-proof runs it")
	}
	for name, updates := range map[string][]body{
		shares.KindShare:    {{"flavor": "medium", "size_gib": 200, "access_rules": []body{{"cidr": "10.0.1.5/32"}}}},
		shares.KindSnapshot: nil,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var files fileStorage
			check := func(all []resource.Resource) error {
				left := files.Objects()
				for _, r := range all {
					if _, isOurs := shares.Kinds().Named(r.Kind); isOurs && r.State == hcp.ResourceActive && left[r.ID] == nil {
						return fmt.Errorf("the file storage lacks %s", r.ID)
					}
					delete(left, r.ID)
				}
				if len(left) > 0 {
					return fmt.Errorf("the file storage has objects without a resource: %v", left)
				}
				return nil
			}
			proof := map[string]func(*testing.T, kind.Registry, string, kindtest.Check, ...kindtest.Option){
				shares.KindShare: kindtest.ProveRollback, shares.KindSnapshot: kindtest.Prove,
			}[name]
			withFiles := func(w *kindtest.World) { files.register(w, t) }
			proof(t, shareKinds(), name, check, withSimulatedServices, withFiles, kindtest.WithUpdates(updates...))
		})
	}
}
