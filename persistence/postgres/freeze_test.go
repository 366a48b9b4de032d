package postgres_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence/postgres"
	"github.com/lotuscloud/hcp/persistence/storetest"
)

// victimEnv makes the test binary a node that commits until it is killed.
const victimEnv = "HCP_TEST_POSTGRES_VICTIM"

// commitUntilKilled prints the id of each VM whose create was acknowledged.
func commitUntilKilled(rawURL string) error {
	ctx, ids := context.Background(), ident.Random()
	s, err := postgres.Open(ctx, postgres.Config{URL: rawURL})
	if err != nil {
		return err
	}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for range 6 {
		wg.Go(func() {
			for {
				c := storetest.CreateCommit(ids)
				if err := s.Commit(ctx, c); err == nil {
					mu.Lock()
					fmt.Println(c.Actor.ID)
					mu.Unlock()
				}
			}
		})
	}
	wg.Wait()
	return nil
}

func TestAFrozenProcessHoldsNobodyUpForLong(t *testing.T) {
	// A process that is stopped in the middle of a transaction holds the counters of its
	// tenants, until the server ends its session.
	t.Parallel()
	if testing.Short() {
		t.Skip("takes 15 s")
	}
	rawURL := shared.Database(t)
	s := open(t, rawURL)
	must(t, s.Commit(t.Context(), storetest.LoadRoom()))
	victim := exec.Command(os.Args[0])
	victim.Env = append(os.Environ(), victimEnv+"="+rawURL)
	victim.Stderr = os.Stderr
	stdout, err := victim.StdoutPipe()
	must(t, err)
	must(t, victim.Start())
	var mu sync.Mutex
	var printed []string
	var fresh int // of them since the last thaw
	read := make(chan struct{})
	go func() {
		defer close(read)
		for lines := bufio.NewScanner(stdout); lines.Scan(); {
			mu.Lock()
			printed = append(printed, lines.Text())
			fresh++
			mu.Unlock()
		}
	}()
	grows := func() error {
		mu.Lock()
		defer mu.Unlock()
		if fresh < 20 {
			return errors.New("the victim does not commit")
		}
		return nil
	}
	must(t, eventually(t, grows))
	l := startLoad(6, s)
	held := 0
	for range 6 {
		gap := l.outage(t, func() error {
			if err := victim.Process.Signal(syscall.SIGSTOP); err != nil {
				return err
			}
			wait(t, 2200*time.Millisecond)
			// The victim stays frozen until the others commit, so only the server can have freed its locks.
			before := l.acknowledged()
			err := eventually(t, func() error {
				if l.acknowledged() < before+20 {
					return errors.New("nothing is committed while another process is frozen")
				}
				return nil
			})
			return errors.Join(err, victim.Process.Signal(syscall.SIGCONT))
		})
		if gap > 500*time.Millisecond {
			held++
		}
		testenv.CheckSpeed(t, "the longest pause between commits", gap, 2500*time.Millisecond)
		mu.Lock()
		fresh = 0
		mu.Unlock()
		must(t, eventually(t, grows))
	}
	t.Logf("the frozen process held the others up %d times of 6", held)
	must(t, victim.Process.Kill())
	<-read
	_ = victim.Wait() // killed
	l.end()
	l.check(t)
	for _, id := range printed {
		if !hcp.IsID(hcp.KindVM, id) {
			continue // cut by the kill
		}
		if _, err := s.LoadVM(t.Context(), hcp.VMID(id)); err != nil {
			t.Errorf("the victim's %s was acknowledged and reads %v", id, err)
		}
	}
}

func wait(t *testing.T, d time.Duration) {
	t.Helper()
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-t.Context().Done():
	}
}
