package api_test

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api"
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/dev/sqlitetest"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/internal/providers/simulated"
	"github.com/lotuscloud/hcp/internal/services/servicebus/broker"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlite"
)

// world is a server over a real store, with two orgs, a project in each, a
// cluster with room, an image and a flavor.
type world struct {
	broker             *broker.Broker
	member, projectKey string // see giveProjectAccess

	volume   v1.Volume // the last one that gives created
	t        testing.TB
	store    *sqlite.Store
	owner    *owner
	wakes    *wakes
	images   *images
	consoles *consoles
	deps     api.Deps
	server   *api.Server
	issuer   *auth.Issuer
	clock    *shifted
	ids      ident.Source
	url      string
	dir      string // of the store
	logs     *syncBuffer

	org, otherOrg         hcp.Org
	project, otherProject hcp.Project
	cluster               hcp.Cluster
	zone                  hcp.Zone
	image                 hcp.Image
	flavor                hcp.Flavor

	providers *simulated.World

	token, ops, other string
	accessKey, keyID  string // of the service account ci

	// prepared is what prepare made for a route, by the route's id.
	prepared map[string]string
}

type option func(*api.Deps)

func newWorld(t testing.TB, opts ...option) *world {
	t.Helper()
	ctx := context.Background()
	w := &world{t: t, clock: &shifted{Clock: clock.Real()}, ids: ident.Random(), logs: &syncBuffer{}, dir: t.TempDir()}
	store, err := sqlite.Open(ctx, sqlite.Config{Path: sqlitetest.Seed(t, filepath.Join(w.dir, "hcp.db")), NoSync: true})
	must(t, err)
	w.store = store
	t.Cleanup(func() { must(t, store.Close()) })
	w.owner, w.wakes, w.images, w.consoles = &owner{w: w}, &wakes{}, &images{}, &consoles{}
	w.issuer, err = auth.NewIssuer(ctx, store, plainSealer{}, w.clock.Now, auth.Config{})
	must(t, err)
	deps := api.Deps{Store: store, Commander: w.owner, Wakes: w.wakes, Images: w.images, Consoles: w.consoles, Issuer: w.issuer, Sealer: plainSealer{}, Keyring: keyring{},
		Clock: w.clock, IDs: w.ids, Log: slog.New(slog.NewTextHandler(w.logs, &slog.HandlerOptions{Level: slog.LevelDebug})),
		Metrics: func(api.Observation) {}, Version: "test", Limits: api.Limits{Refusals: 100000}, Setup: w.simulatedSetup()}
	deps.Limits.Command = time.Minute // Under the race detector, a busy machine can take longer than the default.
	deps.Services = []any{w.newBroker()}
	for _, o := range opts {
		o(&deps)
	}
	w.seed(ctx)
	w.deps = deps
	w.server, w.url = w.serve()
	return w
}

// keyring has one key for ever.
type keyring struct{}

func (keyring) Rotate(context.Context) (string, error) { return "file:1", nil }
func (keyring) Forget(context.Context) (string, error) { return "file:1", nil }

func (keyring) ChangeDataKeys(_ context.Context, now time.Time) (persistence.KeyMove, error) {
	return persistence.KeyMove{Phase: persistence.KeysSpread, Key: "2", Since: now}, nil
}

func (keyring) DataKeys(context.Context) (persistence.KeyMove, error) {
	return persistence.KeyMove{Key: "1"}, nil
}

// serve starts a server of the world's parts; it ends with the test.
func (w *world) serve() (*api.Server, string) {
	t := w.t
	t.Helper()
	server, err := api.New(context.Background(), w.deps)
	must(t, err)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	served := make(chan error, 1)
	go func() { served <- server.Listen(ln) }()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
		defer cancel()
		must(t, server.Shutdown(ctx))
		must(t, <-served)
	})
	return server, "http://" + ln.Addr().String()
}

// secondGateway is another server on the same store.
func (w *world) secondGateway() string {
	_, url := w.serve()
	return url
}

// at is the same world through another gateway.
func (w *world) at(url string) *world {
	other := *w
	other.url = url
	return &other
}

