package hcp

import (
	"testing"
	"time"
)

func conditionsOf(types ...string) (all []Condition) {
	for _, typ := range types {
		all = append(all, Condition{Type: typ, Message: "a message"})
	}
	return all
}

func TestTheHealthOfAResource(t *testing.T) {
	active := func(types ...string) ResourceView {
		return ResourceView{State: ResourceActive, ObservedGeneration: 1, Conditions: conditionsOf(types...)}
	}
	for name, c := range map[string]struct {
		view   ResourceView
		health Health
		reason string
	}{
		"nothing is wrong":    {active(), HealthOK, ""},
		"a mere notice":       {active("restart_pending"), HealthOK, ""},
		"a new condition":     {active("something_new"), HealthDegraded, "something_new"},
		"DZ3: no writes":      {active("backup_failed", "read_only"), HealthFailing, "read_only"},
		"DZ3: no backups":     {active("backup_failed"), HealthDegraded, "backup_failed"},
		"outdated conditions": {active("storage_low", ConditionUnobserved), HealthUnknown, ConditionUnobserved},
		"a known failure":     {active(ConditionUnobserved, "no_primary"), HealthFailing, "no_primary"},
		"being created":       {ResourceView{State: ResourceCreating, Conditions: conditionsOf("no_primary")}, HealthUnknown, "creating"},
		"a failed create":     {ResourceView{State: ResourceError}, HealthFailing, "job_failed"},
		"a failed update":     {ResourceView{State: ResourceError, ObservedGeneration: 1}, HealthDegraded, "job_failed"},
		"withheld":            {ResourceView{State: ResourceActive, Withheld: []string{"x"}}, HealthDegraded, "permissions_withheld"},
	} {
		if got := c.view.Assess(); got.Health != c.health || got.Reason != c.reason || (got.Message == "") != (c.reason == "") {
			t.Errorf("%s: got %+v, want %s (%s)", name, got, c.health, c.reason)
		}
	}
}

func TestTheHealthOfAVM(t *testing.T) {
	vm := func(change func(*Known)) VMView {
		k := Known{VM: VM{Lifecycle: LifecycleActive, Power: PowerRunning, PowerAt: time.Unix(1, 0), Ref: &ProviderRef{}}}
		k.VM.Desired.Power = PowerRunning
		change(&k)
		return k.View()
	}
	for name, c := range map[string]struct {
		change func(*Known)
		health Health
		reason string
	}{
		"running":                 {func(*Known) {}, HealthOK, ""},
		"stopped on purpose":      {func(k *Known) { k.VM.Power, k.VM.Desired.Power = PowerStopped, PowerStopped }, HealthOK, ""},
		"stopped outside":         {func(k *Known) { k.VM.Power = PowerStopped }, HealthFailing, "drift"},
		"crashed":                 {func(k *Known) { k.VM.Conditions = conditionsOf(ConditionCrashed) }, HealthFailing, ConditionCrashed},
		"halted by a KVM failure": {func(k *Known) { k.VM.Power = PowerPaused }, HealthFailing, "paused"},
		"unreachable":             {func(k *Known) { k.Reachability = &Reachability{} }, HealthUnknown, "unreachable"},
		"lost a volume":           {func(k *Known) { k.VM.Volumes = []Volume{{State: VolumeMissing}} }, HealthDegraded, "volume_missing"},
		"in error":                {func(k *Known) { k.VM.Lifecycle = LifecycleError }, HealthFailing, "job_failed"},
	} {
		if got := vm(c.change).Assessment(); got.Health != c.health || got.Reason != c.reason {
			t.Errorf("%s: got %+v, want %s (%s)", name, got, c.health, c.reason)
		}
	}
	view := vm(func(*Known) {})
	if view.AddConditions(conditionsOf("firewall_not_enforced")...); view.Health != HealthDegraded {
		t.Errorf("a VM without its firewall is %s", view.Health)
	}
}
