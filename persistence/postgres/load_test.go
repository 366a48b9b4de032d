package postgres_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/postgres"
	"github.com/lotuscloud/hcp/persistence/storetest"
)

// load commits creates from several submitters and keeps every answer.
type load struct {
	stores []*postgres.Store
	clock  clock.Clock
	stop   chan struct{}
	wg     sync.WaitGroup

	mu       sync.Mutex
	answered map[hcp.VMID]error
	odd      []error
	acks     int
	last     time.Duration // of an acknowledgement
	gap      time.Duration // the longest time between two of them
	publish  map[int64]hcp.EventID
}

func startLoad(submitters int, stores ...*postgres.Store) *load {
	l := &load{stores: stores, clock: clock.Real(), stop: make(chan struct{}), answered: map[hcp.VMID]error{}, publish: map[int64]hcp.EventID{}}
	l.last = l.clock.Mono()
	ids := ident.Random()
	for i := range submitters {
		l.wg.Go(func() {
			for !l.stopped() {
				c := storetest.CreateCommit(ids)
				err := stores[i%len(stores)].Commit(context.Background(), c)
				l.note(hcp.VMID(c.Actor.ID), err)
				if err != nil {
					l.pause()
				}
			}
		})
	}
	l.wg.Go(func() {
		for pos := int64(0); !l.stopped(); {
			n, err := stores[0].Publish(context.Background(), 100)
			if err != nil || n == 0 {
				l.pause()
				continue
			}
			events, _, err := stores[0].EventsAfter(context.Background(), persistence.EventFilter{}, pos, 1000)
			if err != nil {
				continue // the next round reads them
			}
			l.mu.Lock()
			for _, e := range events {
				l.publish[e.Pos], pos = e.ID, e.Pos
			}
			l.mu.Unlock()
		}
	})
	return l
}

func (l *load) stopped() bool {
	select {
	case <-l.stop:
		return true
	default:
		return false
	}
}

// pause is how soon a caller tries again.
func (l *load) pause() {
	ticks, stop := l.clock.NewTicker(20 * time.Millisecond)
	defer stop()
	<-ticks
}

func (l *load) note(id hcp.VMID, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.answered[id] = err
	if err == nil {
		l.acks++
		now := l.clock.Mono()
		l.gap, l.last = max(l.gap, now-l.last), now
	} else if !errors.Is(err, persistence.ErrUnknownOutcome) && !hcp.IsCode(err, hcp.CodeUnavailable) {
		l.odd = append(l.odd, err)
	}
}

func (l *load) acknowledged() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.acks
}

func (l *load) end() {
	close(l.stop)
	l.wg.Wait()
}

// outage runs fn and returns the longest time without an acknowledgement meanwhile.
func (l *load) outage(t *testing.T, fn func() error) time.Duration {
	t.Helper()
	l.mu.Lock()
	l.gap, l.last = 0, l.clock.Mono()
	acks := l.acks
	l.mu.Unlock()
	must(t, fn())
	must(t, eventually(t, func() error {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.acks < acks+300 || l.clock.Mono()-l.last > 100*time.Millisecond {
			return errors.New("the load does not go on")
		}
		return nil
	}))
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.gap
}

// check sees that what was acknowledged is stored, what was refused is not, and that
// nothing is half there.
func (l *load) check(t *testing.T) {
	t.Helper()
	s, ctx := l.stores[0], t.Context()
	var acknowledged, unknown, applied int
	for id, answer := range l.answered {
		st, err := s.LoadVM(ctx, id)
		stored := err == nil
		if err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
			t.Fatal(err)
		}
		if stored && (st.Seq != 1 || len(st.Jobs) != 1) {
			t.Errorf("%s is half there: %+v", id, st)
		}
		switch {
		case answer == nil && !stored:
			t.Errorf("%s was acknowledged and is not stored", id)
		case errors.Is(answer, persistence.ErrUnknownOutcome):
			if unknown++; stored {
				applied++
			}
		case answer != nil && stored:
			t.Errorf("%s was answered %v and is stored", id, answer)
		case answer == nil:
			acknowledged++
		}
	}
	for _, err := range l.odd {
		t.Errorf("an answer is neither unavailable nor unknown: %v", err)
	}
	t.Logf("%d acknowledged, %d of unknown outcome of which %d are stored, %d others", acknowledged, unknown, applied, len(l.answered)-acknowledged-unknown)
	checkBooks(t, s, l.publish)
}

func checkBooks(t *testing.T, s *postgres.Store, published map[int64]hcp.EventID) {
	t.Helper()
	ctx := t.Context()
	if d, err := s.VerifyQuota(ctx, ""); err != nil || len(d) > 0 {
		t.Fatalf("quota drift %v, %v", d, err)
	}
	if d, err := s.VerifyCapacity(ctx); err != nil || len(d) > 0 {
		t.Fatalf("capacity drift %v, %v", d, err)
	}
	for {
		n, err := s.Publish(ctx, 1000)
		must(t, err)
		if n == 0 {
			break
		}
	}
	seqs, pos := map[hcp.VMID]int64{}, int64(0)
	for {
		events, searched, err := s.EventsAfter(ctx, persistence.EventFilter{}, pos, 1000)
		must(t, err)
		for _, e := range events {
			if pos++; e.Pos != pos || e.Seq != seqs[e.VM]+1 {
				t.Fatalf("event %d of %s stands at %d, want seq %d at %d", e.Seq, e.VM, e.Pos, seqs[e.VM]+1, pos)
			}
			if id, given := published[pos]; given && id != e.ID {
				t.Fatalf("position %d was given to %s and holds %s", pos, id, e.ID)
			}
			seqs[e.VM] = e.Seq
		}
		if len(events) == 0 {
			if searched != pos {
				t.Fatal("the search did not end")
			}
			return
		}
	}
}