// seed writes the catalogue as an operator would have.
func (w *world) seed(ctx context.Context) {
	now := w.clock.Now()
	w.org = hcp.Org{ID: hcp.OrgID(w.ids.New(hcp.KindOrg)), Name: "acme", CreatedAt: now}
	w.otherOrg = hcp.Org{ID: hcp.OrgID(w.ids.New(hcp.KindOrg)), Name: "rival", CreatedAt: now}
	w.project = hcp.Project{ID: hcp.ProjectID(w.ids.New(hcp.KindProject)), Org: w.org.ID, Name: "demo", CreatedAt: now}
	w.otherProject = hcp.Project{ID: hcp.ProjectID(w.ids.New(hcp.KindProject)), Org: w.otherOrg.ID, Name: "other", CreatedAt: now}
	w.cluster = hcp.Cluster{ID: hcp.ClusterID(w.ids.New(hcp.KindCluster)), Name: "cl-secret-name", Driver: "sim", Endpoint: "http://secret-endpoint", CreatedAt: now,
		Info: &hcp.ClusterInfo{Version: "1", Capabilities: hcp.Capabilities{hcp.CapReboot: {Supported: true}, hcp.CapAdopt: {Supported: true},
			hcp.CapResize: {Supported: true}, hcp.CapSnapshot: {Supported: true}, hcp.CapPause: {Supported: true}, hcp.CapSuspend: {Supported: true}, hcp.CapDisks: {Supported: true},
			hcp.CapIndependentVolumes: {Supported: true}, hcp.CapNICs: {Supported: true}, hcp.CapBootLog: {Supported: true},
			hcp.CapConsole: {Supported: true}, hcp.CapSPICEConsole: {Supported: true}, hcp.CapRDPConsole: {Supported: true}, hcp.CapSerialConsole: {Reason: "the account lacks VM.Console on /pool/secret"}}}}
	w.zone = hcp.Zone{ID: hcp.ZoneID(w.ids.New(hcp.KindZone)), Name: "local", Region: "here", CreatedAt: now,
		Members: []hcp.ZoneCluster{{Cluster: w.cluster.ID}}}
	w.image = hcp.Image{ID: hcp.ImageID(w.ids.New(hcp.KindImage)), Name: "debian", Version: "13", SHA256: strings.Repeat("ab", 32), Firmware: hcp.FirmwareBIOS,
		State: hcp.ImageActive, MinDisk: 2, MinMemory: 64, Artefacts: map[hcp.ClusterID]string{w.cluster.ID: "secret-artefact"}, CreatedAt: now}
	w.flavor = hcp.Flavor{ID: hcp.FlavorID(w.ids.New(hcp.KindFlavor)), Name: "small", VCPUs: 1, MemoryMiB: 256, DiskGiB: 4, CreatedAt: now}
	group := hcp.PlacementGroup{ID: hcp.PlacementGroupID(w.ids.New(hcp.KindPlacementGroup)), Name: "db", Org: w.org.ID, Project: w.project.ID, Rule: hcp.RuleAntiAffinity, CreatedAt: now}
	policyID := hcp.PolicyID(w.ids.New(hcp.KindPolicy))
	w.commit(persistence.Commit{Records: []persistence.RecordChange{
		w.record(persistence.RecordOrg, string(w.org.ID), w.org.Name, "", w.org),
		w.record(persistence.RecordOrg, string(w.otherOrg.ID), w.otherOrg.Name, "", w.otherOrg),
		w.record(persistence.RecordProject, string(w.project.ID), w.project.Name, string(w.org.ID), w.project),
		w.record(persistence.RecordProject, string(w.otherProject.ID), w.otherProject.Name, string(w.otherOrg.ID), w.otherProject),
		w.record(persistence.RecordZone, string(w.zone.ID), w.zone.Name, "", w.zone),
		w.record(persistence.RecordImage, string(w.image.ID), w.image.Name, "", w.image),
		w.record(persistence.RecordFlavor, string(w.flavor.ID), w.flavor.Name, "", w.flavor),
		w.record(persistence.RecordNetwork, frontID, string(w.zone.ID)+"/front", string(w.zone.ID),
			hcp.Network{ID: frontID, Name: "front", Zone: w.zone.ID, CIDR: "10.0.0.0/24", On: map[hcp.ClusterID]string{w.cluster.ID: "secret-bridge"}}),
		w.record(persistence.RecordBulk, "blk_0193a5b2c4d87e0f9a1b2c3d4e5f6071", "", string(w.project.ID), hcp.Bulk{ID: "blk_0193a5b2c4d87e0f9a1b2c3d4e5f6071", Verb: hcp.VerbStart,
			Project: w.project.ID, Items: []hcp.BulkItem{{Name: "nobody", Fault: hcp.NotFound("VM").Fault()}}, CreatedAt: now, AskedAt: now}),
		w.record(persistence.RecordReservation, "rsv_0193a5b2c4d87e0f9a1b2c3d4e5f6071", "", string(w.project.ID), hcp.Reservation{ID: "rsv_0193a5b2c4d87e0f9a1b2c3d4e5f6071",
			Org: w.org.ID, Project: w.project.ID, Owner: "alice", Zone: w.zone.ID, ZoneName: "local", Flavor: w.flavor.Pin(), ExpiresAt: now.Add(time.Hour), CreatedAt: now}),
		w.record(persistence.RecordPlacementGroup, string(group.ID), string(w.project.ID)+"/db", string(w.project.ID), group),
		w.record(persistence.RecordPolicy, string(policyID), "no-giants", "", hcp.Policy{ID: policyID, Name: "no-giants", Deny: "vm.vcpus > 128", Actions: []hcp.Verb{hcp.VerbCreate}, Mode: hcp.PolicyEnforce}),
	}})
	w.commit(persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorCluster, ID: string(w.cluster.ID)}, Cluster: &w.cluster,
		Capacity: []persistence.CapacityLimit{{Cluster: w.cluster.ID, Limit: hcp.Sizes{VCPUs: 100000, MemoryMiB: 100000000, DiskGiB: 10000000}}}})
	must(w.t, w.store.PutReachability(ctx, persistence.Governor{Cluster: w.cluster.ID, Epoch: 1}, hcp.Reachability{Reachable: true, LastGoodAt: now, ChangedAt: now}))
	w.bind("alice", auth.ProjectOwner, "", w.project.ID)
	w.bind("mallory", auth.ProjectOwner, "", w.otherProject.ID)
	w.bind("oscar", auth.CloudOperator, "", "")
	w.bind("oscar", auth.InfraAdmin, "", "")
	w.bind("oscar", auth.BreakGlass, "", "")
	w.token = w.issue("alice", hcp.ScopeTenant)
	w.other = w.issue("mallory", hcp.ScopeTenant)
	w.ops = w.issue("oscar", hcp.ScopeOps)
	account := hcp.Subject{ID: w.ids.New(hcp.KindSubject), Name: "sa:ci", Kind: hcp.SubjectServiceAccount, Scope: hcp.ScopeTenant, CreatedAt: now}
	key := hcp.AccessKey{ID: w.ids.New(hcp.KindKey), CreatedAt: now}
	w.keyID = key.ID
	w.accessKey, key.Hash = auth.NewKey(account, key.ID)
	account.Keys = []hcp.AccessKey{key}
	w.commit(persistence.Commit{Records: []persistence.RecordChange{w.record(persistence.RecordSubject, account.ID, account.Name, "", account)}})
	w.bind("sa:ci", auth.ProjectViewer, "", w.project.ID)
}

