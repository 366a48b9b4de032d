package netsync_test

import (
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

func (w *world) expectOrphans(when string, want []string, wantUncompared ...string) {
	w.t.Helper()
	orphans, uncompared, err := w.syncer.ListOrphans(w.t.Context())
	w.check(err)
	var got []string
	for _, o := range orphans {
		got = append(got, o.ID)
	}
	if slices.Sort(uncompared); !slices.Equal(got, want) || !slices.Equal(uncompared, wantUncompared) {
		w.t.Errorf("%s, the orphans are %v and those of %v are unknown; want %v and %v", when, got, uncompared, want, wantUncompared)
	}
}

func TestOrphansAreUnknownUntilAScanAfterTheRestore(t *testing.T) {
	w := newWorld(t)
	w.register("backup") // It is never scanned.
	w.expectOrphans("before the restore", nil)

	vpc, leave := w.ids.New("vpc"), w.freeze(hcp.Freeze{Scope: hcp.FreezeAll, Observe: true})
	w.tamper(vpc, network.VPC{ID: vpc})
	w.pass(driftInterval)
	w.expectOrphans("in observe mode", nil, "dns", "network")

	w.resume()
	w.net.fail("", unreachable())
	leave()
	w.pass(driftInterval)
	w.expectOrphans("during an outage", nil, "network")

	thaw := w.freeze(hcp.Freeze{Scope: hcp.FreezeAll})
	w.net.fail("", nil)
	w.pass(driftInterval)
	w.expectOrphans("under a freeze", nil, "network")

	thaw()
	w.follow()
	w.expectOrphans("after the scan", []string{vpc})
}

func TestAnOrphanThatCannotBeRemovedStaysListed(t *testing.T) {
	w := newWorld(t)
	vpc := w.ids.New("vpc")
	w.tamper(vpc, network.VPC{ID: vpc})
	w.net.fail(vpc, rejected())
	w.config.RemoveOrphans = true
	w.lead()
	w.expectOrphans("after a failed removal", []string{vpc})

	w.net.fail(vpc, nil)
	w.pass(driftInterval)
	w.pass(driftInterval)
	w.expectOrphans("after its removal", nil)
}
