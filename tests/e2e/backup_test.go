package e2e

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

// The drill of an operator: a backup under load, the end of everything but the
// hypervisor, and the way back on a new place. PG1: all of it also works behind PgBouncer.
func TestABackupTakenUnderLoadBringsTheControlPlaneBack(t *testing.T) {
	for name, opt := range map[string]harness.PlaneOptions{"SQLite": {Embedded: true}, "PostgreSQL": {}, "PgBouncer": {PgBouncer: true}} {
		t.Run(name, func(t *testing.T) { drill(t, harness.StartPlane(t, opt)) })
	}
}

func drill(t *testing.T, p *harness.ControlPlane) {
	tenant := p.Nodes[0].P
	kept, gone := tenant.Made(t, "kept"), tenant.Made(t, "gone")
	file := filepath.Join(t.TempDir(), "b")
	const writers, each = 4, 15
	begun := make(chan struct{}, writers)
	var load sync.WaitGroup
	load.Go(func() {
		for range writers {
			<-begun
		}
		_, err := p.Backup("create", file)
		if err != nil {
			t.Error(err)
		}
	})
	parallel(writers, func(i int) {
		for n := range each {
			if n == each/3 {
				begun <- struct{}{}
			}
			if r := tenant.Post("/vms", name("key", i*each+n), harness.VMSpec(name("load", i*each+n))); r.Status != http.StatusAccepted {
				t.Errorf("while a backup is written: %s", r)
			}
		}
	})
	load.Wait()

	// What the backup cannot know.
	late := tenant.Made(t, "late")
	tenant.Succeeds(t, harness.Accepted(t, tenant.Delete("/vms/"+string(gone.ID))).JobID, time.Minute)
	if _, err := p.Backup("restore", file, "--replace"); err == nil || !strings.Contains(err.Error(), "in use by") {
		t.Fatalf("a restore under a running hcpd says %v", err)
	}
	for _, n := range p.Nodes {
		n.Kill()
	}
	p.MoveStore()
	said, err := p.Backup("verify", file)
	ok(t, err)
	if !strings.Contains(said, "can be decrypted with the key") {
		t.Errorf("the secrets were not looked at:\n%s", said)
	}
	_, err = p.Backup("restore", file)
	ok(t, err)
	for _, n := range p.Nodes {
		ok(t, n.Start())
	}

	// It only observes, and shows what differs.
	ops := p.Nodes[0].Ops
	if r := tenant.Post("/vms", "early", harness.VMSpec("early")); r.Status != http.StatusConflict || !strings.Contains(string(r.Body), "observe_mode") {
		t.Errorf("a change in observe mode: %s", r)
	}
	for _, n := range p.Nodes {
		if n.Said(`"reason":"the database was restored from the backup of`) == 0 {
			t.Errorf("the log of %s does not say why it is in observe mode", n.Name)
		}
	}
	harness.Eventually(t, time.Minute, "the machine made after the backup is an orphan, the one deleted since is missing", func() string {
		var orphans hcp.OrphanList
		if err := ops.Get("/v1/ops/clusters/" + p.Sims[0].Cluster + "/orphans").Into(&orphans); err != nil {
			return err.Error()
		}
		if !slices.ContainsFunc(orphans.Items, func(o hcp.Orphan) bool { return o.Marker == late.ID }) {
			return fmt.Sprintf("%s is not among the orphans %+v", late.ID, orphans)
		}
		if v := tenant.VM(t, string(gone.ID)); v.State != hcp.StateUnknown {
			return fmt.Sprintf("%s is %s", v.Name, v.State)
		}
		if v := tenant.VM(t, string(kept.ID)); v.State != hcp.StateRunning {
			return fmt.Sprintf("%s is %s", v.Name, v.State)
		}
		return ""
	})

	// Everything goes on, also the jobs that were under way.
	if r := ops.Post("/v1/ops/system/resume", "", map[string]any{"reason": "compared"}); r.Status != http.StatusOK {
		t.Fatal(r)
	}
	if why := p.AwaitRest(2 * time.Minute); why != "" {
		t.Fatal(why)
	}
	// The next look at the hypervisor took the orphans for a sign of one more restore.
	lists := func() int {
		n, err := p.Sims[0].Control.Count(t.Context(), simapi.OpList)
		ok(t, err)
		return int(n.Calls)
	}
	before := lists()
	harness.Eventually(t, time.Minute, "the machines were looked at three times more", func() string {
		if n := lists() - before; n < 3 {
			return fmt.Sprint(n, " times")
		}
		return ""
	})
	tenant.Succeeds(t, harness.Accepted(t, tenant.Delete("/vms/"+string(gone.ID))).JobID, time.Minute)
	tenant.Made(t, "new")
	dropOrphans(t, p)
}

// dropOrphans is the operator at the hypervisor: HCP never removes what it cannot prove
// to have asked for.
func dropOrphans(t *testing.T, p *harness.ControlPlane) {
	t.Helper()
	known := map[string]bool{}
	for _, v := range allVMs(t, p.Nodes[0].P) {
		known[string(v.ID)] = true
	}
	list, err := p.Sims[0].Control.List(t.Context())
	ok(t, err)
	for _, m := range list.Machines {
		if !known[m.Marker] {
			_, err := p.Sims[0].Control.OOB(t.Context(), simapi.OOBRequest{Verb: "delete", VM: m.ID})
			ok(t, err)
			p.Sims[0].Forgotten++
		}
	}
}
