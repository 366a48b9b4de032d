package postgres

import (
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

func queued(t *testing.T, c persistence.Commit) *member {
	t.Helper()
	p, err := sqlstore.Prepare(c)
	if err != nil {
		t.Fatal(err)
	}
	return newMember(p, nil, func(error) {})
}

// turn is a commit of one VM that counts against one tenant, or against nobody.
func turn(vm, tenant string) persistence.Commit {
	c := persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorVM, ID: vm}, Epoch: 1, Seq: 1}
	if tenant != "" {
		c.Holds = []persistence.QuotaChange{{VM: hcp.VMID(vm), Subjects: []hcp.QuotaSubject{{Scope: hcp.QuotaOrg, ID: tenant}}}}
	}
	return c
}

func idle() *lanes {
	l := &lanes{busy: map[int64]bool{}}
	l.moved = sync.NewCond(&l.mu)
	return l
}

func taken(l *lanes) (group []*member, vms []string) {
	group = l.take()
	for _, m := range group {
		vms = append(vms, m.commit.Actor.ID)
	}
	return group, vms
}

func TestAGroupLeavesOutWhatWaitsForAnother(t *testing.T) {
	l := idle()
	for _, c := range []persistence.Commit{turn("a", "x"), turn("b", "")} {
		l.queue = append(l.queue, queued(t, c))
	}
	first, vms := taken(l)
	if !slices.Equal(vms, []string{"a", "b"}) {
		t.Fatalf("took %v", vms)
	}
	for _, c := range []persistence.Commit{
		turn("b", ""),  // its actor is in flight
		turn("c", "x"), // its tenant is
		turn("d", "y"), // free
		turn("c", "z"), // behind the earlier commit of its actor
		turn("e", "z"), // behind that: z was promised
		turn("f", ""),  // free
	} {
		l.queue = append(l.queue, queued(t, c))
	}
	if _, vms := taken(l); !slices.Equal(vms, []string{"d", "f"}) {
		t.Errorf("beside the first group: %v", vms)
	}
	if _, vms := taken(l); len(vms) != 0 {
		t.Errorf("nothing is free, and %v was taken", vms)
	}
	l.end(first)
	if _, vms := taken(l); !slices.Equal(vms, []string{"b", "c", "c", "e"}) {
		t.Errorf("after the first group: %v", vms)
	}
	if len(l.queue) != 0 {
		t.Errorf("%d are left", len(l.queue))
	}
}

func TestAGroupIsBoundedInMembersAndLocks(t *testing.T) {
	l := idle()
	for i := range 100 {
		l.queue = append(l.queue, queued(t, turn(fmt.Sprint("vm_", i), "x")))
	}
	first, _ := taken(l)
	l.end(first)
	second, _ := taken(l)
	if len(first) != maxGroup || len(second) != 100-maxGroup || second[0].commit.Actor.ID != fmt.Sprint("vm_", maxGroup) {
		t.Errorf("groups of %d and %d", len(first), len(second))
	}
	l = idle()
	for i := range 40 {
		c := turn(fmt.Sprint("vm_", i), "")
		for j := range 20 {
			c.Limits = append(c.Limits, persistence.LimitChange{Subject: hcp.QuotaSubject{Scope: hcp.QuotaProject, ID: fmt.Sprint(i, "-", j)}, Limit: hcp.LimitOf(1)})
		}
		l.queue = append(l.queue, queued(t, c))
	}
	for served := 0; served < 40; {
		group, _ := taken(l)
		locks := 0
		for _, m := range group {
			locks += len(m.locks.Keys)
		}
		if len(group) == 0 || locks > maxLocks {
			t.Fatalf("a group of %d members takes %d locks", len(group), locks)
		}
		served += len(group)
		l.end(group)
	}
	if len(l.busy) != 0 {
		t.Errorf("%d keys stay busy", len(l.busy))
	}
}

func TestOneMemberMayTakeMoreLocksThanAGroupShould(t *testing.T) {
	l := idle()
	var c persistence.Commit
	for i := range maxLocks + 10 {
		c.Limits = append(c.Limits, persistence.LimitChange{Subject: hcp.QuotaSubject{Scope: hcp.QuotaProject, ID: fmt.Sprint(i)}, Limit: hcp.LimitOf(1)})
	}
	l.queue = append(l.queue, queued(t, c))
	if group, _ := taken(l); len(group) != 1 {
		t.Error("it is never served")
	}
}
