package services_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/kindtest"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/internal/services"
	"github.com/lotuscloud/hcp/internal/services/databases"
	"github.com/lotuscloud/hcp/internal/services/databases/postgres"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
	"github.com/lotuscloud/hcp/persistence"
)

// databaseWorld has the database orders on four hosts. It plays the agents while the test waits.
type databaseWorld struct {
	*kindtest.World
	t      *testing.T
	ticks  <-chan time.Time
	agents map[string]*playedAgent // by VM
	leader string
	// script changes each report before it is sent.
	script func(*playedAgent, *postgres.Status)
}

type playedAgent struct {
	protocol.Sync
	vm       simapi.ListedEntry
	document protocol.Document
	config   postgres.Config
	isDown   bool
}

func newDatabaseWorld(t *testing.T) *databaseWorld {
	w := &databaseWorld{World: kindtest.NewWorld(t, services.All(), withSimulatedServices), t: t, leader: "m1"}
	ticks, stop := clock.Real().NewTicker(100 * time.Millisecond)
	t.Cleanup(stop)
	w.ticks, w.agents = ticks, map[string]*playedAgent{}
	zones, err := persistence.ReadRecords[hcp.Zone](t.Context(), w.Store, persistence.RecordZone, "")
	w.must(err)
	n := hcp.Network{ID: hcp.NetworkID(ident.Random().New(hcp.KindNetwork)), Name: "services", Zone: zones[0].ID}
	n.On = map[hcp.ClusterID]string{zones[0].Members[0].Cluster: "default"}
	w.put(persistence.Record{Kind: persistence.RecordNetwork, ID: string(n.ID), Name: string(n.Zone) + "/services", Parent: string(n.Zone)}, n)
	f := hcp.Flavor{ID: hcp.FlavorID(ident.Random().New(hcp.KindFlavor)), Name: "large", VCPUs: 1, MemoryMiB: 4096, DiskGiB: 1}
	w.put(persistence.Record{Kind: persistence.RecordFlavor, ID: string(f.ID), Name: f.Name}, f)

	w.run("", "managed-service create pg",
		body{"engine": "postgres", "image": "tiny", "network": "services", "endpoints": []string{"192.0.2.1:7443"}})
	w.run("", "vpc create prod", body{"cidr": "10.0.0.0/16"})
	w.run("", "subnet create db", body{"vpc": "prod", "cidr": "10.0.1.0/24", "zone": "local"})
	w.run("", "database create orders", body{"engine": "postgres", "subnet": "db", "flavor": "small", "storage_gib": 1})
	w.awaitConditions()
	return w
}

func (w *databaseWorld) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *databaseWorld) put(r persistence.Record, value any) {
	r.Body, _ = json.Marshal(value)
	w.must(w.Store.Commit(w.t.Context(), persistence.Commit{Records: []persistence.RecordChange{{Record: r}}}))
}

func (w *databaseWorld) row(kindName, ref string) resource.Resource {
	st, _ := w.Store.GetResource(w.t.Context(), w.Project.ID, kindName, ref)
	return st.Resource
}

func (w *databaseWorld) orders() databases.Database {
	d, _ := kind.Decode[databases.Spec, databases.Status](w.row(databases.KindDatabase, "orders"))
	return d
}

func (w *databaseWorld) archive() databases.Archive {
	a, _ := kind.Decode[databases.ArchiveSpec, databases.ArchiveStatus](w.row(databases.KindArchive, w.orders().Status.Archive))
	return a
}

func (w *databaseWorld) agent(slot kind.Slot) *playedAgent { return w.agents[w.orders().PartID(slot)] }

func (w *databaseWorld) hypervisor() simapi.ListAnswer {
	list, err := w.Sim.List(w.t.Context())
	w.must(err)
	return list
}

func (w *databaseWorld) outOfBand(r simapi.OOBRequest) {
	_, err := w.Sim.OOB(w.t.Context(), r)
	w.must(err)
}

// submit sends a request such as "database update orders".
func (w *databaseWorld) submit(request string, b body) (hcp.Answer, error) {
	words := strings.Fields(request)
	if words[1] == resource.Create {
		b["name"], words[2] = words[2], ""
	}
	return w.Submit(words[0], words[1], words[2], b)
}

