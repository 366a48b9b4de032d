package services_test

import (
	"encoding/json"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services"
	"github.com/lotuscloud/hcp/internal/services/databases"
	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// databaseWorld has the database orders.
type databaseWorld struct {
	*playedWorld
	leader string
	// script changes each report before it is sent.
	script func(*playedAgent, *contract.Status)
}

type playedAgent struct {
	protocol.Sync
	vm       simapi.ListedEntry
	document protocol.Document
	config   contract.Config
	isDown   bool
}

func newDatabaseWorld(t *testing.T) *databaseWorld {
	w := &databaseWorld{playedWorld: newPlayedWorld(t, services.All(), "postgres", databases.KindDatabase), leader: "m1"}
	w.play = w.playAgents
	w.run("", "database create orders", body{"engine": "postgres", "subnet": "db", "flavor": "small", "storage_gib": 1})
	w.awaitConditions()
	return w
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
	status := contract.Status{IsSynchronous: true, Results: map[string]string{}}
	if b := a.config.Backups; b != nil {
		status.Bucket, status.RetentionDays, status.Backups = b.Bucket, b.RetentionDays, []contract.Backup{{FinishedAt: time.Unix(1e9, 0)}}
	}
	for _, task := range a.config.Tasks {
		status.Results[task.ID] = ""
		if task.Type == contract.TaskSwitchover {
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
	a.document, a.config = *document, contract.Config{}
	return json.Unmarshal(document.Config, &a.config)
}

type earlier struct {
	clock.Clock
	by time.Duration
}

func (e earlier) Now() time.Time { return e.Clock.Now().Add(-e.by) }
