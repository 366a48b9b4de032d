package drivertest

import (
	"bytes"
	"context"
	"io"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// greetings are the first bytes that the far end of a protocol sends by itself.
var greetings = map[hcp.ConsoleType][]byte{hcp.ConsoleVNC: []byte("RFB 003.")}

func (s *suite) console() {
	c := can[drivers.ConsoleOpener](s, hcp.CapConsole)
	v := s.running()
	// Two viewers of one machine: neither may end the other.
	var open []drivers.Console
	for range 2 {
		con, err := c.OpenConsole(s.Context(), v.id, v.ref, hcp.ConsoleVNC)
		s.must(err, "open a console")
		defer con.Close()
		if con.Type != hcp.ConsoleVNC {
			s.Errorf("the console is of type %q", con.Type)
		}
		open = append(open, con)
	}
	for _, con := range open {
		if got, err := s.hear(con, len(greetings[con.Type])); err != nil || !bytes.Equal(got, greetings[con.Type]) {
			s.Errorf("the console begins with %q (%v), want %q", got, err, greetings[con.Type])
		}
	}
	s.must(open[0].Close(), "close a console")
	if _, err := s.hear(open[0], 1); err == nil {
		s.Error("a closed console still speaks")
	}
}

func (s *suite) consoleEnds() {
	c := can[drivers.ConsoleOpener](s, hcp.CapConsole)
	v := s.running()
	ctx, cancel := context.WithCancel(s.Context())
	defer cancel()
	con, err := c.OpenConsole(ctx, v.id, v.ref, hcp.ConsoleVNC)
	s.must(err, "open a console")
	defer con.Close()
	cancel()
	if _, err := s.hear(con, 1<<20); err == nil {
		s.Error("the console goes on although its context ended")
	}
}

func (s *suite) consoleRefused() {
	c := can[drivers.ConsoleOpener](s, hcp.CapConsole)
	open := func(vm hcp.VMID, ref hcp.ProviderRef, typ hcp.ConsoleType) error {
		con, err := c.OpenConsole(s.Context(), vm, ref, typ)
		if err == nil {
			_ = con.Close()
		}
		return err
	}
	v := s.running()
	s.refuse(open(s.think().id, v.ref, hcp.ConsoleVNC), hcp.CodeConflict, "foreign_object", "a console onto the machine of another VM")
	if !s.capability(hcp.CapSerialConsole).Supported {
		s.refuse(open(v.id, v.ref, hcp.ConsoleSerial), hcp.CodeFeatureNotSupported, "console_type", "a console of a type that the cluster lacks")
	}
	s.refuse(open(v.id, v.ref, "telegraph"), hcp.CodeFeatureNotSupported, "console_type", "a console of a type that nobody knows")
	s.stop(v)
	s.refuse(open(v.id, v.ref, hcp.ConsoleVNC), hcp.CodeConflict, "not_running", "a console of a machine that is off")
}

// hear reads n bytes, and gives up when the far end stays silent for too long: the
// stream may be there before what is behind it.
func (s *suite) hear(r io.Reader, n int) ([]byte, error) {
	s.Helper()
	type heard struct {
		b   []byte
		err error
	}
	got := make(chan heard, 1)
	go func() {
		b := make([]byte, n)
		n, err := io.ReadFull(r, b)
		got <- heard{b[:n], err}
	}()
	late := time.NewTimer(s.Wait + s.Boot)
	defer late.Stop()
	select {
	case h := <-got:
		return h.b, h.err
	case <-late.C:
		s.Fatal("the console stays silent and does not end")
		return nil, nil
	}
}
