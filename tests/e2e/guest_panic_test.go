package e2e

import (
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

// A guest that panicked after every boot was ok, because its power never changed.
func TestAGuestThatKeepsPanickingIsFailing(t *testing.T) {
	t.Parallel()
	w := harness.Start(t, harness.Options{})
	web := w.P.Made(t, "web")
	becomes := func(want hcp.Health, reason string) {
		t.Helper()
		harness.Eventually(t, time.Minute, "the VM is "+string(want), func() string {
			if v := w.P.VM(t, "web"); v.Health != want || v.HealthReason != reason {
				return string(v.Health) + " " + v.HealthReason
			}
			return ""
		})
	}
	for _, want := range []hcp.Health{hcp.HealthDegraded, hcp.HealthFailing} {
		_, err := w.Sim.OOB(t.Context(), simapi.OOBRequest{Verb: "panic", VM: string(web.ID)})
		ok(t, err)
		becomes(want, hcp.ConditionGuestPanicked)
	}
	runAsTenant(t, w, "vm stop web", hcp.ExitOK)
	becomes(hcp.HealthOK, "")
	runAsTenant(t, w, "vm start web", hcp.ExitOK)
	becomes(hcp.HealthOK, "")
}
