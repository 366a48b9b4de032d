package e2e

import (
	"slices"
	"strings"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

// PV4: the checks of storage migration moved the VM to a local storage, so that ha was skipped.
func TestAProxmoxVerificationChecksHABeforeItLeavesSharedStorage(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{OnProxmox: true})
	control(t, w, "add_storage", fields{"name": "disks", "type": "dir"})
	control(t, w, "allow_ha", fields{})
	asOperator(t, w, "cluster update pve --option storage=shared --option seed_storage=shared --option storage_class.local=disks", hcp.ExitOK)
	asOperator(t, w, "cluster probe pve", hcp.ExitOK)
	verified(t, w, "pve --write", "migrate", "ha", "migrate_disk", "migrate_volumes")
}

// PV6: a run that could not remove its VM after a failed check created another one with the same marker.
func TestAVerificationStopsWritingWhenItCannotRemoveItsVM(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	ok(t, w.Sim.Fail(t.Context(), simapi.OpPowerOn, simapi.CodeForbidden, 1))
	ok(t, w.Sim.Fail(t.Context(), simapi.OpDelete, simapi.CodeForbidden, 1000))
	job := harness.Accepted(t, w.Ops.Post("/v1/ops/clusters/local-sim/verify", "", v1.VerifyCluster{Write: true})).JobID
	var v v1.Verification
	harness.Eventually(t, copyWithin, "the cleanup has failed", func() string {
		r := w.Ops.Get("/v1/ops/jobs/" + string(job) + "/verification")
		if r.Into(&v) != nil || !slices.Contains(withResult(v.VerificationReport, v1.CheckFailed), "clean_up") {
			return r.String()
		}
		return ""
	})
	i := slices.IndexFunc(v.Checks, func(c v1.VerificationCheck) bool { return c.Name == "snapshot" })
	if c := v.Checks[i]; c.Result != v1.CheckSkipped || !strings.Contains(c.Message, "could not remove what it had created") {
		t.Errorf("a later check is %+v", c)
	}
	if creates, err := w.Sim.Count(t.Context(), simapi.OpClone); err != nil || creates.Effects != 1 {
		t.Errorf("the creates are %+v (%v)", creates, err)
	}
	ok(t, w.Sim.Clear(t.Context()))
	awaitVerification(t, w, job, hcp.JobFailed)
}
