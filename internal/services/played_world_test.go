package services_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/kindtest"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
	"github.com/lotuscloud/hcp/persistence"
)

// playedWorld has four hosts for the group of a resource named orders. It plays the agents while the test waits.
type playedWorld struct {
	*kindtest.World
	t      *testing.T
	ticks  <-chan time.Time
	agents map[string]*playedAgent // by VM
	kind   kind.Kind
	play   func()
}

func newPlayedWorld(t *testing.T, kinds kind.Registry, engine, kindName string, options ...kindtest.Option) *playedWorld {
	w := &playedWorld{World: kindtest.NewWorld(t, kinds, append(options, withSimulatedServices)...), t: t, play: func() {}}
	w.kind, _ = kinds.Named(kindName)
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

	w.run("", "managed-service create "+engine,
		body{"engine": engine, "image": "tiny", "network": "services", "endpoints": []string{"192.0.2.1:7443"}})
	w.run("", "vpc create prod", body{"cidr": "10.0.0.0/16"})
	w.run("", "subnet create db", body{"vpc": "prod", "cidr": "10.0.1.0/24", "zone": "local"})
	return w
}

func (w *playedWorld) owner() resource.Resource { return w.row(w.kind.Name, "orders") }

func (w *playedWorld) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *playedWorld) put(r persistence.Record, value any) {
	r.Body, _ = json.Marshal(value)
	w.must(w.Store.Commit(w.t.Context(), persistence.Commit{Records: []persistence.RecordChange{{Record: r}}}))
}

func (w *playedWorld) row(kindName, ref string) resource.Resource {
	st, _ := w.Store.GetResource(w.t.Context(), w.Project.ID, kindName, ref)
	return st.Resource
}

func (w *playedWorld) hypervisor() simapi.ListAnswer {
	list, err := w.Sim.List(w.t.Context())
	w.must(err)
	return list
}

func (w *playedWorld) outOfBand(r simapi.OOBRequest) {
	_, err := w.Sim.OOB(w.t.Context(), r)
	w.must(err)
}

// submit sends a request such as "database update orders".
func (w *playedWorld) submit(request string, b body) (hcp.Answer, error) {
	words := strings.Fields(request)
	if words[1] == resource.Create {
		b["name"], words[2] = words[2], ""
	}
	return w.Submit(words[0], words[1], words[2], b)
}

// run expects a request or its job to fail with a reason, or to succeed.
func (w *playedWorld) run(want, request string, b body) {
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

// expectOnlyForcedDelete calls a guard itself, because the world has none.
func (w *playedWorld) expectOnlyForcedDelete(guard admission.Guard, reason string) {
	w.t.Helper()
	r := w.owner()
	if err := guard(w.t.Context(), resource.Request{Verb: resource.Delete}, r, r); err == nil || hcp.AsError(err).Reason != reason {
		w.t.Errorf("the delete gets %v, want %s", err, reason)
	}
	w.must(guard(w.t.Context(), resource.Request{Verb: resource.Delete, Force: true}, r, r))
}

func (w *playedWorld) await(what string, holds func() bool) {
	w.t.Helper()
	for tries := 0; !holds(); tries++ {
		if d := w.owner(); tries == 600 {
			w.t.Fatalf("timed out waiting until %s: %s %+v %+v", what, d.Activity, d.Conditions, d.LastJob)
		}
		<-w.ticks
		w.play()
	}
}

// awaitConditions waits until the owner is idle, and has exactly these types.
func (w *playedWorld) awaitConditions(types ...string) {
	w.t.Helper()
	w.await(fmt.Sprint("the conditions are ", types), func() bool {
		d := w.owner()
		return d.Activity == "" && slices.EqualFunc(d.Conditions, types, func(c hcp.Condition, want string) bool { return c.Type == want })
	})
}

// enroll gives each new VM an agent with its seed.
func (w *playedWorld) enroll(machines []simapi.ListedEntry) { w.enrollMembersOf(w.owner(), machines) }

func (w *playedWorld) enrollMembersOf(owner resource.Resource, machines []simapi.ListedEntry) {
	r, err := w.kind.Reveal(w.t.Context(), w.Store, w.Sealer(), owner)
	w.must(err)
	declared, err := w.kind.DeclaredParts(r)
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
