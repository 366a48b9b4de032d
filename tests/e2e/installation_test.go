package e2e

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

func systemStatus(t *testing.T, ops *harness.Client) (status v1.SystemStatus) {
	t.Helper()
	ok(t, ops.Get("/v1/ops/system").Into(&status))
	return status
}

func TestAFreshInstallationHasAllFormatsAndWritesItsID(t *testing.T) {
	t.Parallel()
	w := harness.Start(t, harness.Options{})
	status := systemStatus(t, w.Ops)
	if len(status.Formats) == 0 || slices.ContainsFunc(status.Formats, func(f v1.FormatStatus) bool { return !f.Enabled }) {
		t.Errorf("the formats are %+v", status.Formats)
	}
	w.P.Made(t, "web")
	list, err := w.Sim.List(t.Context())
	ok(t, err)
	if got := list.Machines[0].Installation; got == "" || got != status.Installation {
		t.Errorf("the VM has the installation ID %q, the status %q", got, status.Installation)
	}
}

// A VM that was created after a restored backup has an unknown marker with this installation's ID.
func TestAnUnknownMarkerIsAdoptedOnlyWithThisInstallationsID(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	w.P.Made(t, "web")
	adopt := func(marker, installation string) harness.Response {
		ids, err := w.Sim.OOB(t.Context(), simapi.OOBRequest{Verb: "create", Marker: marker, Installation: installation})
		ok(t, err)
		return w.Ops.Post("/v1/ops/clusters/"+w.Cluster()+"/adopt", installation, adoption(ids[0], "demo", "found"))
	}
	if r := adopt("vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071", "other"); r.Reason() != "foreign_marker" {
		t.Errorf("the adoption of another installation's VM gave %s", r)
	}
	r := adopt("vm_0193a5b2c4d87e0f9a1b2c3d4e5f6072", systemStatus(t, w.Ops).Installation)
	w.P.Succeeds(t, harness.Accepted(t, r).JobID, time.Minute)
	_, err := w.Sim.OOB(t.Context(), simapi.OOBRequest{Verb: "delete", VM: "vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071"})
	ok(t, err)
}

// P1: a backup from before installation IDs must give the ID that the markers have by now.
func TestABackupOfThePreviousReleaseRestoresTheInstallationID(t *testing.T) {
	p := harness.StartPlane(t, harness.PlaneOptions{Embedded: true, FirstRelease: true})
	n, file := p.Nodes[0], filepath.Join(t.TempDir(), "old.backup")
	_, err := p.Backup("create", file)
	ok(t, err)
	n.Kill()
	n.Upgrade()
	ok(t, n.Start("--formats.hold"))
	before := systemStatus(t, n.Ops)
	if f := before.Formats[0]; before.Installation == "" || f.Enabled || !slices.Equal(f.HeldBy, []string{before.Node}) {
		t.Errorf("installation %q, formats %+v", before.Installation, before.Formats)
	}
	// The ID is derived again after the restore, so it must not depend on the master key.
	if r := n.Ops.Post("/v1/ops/system/rotate-key", "rotate", v1.RotateKey{Reason: "test"}); r.Status != http.StatusOK {
		t.Fatalf("the key rotation gave %s", r)
	}
	n.Kill()
	n.Downgrade()
	ok(t, n.Start())
	n.P.Made(t, "after-the-downgrade")
	n.Kill()

	n.Upgrade()
	p.MoveStore()
	_, err = p.Backup("restore", file)
	ok(t, err)
	ok(t, n.Start())
	if after := systemStatus(t, n.Ops); after.Installation != before.Installation {
		t.Errorf("the installation ID was %q and is %q after the restore", before.Installation, after.Installation)
	}
	harness.Eventually(t, time.Minute, "the VM without an installation ID is not taken for another installation's", func() string {
		var orphans hcp.OrphanList
		if err := n.Ops.Get("/v1/ops/clusters/" + p.Sims[0].Cluster + "/orphans").Into(&orphans); err != nil {
			return err.Error()
		}
		if len(orphans.Items) != 1 || orphans.Items[0].ForeignMarker {
			return fmt.Sprintf("%+v", orphans.Items)
		}
		return ""
	})
	done(t, n.Ops.Post("/v1/ops/system/resume", "", fields{"reason": "compared"}))
	done(t, n.Ops.Post("/v1/ops/system/withheld/apply", "", fields{"all": true, "reason": "the first release kept no journal"}))
	dropOrphans(t, p)
}

// After the loss of a database, nobody is left to release its VMs.
func TestATakeoverMustNameTheMarkerAndIsAudited(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	for installation, marker := range map[string]string{"lost": "vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071", "": "vm_0193a5b2c4d87e0f9a1b2c3d4e5f6072"} {
		ids, err := w.Sim.OOB(t.Context(), simapi.OOBRequest{Verb: "create", Marker: marker, Installation: installation})
		ok(t, err)
		adopt := func(key, takeOver string) harness.Response {
			body := adoption(ids[0], "demo", "found"+installation)
			body["take_over"] = takeOver
			return w.Ops.Post("/v1/ops/clusters/"+w.Cluster()+"/adopt", key+installation, body)
		}
		for takeOver, reason := range map[string]string{"": "foreign_marker", "vm_0193a5b2c4d87e0f9a1b2c3d4e5f6073": "wrong_marker"} {
			if r := adopt(reason, takeOver); r.Reason() != reason {
				t.Errorf("take_over %q gave %s", takeOver, r)
			}
		}
		w.P.Succeeds(t, harness.Accepted(t, adopt("takeover", marker)).JobID, time.Minute)
		if r := adopt("again", marker); r.Reason() != "already_managed" {
			t.Errorf("a second takeover gave %s", r)
		}
		var log struct{ Items []hcp.AuditRecord }
		ok(t, w.Ops.Get("/v1/ops/audit?action=ops.cluster.adopt").Into(&log))
		if !slices.ContainsFunc(log.Items, func(r hcp.AuditRecord) bool { return r.Result == "accepted" && strings.Contains(r.Reason, marker) }) {
			t.Errorf("the audit log does not name the marker: %+v", log.Items)
		}
	}
}
