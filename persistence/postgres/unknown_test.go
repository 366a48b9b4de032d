package postgres_test

import (
	"context"
	"errors"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/storetest"
)

func TestACommitThatIsNotAnsweredIsUnknown(t *testing.T) {
	rawURL := shared.Database(t)
	p := newProxy(t, shared.Server(t).Addr())
	s := open(t, p.url(t, rawURL))
	ids := ident.Random()
	must(t, s.Commit(t.Context(), storetest.LoadRoom()))
	// A lane that connects anew loses an answer to itself: then nothing was tried.
	lost := func(answer string) (hcp.VMID, error) {
		p.swallow([]byte(answer))
		c := storetest.CreateCommit(ids)
		return hcp.VMID(c.Actor.ID), s.Commit(t.Context(), c)
	}
	stored := func(id hcp.VMID) bool {
		st, err := s.LoadVM(t.Context(), id)
		if err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
			t.Fatal(err)
		}
		return err == nil && st.Seq == 1
	}
	unknown, again := 0, 0
	for range 12 {
		id, err := lost("COMMIT\x00")
		if is := errors.Is(err, persistence.ErrUnknownOutcome); is {
			unknown++
			if !stored(id) {
				t.Error("the server committed it, and it is not there")
			}
		} else if !hcp.IsCode(err, hcp.CodeUnavailable) || stored(id) {
			t.Errorf("lost at COMMIT: got %v, stored: %v", err, stored(id))
		}
		// Cut before COMMIT: nothing has happened, and the group may run again by itself.
		p.swallow(nil)
		must(t, eventually(t, func() error { return s.Commit(t.Context(), storetest.CreateCommit(ids)) }))
		if id, err = lost("BEGIN\x00"); err == nil {
			again++
		} else if !hcp.IsCode(err, hcp.CodeUnavailable) || errors.Is(err, persistence.ErrUnknownOutcome) {
			t.Errorf("lost at BEGIN: got %v", err)
		}
		if stored(id) != (err == nil) {
			t.Errorf("lost at BEGIN: %v, stored: %v", err, stored(id))
		}
		p.swallow(nil)
		must(t, eventually(t, func() error { return s.Commit(t.Context(), storetest.CreateCommit(ids)) }))
	}
	if unknown == 0 || again == 0 {
		t.Errorf("%d outcomes were unknown, %d groups ran again", unknown, again)
	}
	checkBooks(t, s, nil)
}

func TestAReadThatLosesItsConnectionNeverCountsTwice(t *testing.T) {
	// A snapshot whose connection was lost ran again, and added to what it had read before.
	rawURL := shared.Database(t)
	p := newProxy(t, shared.Server(t).Addr())
	s := open(t, p.url(t, rawURL))
	subjects := hcp.SubjectsOf("o", "p", "u")
	for _, lost := range []string{"COMMIT\x00", "BEGIN\x00", "SELECT 0\x00"} {
		_, err := s.Quota(t.Context(), subjects)
		must(t, err)
		p.swallow([]byte(lost))
		use, err := s.Quota(t.Context(), subjects)
		if err == nil && len(use) != len(subjects) || err != nil && !hcp.IsCode(err, hcp.CodeUnavailable) {
			t.Errorf("lost %q: %d counters of %d subjects, %v", lost, len(use), len(subjects), err)
		}
	}
}

func TestALockHeldElsewhereEndsInTime(t *testing.T) {
	// What had been asked for behind the lock was looked at although it had never run:
	// the process ended in a panic.
	t.Parallel()
	rawURL := shared.Database(t)
	s := open(t, rawURL)
	must(t, s.Commit(t.Context(), storetest.LoadRoom()))
	ids := ident.Random()
	held, free := storetest.CreateCommit(ids), storetest.CreateCommit(ids)
	must(t, errors.Join(s.Commit(t.Context(), held), s.Commit(t.Context(), free)))
	holder, err := pgx.Connect(t.Context(), rawURL)
	must(t, err)
	defer holder.Close(context.Background())
	_, err = holder.Exec(t.Context(), "begin; select 1 from vms where id = '"+held.Actor.ID+"' for update")
	must(t, err)
	turn := func(c persistence.Commit) persistence.Commit {
		return persistence.Commit{Actor: c.Actor, Epoch: 1, Seq: 1, VM: c.VM}
	}
	blocked := make(chan error, 1)
	s.Submit(turn(held), func(err error) { blocked <- err })
	must(t, eventually(t, func() error { // no rows until the commit waits for the lock
		return holder.QueryRow(t.Context(), "select 1 from pg_locks where not granted and pg_backend_pid() = any(pg_blocking_pids(pid))").Scan(new(int))
	}))
	if err := s.Commit(t.Context(), turn(free)); err != nil {
		t.Errorf("a stranger was held up: %v", err)
	}
	select {
	case err := <-blocked:
		t.Fatalf("the lock held nobody up: %v", err)
	default:
	}
	if err := <-blocked; !hcp.IsCode(err, hcp.CodeUnavailable) || errors.Is(err, persistence.ErrUnknownOutcome) {
		t.Errorf("got %v, want unavailable", err)
	}
	_, err = holder.Exec(t.Context(), "rollback")
	must(t, err)
	must(t, s.Commit(t.Context(), turn(held)))
}

