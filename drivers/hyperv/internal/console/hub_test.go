package console

import (
	"bytes"
	"compress/flate"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/internal/rfbserver/rfbtest"
)

const callTime = 50 * time.Millisecond

// fakeVM stands for all VMs of one host. Its screen never changes.
type fakeVM struct {
	mu                      sync.Mutex
	calls, peak, captures   int
	sent                    []string
	sendErrors              []error
	captureErr, relocateErr error
	returnValue             uint32
}

func (f *fakeVM) with(do func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do()
}

func (f *fakeVM) call(do func()) {
	f.with(func() { f.calls++; f.peak = max(f.peak, f.calls) })
	time.Sleep(callTime)
	f.with(func() { f.calls--; do() })
}

func (f *fakeVM) Host() string { return "hv1" }

func (f *fakeVM) Relocate(context.Context) (_ VM, err error) {
	f.call(func() { err = f.relocateErr })
	return f, err
}

func (f *fakeVM) Capture(context.Context, Known) (c Capture, err error) {
	f.call(func() { f.captures++; c.ReturnValue, err = f.returnValue, f.captureErr })
	return c, err
}

func (f *fakeVM) Send(_ context.Context, steps []Step) (err error) {
	f.call(func() {
		f.sent = append(f.sent, format(steps))
		if len(f.sendErrors) > 0 {
			err, f.sendErrors = f.sendErrors[0], f.sendErrors[1:]
		}
	})
	return err
}

func withHub(t *testing.T, test func(t *testing.T, h *Hub, f *fakeVM)) {
	synctest.Test(t, func(t *testing.T) {
		h := NewHub(slog.New(slog.DiscardHandler))
		defer time.Sleep(time.Second) // A capture may still be running.
		defer h.Close()
		test(t, h, &fakeVM{})
	})
}

// connect returns a client, and a channel that is closed when the session has ended.
func connect(t *testing.T, h *Hub, key string, f *fakeVM) (*rfbtest.Client, <-chan struct{}) {
	conn, err := h.Open(t.Context(), key, f)
	if err != nil {
		t.Fatal(err)
	}
	c, ended := rfbtest.Connect(t, conn), make(chan struct{})
	go func() {
		_, _ = io.Copy(io.Discard, conn)
		close(ended)
	}()
	return c, ended
}

func endsWithin(d time.Duration, ended <-chan struct{}) bool {
	select {
	case <-ended:
		return true
	case <-time.After(d):
		return false
	}
}

func (f *fakeVM) capturesWithin(d time.Duration) (n int) {
	f.with(func() { f.captures = 0 })
	time.Sleep(d)
	f.with(func() { n = f.captures })
	return n
}

func TestViewersSharePollingThatSlowsDownUntilInput(t *testing.T) {
	withHub(t, func(t *testing.T, h *Hub, f *fakeVM) {
		var c *rfbtest.Client
		for range 10 {
			c, _ = connect(t, h, "vm", f)
		}
		time.Sleep(time.Minute)
		if n := f.capturesWithin(time.Minute); n < 28 || n > 30 {
			t.Errorf("an idle screen was captured %d times in a minute", n)
		}
		c.Key('a', true)
		if n := f.capturesWithin(time.Second); n < 3 {
			t.Errorf("the screen was captured %d times in the second after a key", n)
		}
	})
}

func TestPollingStopsWithTheLastSession(t *testing.T) {
	withHub(t, func(t *testing.T, h *Hub, f *fakeVM) {
		conn, err := h.Open(t.Context(), "vm", f)
		if err != nil {
			t.Fatal(err)
		}
		rfbtest.Connect(t, conn).Key(ctrlSym, true)
		time.Sleep(time.Second)
		_ = conn.Close()
		time.Sleep(time.Second)
		if n := f.capturesWithin(time.Minute); n != 0 || !slices.Equal(f.sent, []string{"[1d]", "[9d]"}) {
			t.Errorf("after the session, there were %d captures, and the input was %v", n, f.sent)
		}
	})
}

func TestManySessionsMakeTwoCallsAtATime(t *testing.T) {
	withHub(t, func(t *testing.T, h *Hub, f *fakeVM) {
		var clients []*rfbtest.Client
		for i := range 30 {
			c, _ := connect(t, h, fmt.Sprint("vm", i/2), f)
			clients = append(clients, c)
		}
		for _, c := range clients {
			c.Key('a', true)
		}
		time.Sleep(time.Minute)
		f.with(func() {
			if f.peak != 2 || len(f.sent) != len(clients) {
				t.Errorf("there were %d calls at a time, and %d keys arrived", f.peak, len(f.sent))
			}
		})
	})
}

