package vsphere_test

import (
	"context"
	"encoding/json"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/drivers/vsphere/vspheretest"
)

// Each pass of a reconciler opened a session and none was closed, until the vCenter
// answered 503 to everybody, twice with a crash.
func TestV05_OneSessionForAllAndNoneAfterwards(t *testing.T) {
	l := newLab(t, vspheretest.Options{Machines: 5}, nil)
	ids := l.oob(simapi.OOBRequest{Verb: "create", N: 1})
	d := open(t, l.peer, func(c *drivers.Config) { c.CallTimeout = 5 * time.Minute })
	var wg sync.WaitGroup
	for range 200 {
		wg.Go(func() {
			if _, err := d.Get(t.Context(), hcp.ProviderRef{ID: ids[0]}); err != nil {
				t.Errorf("get: %v", err)
			}
		})
	}
	wg.Wait()
	s, err := l.ctl.Sessions(t.Context())
	ok(t, err)
	if s.Sessions != 1 || s.Logins != 1 {
		t.Errorf("200 calls at once opened %d sessions with %d logins, want one", s.Sessions, s.Logins)
	}
	ok(t, l.ctl.Fail(t.Context(), simapi.OpGet, "500", 100))
	for range 100 {
		_, _ = d.Get(t.Context(), hcp.ProviderRef{ID: ids[0]})
	}
	ok(t, d.Close())
	if s, err = l.ctl.Sessions(t.Context()); err != nil || s.Sessions != 0 || s.Logins != 1 {
		t.Errorf("after 100 errors and a close there are %d sessions and were %d logins: %v", s.Sessions, s.Logins, err)
	}
}

// A vCenter without room for sessions was asked for one again and again.
func TestV05_AFullServerIsNotStormed(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	ok(t, l.ctl.Fail(t.Context(), simapi.OpLogin, "503", simapi.Forever))
	for range 100 {
		_, err := l.Get(t.Context(), hcp.ProviderRef{ID: hcp.VMID("vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071").UUID()})
		l.refuse(err, hcp.CodeProviderUnavailable, "unreachable")
	}
	c, err := l.ctl.Count(t.Context(), simapi.OpLogin)
	ok(t, err)
	if c.Calls > 10 {
		t.Errorf("100 calls tried %d logins at a server that is full", c.Calls)
	}
	ok(t, l.ctl.Clear(t.Context()))
	l.until(func() bool { _, err := l.Probe(t.Context()); return err == nil })
}

// A password was changed; the old one was tried until the account was locked.
func TestV06_ARefusedPasswordIsNotTriedAgain(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	ok(t, l.ctl.Password(t.Context(), "another"))
	for range 20 {
		_, err := l.Probe(t.Context())
		l.refuse(err, hcp.CodeProviderUnavailable, "auth_failed")
	}
	s, err := l.ctl.Sessions(t.Context())
	ok(t, err)
	if s.Logins > 2 {
		t.Errorf("a refused password was sent %d times", s.Logins)
	}
	fresh := l.open(func(c *drivers.Config) {
		c.Credentials, err = json.Marshal(map[string]string{"username": l.peer.User, "password": "another", "thumbprint": l.peer.Thumbprint})
	})
	_, err = fresh.Probe(t.Context())
	ok(t, err)
}

// After half an hour of silence the session was over. Reads of properties still "worked",
// with nothing in them, and nobody logged in again.
func TestV07_AnEndedSessionIsRenewedOnceAndTheWorkDoneOnce(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	spec, ref := l.made()
	for what, do := range map[string]func() error{
		"read": func() error { _, err := l.Get(t.Context(), ref); return err },
		"inventory": func() error {
			_, err := l.Inventory(t.Context(), func(drivers.Observation) error { return nil })
			return err
		},
		"write": func() error {
			task, err := l.Start(t.Context(), tok(spec.VM), ref)
			return l.over(l.Driver, task, err)
		},
	} {
		ok(t, l.ctl.ResetCounts(t.Context()))
		ok(t, l.ctl.ExpireSessions(t.Context()))
		if err := do(); err != nil {
			t.Errorf("%s in a session that has ended: %v", what, err)
		}
		if s, err := l.ctl.Sessions(t.Context()); err != nil || s.Logins != 1 {
			t.Errorf("%s in a session that has ended took %d logins, want one (%v)", what, s.Logins, err)
		}
		if what == "write" && l.effects(simapi.OpPowerOn) != 1 {
			t.Errorf("the machine was started %d times", l.effects(simapi.OpPowerOn))
		}
	}
	if o, err := l.Get(t.Context(), ref); err != nil || !o.Marked(spec.VM) {
		t.Errorf("%+v: %v", o, err)
	}
}

// Whoever waited for news in a session that was ended waited for ever.
func TestV07_AWatchEndsWithItsSession(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	spec, ref := l.made()
	_, err := l.Inventory(t.Context(), func(drivers.Observation) error { return nil })
	ok(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	heard := make(chan hcp.VMID, 1000)
	ended := make(chan error, 1)
	go func() { ended <- l.Watch(ctx, func(id hcp.VMID) { heard <- id }) }()
	if id := <-heard; id != "" {
		t.Errorf("the first hint is %q, want one to look at everything", id)
	}
	l.start(spec, ref)
	for id := range heard {
		if id == spec.VM {
			break
		}
	}
	ok(t, l.ctl.ExpireSessions(t.Context()))
	if err := <-ended; !hcp.IsCode(err, hcp.CodeProviderUnavailable) {
		t.Errorf("the watch ended with %v", err)
	}
	if _, err := l.Get(t.Context(), ref); err != nil {
		t.Errorf("after the watch: %v", err)
	}
}

// A server that shows another certificate got the password.
func TestACertificateThatNobodyVouchesForEndsTheCall(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	for _, pin := range []string{strings.Repeat("00", 32), ""} {
		d := l.open(func(c *drivers.Config) {
			c.Credentials = []byte(`{"username":"a@b","password":"c","thumbprint":"` + pin + `"}`)
		})
		_, err := d.Probe(t.Context())
		l.refuse(err, hcp.CodeProviderUnavailable, "auth_failed")
	}
	if s, err := l.ctl.Sessions(t.Context()); err != nil || s.Logins != 0 {
		t.Errorf("%d logins were sent (%v)", s.Logins, err)
	}
}