func TestASessionEndedInCommitIsUnknownAndBeforeItIsNot(t *testing.T) {
	// The server ends the session while it works on COMMIT: only it knows on which side
	// of the flush that was.
	rawURL := shared.Database(t)
	do(t, rawURL, `create function end_me() returns trigger language plpgsql as $$ begin perform pg_terminate_backend(pg_backend_pid()); perform pg_sleep(1); return null; end $$`,
		`create constraint trigger at_commit after insert on vms deferrable initially deferred for each row when (new.name = 'ends at commit') execute function end_me()`,
		`create trigger at_insert after insert on vms for each row when (new.name = 'ends at insert') execute function end_me()`)
	s := open(t, rawURL)
	must(t, s.Commit(t.Context(), storetest.LoadRoom()))
	ids := ident.Random()
	for name, want := range map[string]func(error) bool{
		"ends at commit": func(err error) bool { return errors.Is(err, persistence.ErrUnknownOutcome) },
		"ends at insert": func(err error) bool {
			return hcp.IsCode(err, hcp.CodeUnavailable) && !errors.Is(err, persistence.ErrUnknownOutcome)
		},
	} {
		c := storetest.CreateCommit(ids)
		c.VM.Name = name
		if err := s.Commit(t.Context(), c); !want(err) {
			t.Errorf("%s: got %v", name, err)
		}
		if _, err := s.LoadVM(t.Context(), hcp.VMID(c.Actor.ID)); !hcp.IsCode(err, hcp.CodeNotFound) {
			t.Errorf("%s: it reads %v", name, err)
		}
	}
	must(t, s.Commit(t.Context(), storetest.CreateCommit(ids)))
}

// Who heard that a session had ended, and tried again at once, was refused for that same
// session although PostgreSQL was well.
func TestWhatComesAfterALostSessionIsNotRefusedForIt(t *testing.T) {
	rawURL := shared.Database(t)
	do(t, rawURL, `create function end_me() returns trigger language plpgsql as $$ begin perform pg_terminate_backend(pg_backend_pid()); perform pg_sleep(1); return null; end $$`,
		`create trigger at_insert after insert on vms for each row when (new.name = 'ends at insert') execute function end_me()`)
	s := open(t, rawURL)
	must(t, s.Commit(t.Context(), storetest.LoadRoom()))
	ids := ident.Random()
	first := storetest.CreateCommit(ids)
	first.VM.Name = "ends at insert"
	heard, next := make(chan error, 1), make(chan error, 1)
	s.Submit(first, func(err error) {
		heard <- err
		s.Submit(storetest.CreateCommit(ids), func(err error) { next <- err })
	})
	if err := <-heard; !hcp.IsCode(err, hcp.CodeUnavailable) {
		t.Errorf("the first got %v, want unavailable", err)
	}
	must(t, <-next)
}

func TestSomebodyInTheWayMakesAGroupRunAgain(t *testing.T) {
	rawURL := shared.Database(t)
	do(t, rawURL, `create sequence tries`,
		`create function in_the_way() returns trigger language plpgsql as $$ begin
			if nextval('tries') <= 2 then raise exception 'somebody is in the way' using errcode = tg_argv[0]; end if; return null; end $$`,
		`create trigger t1 after insert on vms for each row when (new.name = 'deadlock') execute function in_the_way('40P01')`,
		`create trigger t2 after insert on vms for each row when (new.name = 'serialization') execute function in_the_way('40001')`,
		`create trigger t3 after insert on vms for each row when (new.name = 'alone') execute function in_the_way('40001')`)
	s := open(t, rawURL)
	must(t, s.Commit(t.Context(), storetest.LoadRoom()))
	ids := ident.Random()
	alone := storetest.CreateCommit(ids)
	alone.VM.Name = "alone"
	must(t, s.Commit(t.Context(), alone))
	for _, name := range []string{"deadlock", "serialization"} {
		do(t, rawURL, "select setval('tries', 1, false)")
		results := make(chan error, 40)
		for i := range cap(results) {
			c := storetest.CreateCommit(ids)
			if i == 20 {
				c.VM.Name = name
			}
			s.Submit(c, func(err error) { results <- err })
		}
		for range cap(results) {
			if err := <-results; err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
	checkBooks(t, s, nil)
}