func TestPastedTextArrivesInOrderedBatches(t *testing.T) {
	withHub(t, func(t *testing.T, h *Hub, f *fakeVM) {
		c, _ := connect(t, h, "vm", f)
		for _, letter := range strings.Repeat("asd", 100) {
			c.Key(uint32(letter), true)
			c.Key(uint32(letter), false)
		}
		time.Sleep(time.Minute)
		f.with(func() {
			got := strings.NewReplacer("[", "", "]", "").Replace(strings.Join(f.sent, " ")) + " "
			if got != strings.Repeat("1e 9e 1f 9f 20 a0 ", 100) || len(f.sent) < 25 || len(f.sent) > 26 {
				t.Errorf("the batches are %v", f.sent)
			}
		})
	})
}

func TestFailedInput(t *testing.T) {
	for name, tc := range map[string]struct {
		err  error
		want []string
		ends bool
	}{
		"input that was not sent is repeated": {ErrNotSent, []string{"[1d]", "[1d]", "[1e 9e]"}, false},
		"declined input is dropped":           {ErrDeclined, []string{"[1d]"}, false},
		"a cut call ends the session":         {errors.New("cut"), []string{"[1d]", "[9d]"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			withHub(t, func(t *testing.T, h *Hub, f *fakeVM) {
				f.sendErrors = []error{tc.err}
				c, ended := connect(t, h, "vm", f)
				c.Key(ctrlSym, true)
				synctest.Wait()
				c.Key('a', true)
				time.Sleep(time.Minute)
				hasEnded := endsWithin(time.Second, ended)
				f.with(func() {
					if !slices.Equal(f.sent, tc.want) || hasEnded != tc.ends {
						t.Errorf("the input was %v, and the session ended: %v", f.sent, hasEnded)
					}
				})
			})
		})
	}
}

func TestFailedCaptures(t *testing.T) {
	withHub(t, func(t *testing.T, h *Hub, f *fakeVM) {
		fail := func(capture, relocate error) { f.with(func() { f.captureErr, f.relocateErr = capture, relocate }) }
		unreachable := errors.New("unreachable")
		_, ended := connect(t, h, "vm", f)
		fail(unreachable, hcp.NotFound("VM"))
		time.Sleep(10 * time.Second)
		if fail(nil, nil); endsWithin(time.Minute, ended) {
			t.Fatal("a short outage ended the session")
		}
		if fail(unreachable, unreachable); !endsWithin(time.Minute, ended) {
			t.Fatal("the session outlived its host")
		}
		if _, err := h.Open(t.Context(), "vm", f); !errors.Is(err, unreachable) {
			t.Errorf("opening a console on an unreachable host returned %v", err)
		}
		fail(nil, nil)
		_, ended = connect(t, h, "vm", f)
		if fail(unreachable, hcp.Errorf(hcp.CodeConflict, "not_running", "off")); !endsWithin(time.Second, ended) {
			t.Error("the session outlived its VM")
		}
	})
}

func TestMissingPictureIsLoggedOnce(t *testing.T) {
	withHub(t, func(t *testing.T, h *Hub, f *fakeVM) {
		var log bytes.Buffer
		h.log, f.returnValue = slog.New(slog.NewTextHandler(&log, nil)), 32768
		connect(t, h, "web", f)
		if n := f.capturesWithin(time.Minute); n < 2 || strings.Count(log.String(), "vm=web host=hv1 return_value=32768") != 1 {
			t.Errorf("after %d captures, the log is %q", n, &log)
		}
	})
}

func TestInvalidCaptureLeavesThePicture(t *testing.T) {
	var pixels bytes.Buffer
	w, _ := flate.NewWriter(&pixels, flate.BestSpeed)
	_, _ = w.Write(make([]byte, 2*4*BandRows))
	_ = w.Close()
	for name, c := range map[string]Capture{
		"no size":        {Bands: []int{0}},
		"too large":      {Width: 60000, Height: 60000, Bands: []int{0}},
		"unknown band":   {Width: 4, Height: BandRows, Bands: []int{1}},
		"too few pixels": {Width: 4, Height: 2 * BandRows, Bands: []int{0, 1}},
	} {
		var p picture
		if c.Pixels = pixels.Bytes(); p.apply(c) == nil || p.frame != nil {
			t.Errorf("%s: the capture was applied", name)
		}
	}
}
