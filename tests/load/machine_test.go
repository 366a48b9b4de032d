package load

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence/flushrate"
	"github.com/lotuscloud/hcp/persistence/sqlite"
	"github.com/lotuscloud/hcp/persistence/storetest"
)

// machine is what this machine can do at best, so that rates mean something elsewhere.
type machine struct {
	single, grouped float64         // flushes a second of one writer; flushed records of 64
	requests        float64         // a second over loopback, 64 clients, of a server that does nothing
	creates         map[int]float64 // whole accepts of creates that the bare store commits, by writers
}

func (m machine) String() string {
	return fmt.Sprintf("machine: %.0f flushes/s single, %.0f/s grouped by 64 writers; %.0f loopback requests/s\n"+
		"bare store: %.0f accepts of creates/s by 1 writer, %.0f by 16, %.0f by 64",
		m.single, m.grouped, m.requests, m.creates[1], m.creates[16], m.creates[64])
}

// cells is the machine as the columns of the page's baseline table.
func (m machine) cells() string {
	return fmt.Sprintf("%s | %.0f, %.0f | %.0f | %.0f, %.0f, %.0f", system(), m.single, m.grouped, m.requests,
		m.creates[1], m.creates[16], m.creates[64])
}

// measureMachine takes about ten seconds.
func measureMachine(t *testing.T) machine {
	t.Helper()
	m := machine{creates: map[int]float64{}}
	var err error
	if m.single, err = flushrate.Single(t.TempDir(), time.Second); err != nil {
		t.Fatal(err)
	}
	if m.grouped, err = flushrate.Grouped(t.TempDir(), 64, time.Second); err != nil {
		t.Fatal(err)
	}
	m.requests = loopback(t, 64, time.Second)
	for _, writers := range []int{1, 16, 64} {
		m.creates[writers] = bareCreates(t, writers, 2*time.Second)
	}
	fmt.Printf("%s\n%s\n", system(), m)
	return m
}

// rateOf is how often so many workers do it in a second.
func rateOf(t *testing.T, workers int, d time.Duration, do func(worker int) error) float64 {
	t.Helper()
	began := now()
	var total atomic.Int64
	var wg sync.WaitGroup
	for i := range workers {
		wg.Go(func() {
			for now().Sub(began) < d {
				if err := do(i); err != nil {
					t.Error(err)
					return
				}
				total.Add(1)
			}
		})
	}
	wg.Wait()
	return float64(total.Load()) / now().Sub(began).Seconds()
}

func loopback(t *testing.T, clients int, d time.Duration) float64 {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, `{}`) }))
	defer server.Close()
	each := make([]*http.Client, clients)
	for i := range each {
		each[i] = &http.Client{Transport: &http.Transport{}}
		defer each[i].CloseIdleConnections()
	}
	return rateOf(t, clients, d, func(i int) error {
		res, err := each[i].Get(server.URL)
		if err != nil {
			return err
		}
		defer res.Body.Close()
		_, err = io.Copy(io.Discard, res.Body)
		return err
	})
}

func bareCreates(t *testing.T, writers int, d time.Duration) float64 {
	t.Helper()
	store, err := sqlite.Open(context.Background(), sqlite.Config{Path: filepath.Join(t.TempDir(), "bare.db"), Now: now})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	if err := store.Commit(t.Context(), storetest.LoadRoom()); err != nil {
		t.Fatal(err)
	}
	ids := ident.Random()
	return rateOf(t, writers, d, func(int) error { return store.Commit(t.Context(), storetest.CreateCommit(ids)) })
}