func (w *world) issue(subject string, scope hcp.Scope) string {
	w.t.Helper()
	token, err := w.issuer.Issue(subject, scope, time.Hour)
	must(w.t, err)
	return token
}

func (w *world) bind(subject, role string, org hcp.OrgID, project hcp.ProjectID) hcp.RoleBinding {
	w.t.Helper()
	r, known := auth.RoleNamed(role)
	if !known {
		w.t.Fatalf("there is no role %s", role)
	}
	b := hcp.RoleBinding{ID: w.ids.New(hcp.KindBinding), Subject: subject, Role: role, Scope: r.Scope, Org: org, Project: project}
	rec, err := auth.BindingRecord(b)
	must(w.t, err)
	w.commit(persistence.Commit{Records: []persistence.RecordChange{{Record: rec}}})
	return b
}

func (w *world) record(kind persistence.RecordKind, id, name, parent string, v any) persistence.RecordChange {
	body, err := json.Marshal(v)
	must(w.t, err)
	return persistence.RecordChange{Record: persistence.Record{Kind: kind, ID: id, Name: name, Parent: parent, Body: body}}
}

func (w *world) commit(c persistence.Commit) {
	w.t.Helper()
	must(w.t, w.store.Commit(context.Background(), c))
}

// reply is one answer.
type reply struct {
	status int
	header http.Header
	body   []byte
}

