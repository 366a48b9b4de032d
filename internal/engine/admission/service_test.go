package admission_test

import (
	"context"
	"encoding/json"
	"log/slog"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/compute/sshkeys"
	"github.com/lotuscloud/hcp/internal/dev/sqlitetest"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlite"
)

// fixture is a Service over a real store with two projects, and a zone with one cluster, an image and a flavor.
// It stands in for the actors: it accepts every command, and stores the VM of a create.
type fixture struct {
	*admission.Service
	t              *testing.T
	project, other hcp.Project
	sent           []hcp.Command
}

func newFixture(t *testing.T, more ...kind.Kind) *fixture {
	store, err := sqlite.Open(t.Context(), sqlite.Config{Path: sqlitetest.Path(t), NoSync: true})
	must(t, err)
	t.Cleanup(func() { must(t, store.Close()) })
	f, ids, kinds := &fixture{t: t}, ident.Random(), append(kind.Registry{sshkeys.Kind()}, more...)
	f.Service, err = admission.New(admission.Deps{Store: store, Kinds: kinds, Commander: f, Clock: clock.Real(), IDs: ids, Log: slog.New(slog.DiscardHandler)})
	must(t, err)

	now, org := f.Clock.Now(), hcp.OrgID(ids.New(hcp.KindOrg))
	f.project = hcp.Project{ID: hcp.ProjectID(ids.New(hcp.KindProject)), Org: org, Name: "demo", BinHours: 24}
	f.other = hcp.Project{ID: hcp.ProjectID(ids.New(hcp.KindProject)), Org: org, Name: "other"}
	cluster := hcp.Cluster{ID: hcp.ClusterID(ids.New(hcp.KindCluster)), Name: "lab", Driver: "sim", CreatedAt: now}
	zone := hcp.Zone{ID: hcp.ZoneID(ids.New(hcp.KindZone)), Name: "north", Region: "eu", Members: []hcp.ZoneCluster{{Cluster: cluster.ID}}}
	image := hcp.Image{ID: hcp.ImageID(ids.New(hcp.KindImage)), Name: "debian", State: hcp.ImageActive, Artefacts: map[hcp.ClusterID]string{cluster.ID: "debian"}}
	flavor := hcp.Flavor{ID: hcp.FlavorID(ids.New(hcp.KindFlavor)), Name: "small", VCPUs: 1, MemoryMiB: 256, DiskGiB: 4}
	installation := hcp.Installation{Formats: map[hcp.Format]time.Time{}}
	for _, format := range kinds.Formats() {
		installation.Formats[format] = now
	}
	f.put(persistence.RecordProject, string(f.project.ID), f.project.Name, f.project)
	f.put(persistence.RecordProject, string(f.other.ID), f.other.Name, f.other)
	f.put(persistence.RecordZone, string(zone.ID), zone.Name, zone)
	f.put(persistence.RecordImage, string(image.ID), image.Name, image)
	f.put(persistence.RecordFlavor, string(flavor.ID), flavor.Name, flavor)
	f.put(persistence.RecordInstallation, "installation", "", installation)
	must(t, store.Commit(t.Context(), persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorCluster, ID: string(cluster.ID)}, Cluster: &cluster,
		Capacity: []persistence.CapacityLimit{{Cluster: cluster.ID, Limit: hcp.Sizes{VCPUs: 10, MemoryMiB: 10000, DiskGiB: 1000}}}}))
	must(t, store.PutReachability(t.Context(), persistence.Governor{Cluster: cluster.ID, Epoch: 1}, hcp.Reachability{Reachable: true, LastGoodAt: now, ChangedAt: now}))
	return f
}

func (f *fixture) put(kind persistence.RecordKind, id, name string, value any) {
	f.t.Helper()
	body, err := json.Marshal(value)
	must(f.t, err)
	record := persistence.Record{Kind: kind, ID: id, Name: name, Body: body}
	must(f.t, f.Store.Commit(f.t.Context(), persistence.Commit{Records: []persistence.RecordChange{{Record: record}}}))
	f.Catalog.Freezes.Forget()
	f.Catalog.Policies.Forget()
}

func (f *fixture) Do(ctx context.Context, c hcp.Command) (hcp.Answer, error) {
	f.sent = append(f.sent, c)
	answer := hcp.Answer{Status: 202, VM: c.VM}
	if c.Create == nil || c.DryRun {
		return answer, nil
	}
	now := f.Clock.Now()
	return answer, f.Store.Commit(ctx, persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorVM, ID: string(c.VM)}, VM: &c.Create.VM,
		Key: &persistence.IdempotencyRecord{IdempotencyKey: *c.Key, Status: 202, VM: c.VM, CreatedAt: now, ExpiresAt: now.Add(time.Hour)}})
}

func (f *fixture) last() hcp.Command { return f.sent[len(f.sent)-1] }

// request returns a request by alice in the first project, with a new idempotency key.
func (f *fixture) request(kind, verb, target, body string) resource.Request {
	return resource.Request{Call: hcp.Call{Actor: "alice", Action: kind + "." + verb}, Project: f.project.ID, Kind: kind, Verb: verb, Target: target, Body: []byte(body),
		Key: &hcp.IdempotencyKey{Principal: "alice", Project: f.project.ID, Method: "POST", Path: "/", Key: f.IDs.New(hcp.KindCommand)}}
}

func (f *fixture) accepted(r resource.Request) hcp.Answer {
	f.t.Helper()
	answer, err := f.Submit(f.t.Context(), r)
	must(f.t, err)
	return answer
}

func (f *fixture) refused(r resource.Request, reason string) *hcp.Error {
	f.t.Helper()
	_, err := f.Submit(f.t.Context(), r)
	if err == nil || hcp.AsError(err).Reason != reason {
		f.t.Fatalf("%s %s %s %s: got %v, want the reason %s", r.Kind, r.Verb, r.Target, r.Body, err, reason)
	}
	return hcp.AsError(err)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