// run expects a request or its job to fail with a reason, or to succeed.
func (w *databaseWorld) run(want, request string, b body) {
	w.t.Helper()
	answer, err := w.submit(request, b)
	if answer.Job != "" {
		w.await(request+" has ended", func() bool { return w.Job(answer.Job).State.Final() })
		if fault := w.Job(answer.Job).Error; fault != nil {
			err = hcp.Errorf(fault.Code, fault.Reason, "%s", fault.Message)
		}
	}
	if (err == nil) != (want == "") || err != nil && hcp.AsError(err).Reason != want {
		w.t.Fatalf("%s: got %v, want %q", request, err, want)
	}
}

func (w *databaseWorld) await(what string, holds func() bool) {
	w.t.Helper()
	for tries := 0; !holds(); tries++ {
		if d := w.orders(); tries == 600 {
			w.t.Fatalf("timed out waiting until %s: %s %+v %+v", what, d.Activity, d.Conditions, d.LastJob)
		}
		<-w.ticks
		w.playAgents()
	}
}

// awaitConditions waits until the database is idle, and has exactly these types.
func (w *databaseWorld) awaitConditions(types ...string) {
	w.t.Helper()
	w.await(fmt.Sprint("the conditions are ", types), func() bool {
		d := w.orders()
		return d.Activity == "" && slices.EqualFunc(d.Conditions, types, func(c hcp.Condition, want string) bool { return c.Type == want })
	})
}

// enroll gives each new VM an agent with its seed.
func (w *databaseWorld) enroll(machines []simapi.ListedEntry) {
	r, err := databases.Kind().Reveal(w.t.Context(), w.Store, w.Sealer(), w.row(databases.KindDatabase, "orders"))
	w.must(err)
	declared, err := databases.Kind().DeclaredParts(r)
	w.must(err)
	for _, vm := range machines {
		for _, part := range declared {
			isIt := func(p resource.Part) bool { return p.ID == vm.Marker && p.Slot == string(part.Slot) }
			if w.agents[vm.Marker] == nil && slices.ContainsFunc(r.Parts, isIt) {
				var seed protocol.Seed
				w.must(json.Unmarshal([]byte(strings.TrimPrefix(fmt.Sprint(part.Body["user_data"]), protocol.SeedPrefix)), &seed))
				w.agents[vm.Marker] = &playedAgent{Sync: protocol.Sync{Group: seed.Group, Member: seed.Member, Token: seed.Token}}
			}
		}
	}
}

func (w *databaseWorld) playAgents() {
	machines := w.hypervisor().Machines
	if len(machines) == 0 {
		return
	}
	w.enroll(machines)
	var running []*playedAgent
	lost := []string{"m1", "m2", "m3"}
	for _, vm := range machines {
		if a := w.agents[vm.Marker]; a != nil && !a.isDown {
			a.vm, running = vm, append(running, a)
			lost = slices.DeleteFunc(lost, func(name string) bool { return name == a.Member })
		}
	}
	for _, a := range running {
		w.compose(a, lost)
		if err := w.report(a, 0); !errors.Is(err, servicevms.ErrNoMember) {
			w.must(err)
		}
	}
}

// compose makes the report of an agent that applies every document and finishes every task.
func (w *databaseWorld) compose(a *playedAgent, lost []string) {
	status := postgres.Status{IsSynchronous: true, Results: map[string]string{}}
	if b := a.config.Backups; b != nil {
		status.Bucket, status.RetentionDays, status.Backups = b.Bucket, b.RetentionDays, []postgres.Backup{{FinishedAt: time.Unix(1e9, 0)}}
	}
	for _, task := range a.config.Tasks {
		status.Results[task.ID] = ""
		if task.Type == postgres.TaskSwitchover {
			w.leader = task.Target
		}
	}
	has := a.document.Generation
	a.Report = protocol.Report{Received: has, Applied: has, IsReady: has > 0, IsLeader: a.Member == w.leader, Unreachable: lost}
	if w.script != nil {
		w.script(a, &status)
	}
	a.Report.Status, _ = json.Marshal(status)
}

// report delivers an agent's report as if that had happened some time ago.
func (w *databaseWorld) report(a *playedAgent, ago time.Duration) error {
	document, err := servicevms.NewHub(w.Store, w.Sealer(), earlier{clock.Real(), ago}).Sync(w.t.Context(), a.Token, a.Sync)
	if document == nil {
		return err
	}
	a.document, a.config = *document, postgres.Config{}
	return json.Unmarshal(document.Config, &a.config)
}

type earlier struct {
	clock.Clock
	by time.Duration
}

func (e earlier) Now() time.Time { return e.Clock.Now().Add(-e.by) }