func (r reply) into(t testing.TB, v any) {
	t.Helper()
	if err := json.Unmarshal(r.body, v); err != nil {
		t.Fatalf("the body is not what it should be: %v\n%s", err, r.body)
	}
}

func (r reply) problem(t testing.TB) v1.Problem {
	t.Helper()
	var p v1.Problem
	r.into(t, &p)
	if ct := r.header.Get("Content-Type"); ct != "application/problem+json" {
		t.Fatalf("the content type of a problem is %q", ct)
	}
	return p
}

// do sends one request; headers are pairs. Every answer is checked against the
// OpenAPI document and the headers each answer has.
func (w *world) do(method, path, token string, body any, headers ...string) reply {
	w.t.Helper()
	var reader io.Reader
	switch b := body.(type) {
	case nil:
	case string:
		reader = strings.NewReader(b)
	case []byte:
		reader = bytes.NewReader(b)
	default:
		data, err := json.Marshal(b)
		must(w.t, err)
		reader = bytes.NewReader(data)
	}
	req, err := http.NewRequest(method, w.url+path, reader)
	must(w.t, err)
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	for i := 0; i < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	resp, err := http.DefaultClient.Do(req)
	must(w.t, err)
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	must(w.t, err)
	r := reply{resp.StatusCode, resp.Header, data}
	checkAnswer(w.t, method, path, r)
	return r
}

func (w *world) vmBody(name string) map[string]any {
	return map[string]any{"name": name, "image": "debian", "flavor": "small"}
}

func (w *world) create(name string, headers ...string) reply {
	w.t.Helper()
	if len(headers) == 0 {
		headers = []string{"Idempotency-Key", w.ids.New(hcp.KindCommand)}
	}
	return w.do("POST", "/v1/projects/demo/vms", w.token, w.vmBody(name), headers...)
}

func (w *world) created(name string) hcp.AcceptedView {
	w.t.Helper()
	r := w.create(name)
	if r.status != 202 {
		w.t.Fatalf("create answered %d: %s", r.status, r.body)
	}
	var a hcp.AcceptedView
	r.into(w.t, &a)
	return a
}

// auditOf are the rows of kind call of one request.
func (w *world) auditOf(r reply) []hcp.AuditRecord {
	w.t.Helper()
	rows, err := w.store.ListAudit(context.Background(), persistence.AuditFilter{RequestID: hcp.RequestID(r.header.Get("Request-Id")),
		Kind: hcp.AuditCall, Page: persistence.Page{Limit: 10}})
	must(w.t, err)
	return rows
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// plainSealer marks and reverses; the real one has its own tests.
type plainSealer struct{}

func (plainSealer) Seal(plain []byte, context string) (hcp.Sealed, error) {
	out := append([]byte(context+"\x00"), plain...)
	for i := range out {
		out[i] ^= 0x5a
	}
	return out, nil
}

func (plainSealer) Open(sealed hcp.Sealed, context string) ([]byte, error) {
	out := bytes.Clone(sealed)
	for i := range out {
		out[i] ^= 0x5a
	}
	plain, ok := bytes.CutPrefix(out, []byte(context+"\x00"))
	if !ok {
		return nil, hcp.Errorf(hcp.CodeInternal, "seal", "sealed for another place")
	}
	return plain, nil
}

type syncBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (s *syncBuffer) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.Write(p)
}

func (s *syncBuffer) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.String()
}
