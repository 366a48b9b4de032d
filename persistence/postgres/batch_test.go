package postgres

import (
	"fmt"
	"testing"
	"time"
)

func TestInsertsAreMergedUnlessTheirOrderMatters(t *testing.T) {
	const a, otherA, b = "insert into a (x) values ($1)", "insert into a (y) values ($1)", "insert into b (x) values ($1)"
	p := newPipeline(nil)
	p.Insert("1", nil, a, "first")
	p.Insert("", nil, b, "log")
	p.Insert("2", nil, a, "another row")
	p.Insert("1", nil, a, "same row")
	p.Insert("3", nil, otherA, "another statement")
	p.Insert("3", nil, a, "its row")
	p.Later(nil, "delete from a where x = $1", "delete")
	p.Insert("", nil, a, "after the delete")
	p.Insert("", nil, b, "another table")
	var got string
	for _, b := range p.pending {
		got += fmt.Sprint(b.uses)
	}
	if want := "[[first] [another row]][[log] [another table]][[same row]][[another statement]][[its row]][[delete]][[after the delete]]"; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestLanesGatherButOvertakeASlowGroup(t *testing.T) {
	l, vms := idle(), 0
	var expire func()
	l.delay, l.after = time.Second, func(_ time.Duration, f func()) func() bool { expire = f; return func() bool { return true } }
	takeAfter := func(submits, want int) []*member {
		t.Helper()
		for range submits {
			vms++
			l.submit(queued(t, turn(fmt.Sprint(vms), "")))
		}
		group := l.take()
		if len(group) != want {
			t.Fatalf("took %d commits, want %d", len(group), want)
		}
		return group
	}
	l.end(takeAfter(1, 1))
	group := takeAfter(4, 4) // A lone client causes no wait.
	stale := expire
	l.end(group)
	stale()
	takeAfter(3, 0)
	l.end(takeAfter(1, 4))
	takeAfter(1, 0)
	expire()
	takeAfter(0, 1) // This group never ends.
	takeAfter(2, 0)
	expire()
	takeAfter(0, 2)
	takeAfter(maxGroup, maxGroup)
}
