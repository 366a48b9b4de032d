// The tests that run a kind on the engine share this package, because each test binary with the engine is slow to link.
package services_test

import (
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/kindtest"
	"github.com/lotuscloud/hcp/internal/services"
)

type body = map[string]any

func TestKindsComeAfterThoseThatTheyReferTo(t *testing.T) {
	all := services.All()
	for i, k := range all {
		if slices.ContainsFunc(all[:i], func(other kind.Kind) bool { return other.IDKind() == k.IDKind() || other.Plural == k.Plural }) {
			t.Errorf("%s shares its ID prefix or its plural with another kind", k.Name)
		}
		for _, f := range k.Fields {
			if _, isEarlier := all[:i+1].Named(f.Ref); f.Ref != "" && f.Ref != "vm" && !isEarlier {
				t.Errorf("%s refers to %s, which is not registered before it", k.Name, f.Ref)
			}
			target, isRegistered := all.Named(f.Ref)
			if isRegistered && k.OpsScope && !target.OpsScope {
				t.Errorf("%s has no project, so it cannot refer to %s", k.Name, f.Ref)
			}
			if _, isNested := target.NameScope(); f.ScopesName && isNested {
				t.Errorf("the names of %s are scoped to %s, whose own names are scoped", k.Name, f.Ref)
			}
		}
	}
}

// proveJobs has the kinds with jobs.
func TestKindsWithoutJobsSurviveCrashes(t *testing.T) {
	for _, k := range services.All() {
		if !k.HasJobs() && k.Example["vm"] == nil { // It needs a hypervisor, so proveJobs has it.
			t.Run(k.Name, func(t *testing.T) { kindtest.Prove(t, services.All(), k.Name, nil) })
		}
	}
}
