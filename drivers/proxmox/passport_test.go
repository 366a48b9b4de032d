package proxmox_test

import (
	"context"
	"encoding/json"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/proxmox/proxmoxtest"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/internal/clock"
)

func withPassword(t testing.TB, peer *proxmoxtest.Server, password string) func(*drivers.Config) {
	return func(c *drivers.Config) {
		raw, err := json.Marshal(map[string]string{"username": peer.User, "password": password, "ca": peer.CA})
		ok(t, err)
		c.Credentials = raw
	}
}

func (l *lab) logins() int64 {
	l.Helper()
	s, err := l.ctl.Sessions(l.Context())
	ok(l, err)
	return int64(s.Logins)
}

// B11: a long run ended in 401, as its ticket was older than two hours.
func TestReportB11_ATicketIsRenewedOnceForAll(t *testing.T) {
	peer := proxmoxtest.Start(t, proxmoxtest.Options{})
	l := &lab{TB: t, peer: peer, ctl: controls(t, peer)}
	var mu sync.Mutex
	ahead := time.Duration(0)
	l.Driver = l.open(func(c *drivers.Config) {
		withPassword(t, peer, peer.Password)(c)
		c.Now = func() time.Time { mu.Lock(); defer mu.Unlock(); return clock.Real().Now().Add(ahead) }
	})
	spec := l.spec()
	together := func() {
		t.Helper()
		var wg sync.WaitGroup
		for range 8 {
			wg.Go(func() {
				if _, err := l.Find(t.Context(), spec.VM); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
	}
	together()
	if n := l.logins(); n != 1 {
		t.Errorf("the first calls logged in %d times", n)
	}
	for i, forget := range []func(){
		func() { // the driver sees its ticket grow old
			mu.Lock()
			ahead = 90 * time.Minute
			mu.Unlock()
		},
		func() { l.control("advance", map[string]any{"ms": (3 * time.Hour).Milliseconds()}) }, // only the server does
	} {
		forget()
		together()
		if n := l.logins(); n > int64(i+2) {
			t.Errorf("after ticket %d there were %d logins", i+1, n)
		}
	}
}

// A wrong password that is sent again and again locks the account.
func TestABadPasswordIsSentOnce(t *testing.T) {
	peer := proxmoxtest.Start(t, proxmoxtest.Options{})
	l := &lab{TB: t, peer: peer, ctl: controls(t, peer)}
	l.Driver = l.open(withPassword(t, peer, "not the password"))
	for range 5 {
		_, err := l.Probe(t.Context())
		l.refuse(err, hcp.CodeProviderUnavailable, "auth_failed")
		if strings.Contains(err.Error(), "not the password") {
			t.Errorf("the error tells the password: %v", err)
		}
	}
	if n, err := l.ctl.Count(t.Context(), simapi.OpLogin); err != nil || n.Calls != 1 {
		t.Errorf("the password was sent %d times (%v)", n.Calls, err)
	}
}

// Callers who left before their login was sent used up the two that an account has in ten
// minutes: the cluster seemed to refuse its password until they were over.
func TestALoginThatWasNeverSentDoesNotCount(t *testing.T) {
	peer := proxmoxtest.Start(t, proxmoxtest.Options{})
	l := &lab{TB: t, peer: peer, ctl: controls(t, peer)}
	l.Driver = l.open(withPassword(t, peer, peer.Password))
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for range 20 { // some of them do not even get the turn
		if _, err := l.Probe(ctx); err == nil {
			t.Fatal("a call that was given up succeeded")
		}
	}
	_, err := l.Probe(t.Context())
	ok(t, err)
}

// Two logins that an outage interrupted used up the limit, so that the cluster seemed to
// reject its password for ten minutes after it was back.
func TestAnInterruptedLoginDoesNotCount(t *testing.T) {
	peer := proxmoxtest.Start(t, proxmoxtest.Options{})
	l := &lab{TB: t, peer: peer, ctl: controls(t, peer)}
	l.Driver = l.open(withPassword(t, peer, peer.Password))
	ok(t, l.ctl.Drop(t.Context(), simapi.OpLogin, 2))
	ok(t, l.ctl.Fail(t.Context(), simapi.OpLogin, "503", 2))
	for range 4 {
		if _, err := l.Probe(t.Context()); err == nil || hcp.AsError(err).Reason == "auth_failed" {
			t.Fatalf("an interrupted login gave %v", err)
		}
	}
	_, err := l.Probe(t.Context())
	ok(t, err)
}

// Each refusal costs the server three seconds, and would hold up every other VM.
func TestARefusedTokenRestsForAWhile(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	ok(t, l.ctl.Password(t.Context(), "another"))
	before := l.logins()
	for range 5 {
		_, err := l.Probe(t.Context())
		l.refuse(err, hcp.CodeProviderUnavailable, "auth_failed")
		if _, secret, _ := strings.Cut(l.peer.Token, "="); strings.Contains(err.Error(), secret) {
			t.Errorf("the error tells the token: %v", err)
		}
	}
	if n := l.logins() - before; n != 1 {
		t.Errorf("the token was shown %d times", n)
	}
}

func TestOnlyATrustedServerSeesTheToken(t *testing.T) {
	peer := proxmoxtest.Start(t, proxmoxtest.Options{})
	l := &lab{TB: t, peer: peer, ctl: controls(t, peer)}
	id, secret, _ := strings.Cut(peer.Token, "=")
	for _, c := range []struct {
		name, field, value string
		options            map[string]string
		isTrusted          bool
	}{
		{name: "the cluster's authority", field: "ca", value: peer.CA, isTrusted: true},
		{name: "the certificate", field: "fingerprint", value: peer.Fingerprint, isTrusted: true},
		{name: "another certificate", field: "fingerprint", value: strings.Repeat("ab", 32)},
		{name: "the machine's authorities", field: "ca"},
		{name: "anybody, shouted", field: "ca", options: map[string]string{"INSECURE_ACCEPT_ANY_CERTIFICATE": "yes"}, isTrusted: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Setenv("HTTPS_PROXY", "http://127.0.0.1:1") // never asked
			d := l.open(func(cfg *drivers.Config) {
				raw, err := json.Marshal(map[string]string{"token_id": id, "token_secret": secret, c.field: c.value})
				ok(t, err)
				cfg.Credentials, cfg.Options = raw, c.options
			})
			_, err := d.Probe(t.Context())
			if c.isTrusted {
				ok(t, err)
				return
			}
			l.refuse(err, hcp.CodeProviderUnavailable, "auth_failed")
			if plain := strings.ToLower(strings.ReplaceAll(peer.Fingerprint, ":", "")); !strings.Contains(err.Error(), plain) {
				t.Errorf("an operator cannot see which certificate it is: %v", err)
			}
		})
	}
}

// One node that is away must not take the cluster away.
func TestAnotherNodeSpeaksForTheCluster(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	l.Driver = l.open(func(c *drivers.Config) { c.Endpoint = "https://127.0.0.1:1," + c.Endpoint })
	spec, ref := l.made()
	task, err := l.Delete(t.Context(), tok(spec.VM), ref)
	ok(t, l.over(l, task, err))
}

// A slip in the settings is told before anything is stored, all of it at once.
func TestOpenNamesEveryWrongField(t *testing.T) {
	good := `{"token_id":"hcp@pve!hcp","token_secret":"x"}`
	for _, c := range []struct {
		endpoint, credentials string
		options               map[string]string
		pointers              []string
	}{
		{"http://pve1:8006", good, nil, []string{"/endpoint"}},
		{"https://root:secret@pve1", good, nil, []string{"/endpoint"}},
		{"https://pve1", `{"token_id":"hcp"}`, nil, []string{"/credentials"}},
		{"https://pve1", `{"username":"root@pam"}`, nil, []string{"/credentials"}},
		{"https://pve1", `{"token_id":"hcp@pve!hcp","token_secret":"x","fingerprint":"ab:cd"}`, nil, []string{"/credentials"}},
		{"https://pve1", good, map[string]string{"vmid_first": "12", "clone": "never", "bridgee": "x"}, []string{"/options/bridgee", "/options/clone", "/options/vmid_first"}},
		{"https://pve1", good, map[string]string{"vmid_first": "500", "vmid_last": "400"}, []string{"/options/vmid_last"}},
		{"https://pve1", good, map[string]string{"nodes": "pve1.example.com"}, []string{"/options/nodes"}},
	} {
		_, err := openWith(c.endpoint, c.credentials, c.options)
		e := hcp.AsError(err)
		if err == nil || e.Code != hcp.CodeInvalidRequest || len(e.Fields) != len(c.pointers) {
			t.Errorf("%s %s %v gives %v", c.endpoint, c.credentials, c.options, err)
			continue
		}
		for i, want := range c.pointers {
			if e.Fields[i].Pointer != want {
				t.Errorf("field %d is %+v, want %s", i, e.Fields[i], want)
			}
		}
	}
}
