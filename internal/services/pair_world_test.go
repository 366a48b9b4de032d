package services_test

import (
	"encoding/json"
	"errors"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// pairWorld plays the agents of a pair, whose active member is m1 unless a document says otherwise.
type pairWorld[C any] struct {
	*playedWorld
	active   string
	configs  map[string]C // by member
	statusOf func(C) any
}

func newPairWorld[C any](played *playedWorld, statusOf func(C) any) *pairWorld[C] {
	w := &pairWorld[C]{playedWorld: played, active: "m1", configs: map[string]C{}, statusOf: statusOf}
	w.play = w.playAgents
	return w
}

func (w *pairWorld[C]) playAgents() {
	machines := w.hypervisor().Machines
	if len(machines) == 0 {
		return
	}
	w.enroll(machines)
	for _, vm := range machines {
		a := w.agents[vm.Marker]
		if a == nil || a.isDown {
			continue
		}
		has := a.document.Generation
		a.Report = protocol.Report{
			Received: has, Applied: has, IsReady: has > 0, IsLeader: a.Member == w.active, AllowedCIDRs: a.document.Network.AllowedCIDRs,
		}
		a.Report.Status, _ = json.Marshal(w.statusOf(w.configs[a.Member]))
		document, err := servicevms.NewHub(w.Store, w.Sealer(), clock.Real()).Sync(w.t.Context(), a.Token, a.Sync)
		if !errors.Is(err, servicevms.ErrNoMember) {
			w.must(err)
		}
		if document != nil {
			w.accept(a, *document)
		}
	}
}

func (w *pairWorld[C]) accept(a *playedAgent, d protocol.Document) {
	var config C
	var handover struct{ Active string }
	w.must(errors.Join(json.Unmarshal(d.Config, &config), json.Unmarshal(d.Config, &handover)))
	if a.document, w.configs[a.Member] = d, config; handover.Active != "" {
		w.active = handover.Active
	}
}

// silence makes a member's last report a minute old.
func (w *pairWorld[C]) silence(member string) *playedAgent {
	for _, a := range w.agents {
		if a.Member == member {
			a.isDown = true
			_, err := servicevms.NewHub(w.Store, w.Sealer(), earlier{clock.Real(), time.Minute}).Sync(w.t.Context(), a.Token, a.Sync)
			w.must(err)
			return a
		}
	}
	w.t.Fatal("there is no member", member)
	return nil
}

// loseChange gives the members a document that the store does not have, as after its restore.
func (w *pairWorld[C]) loseChange(change func(*protocol.Network, *C)) {
	w.t.Helper()
	for _, a := range w.agents {
		config := w.configs[a.Member]
		change(&a.document.Network, &config)
		a.document.Generation, w.configs[a.Member] = a.document.Generation+1, config
	}
	w.awaitConditions("settings_withheld")
}
