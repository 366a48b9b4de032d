package netsync_test

import (
	"context"
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

// adder lets the provider add rules to a group.
type adder struct{ *provider }

func (a adder) Add(ctx context.Context, id string, want backend.Want) (bool, error) {
	o, err := want(ctx)
	if err != nil {
		return false, err
	}
	whole := a.object(id).(network.SecurityGroup)
	whole.Rules = slices.Concat(whole.Rules, o.(network.SecurityGroup).Rules)
	_, err = a.Sync(ctx, id, func(context.Context) (backend.Object, error) { return whole, nil })
	return true, err
}

func (w *world) useAdder() {
	w.syncer.Providers.Drivers["network"] = backend.Driver{Service: network.Service,
		Open: func(backend.Config) (backend.Backend, error) { return adder{w.net}, nil }}
	w.syncer.Providers.Disconnect(network.Service)
}

// NW7: the create of a rule reads no other rule.
func TestANewRuleIsAddedAlone(t *testing.T) {
	w := newWorld(t)
	w.useAdder()
	group := w.create("security-group", fields{"vpc": w.vpc})
	w.addRule(group, "22")
	w.follow()
	before := w.reads.Calls("ReferringResources")
	w.addRule(group, "80")
	if w.follow(); len(w.rules(group)) != 2 || w.reads.Calls("ReferringResources") != before {
		t.Errorf("the group has %v after %d lists of its rules", w.rules(group), w.reads.Calls("ReferringResources")-before)
	}
	if w.pass(driftInterval); w.repairs.Load() != 0 {
		t.Error("the group differs from what a whole sync derives")
	}
}

func TestANewRuleDoesNotGrantAWithheldPermission(t *testing.T) {
	w := newWorld(t)
	w.useAdder()
	group := w.create("security-group", fields{"vpc": w.vpc})
	w.addRule(group, "22")
	w.tamper(group, network.SecurityGroup{ID: group})
	w.resume()
	w.addRule(group, "22")
	w.addRule(group, "80")
	if rules := w.rules(group); len(rules) != 1 || rules[0].FirstPort != 80 {
		t.Errorf("the group has %v, want only port 80", rules)
	}
}
