package proxmox

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"
)

const (
	ticketLife  = 2 * time.Hour // the server's; nothing can lengthen it
	renewAfter  = time.Hour
	loginsIn    = 10 * time.Minute
	loginsAtMax = 2

	// refusedFor spares a server that said no: each refusal costs it three seconds.
	refusedFor = 10 * time.Second
)

// stamp is what one request shows.
type stamp struct {
	token        string // value of the Authorization header
	ticket, csrf string
}

func (s stamp) put(header http.Header, mutates bool) {
	switch {
	case s.token != "":
		header.Set("Authorization", s.token)
	case s.ticket != "":
		header.Set("Cookie", "PVEAuthCookie="+url.QueryEscape(s.ticket))
		if mutates {
			header.Set("CSRFPreventionToken", s.csrf)
		}
	}
}

// passport holds the token, or the ticket and how it is renewed. A password that
// was refused is never sent again: the driver is opened anew with other credentials.
type passport struct {
	creds credentials
	api   *client
	now   func() time.Time

	turn chan struct{} // held by the one that logs in

	mu     sync.Mutex
	have   stamp
	since  time.Time
	logins []time.Time
	no     error     // the server's last refusal
	until  time.Time // no is the answer until then; zero: for good
}

func newPassport(creds credentials, api *client, now func() time.Time) *passport {
	p := &passport{creds: creds, api: api, now: now, turn: make(chan struct{}, 1)}
	if creds.TokenID != "" {
		p.have.token = "PVEAPIToken=" + creds.TokenID + "=" + creds.TokenSecret
	}
	return p
}

func (p *passport) secrets() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return []string{p.creds.TokenSecret, p.creds.Password, p.have.ticket, p.have.csrf}
}

// known is the stamp at hand, or the refusal that still stands.
func (p *passport) known() (s stamp, isGood bool, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.no != nil && (p.until.IsZero() || p.now().Before(p.until)) {
		return stamp{}, false, p.no
	}
	isGood = p.have.token != "" || p.have.ticket != "" && p.now().Sub(p.since) < renewAfter
	return p.have, isGood, nil
}

// stamp gives a request what it shows; the first one logs in, the others wait for it.
func (p *passport) stamp(ctx context.Context) (stamp, error) {
	s, isGood, err := p.known()
	if err != nil || isGood {
		return s, err
	}
	select {
	case p.turn <- struct{}{}:
		defer func() { <-p.turn }()
	case <-ctx.Done():
		return stamp{}, &linkError{what: "login", err: ctx.Err()}
	}
	if s, isGood, err = p.known(); err != nil || isGood {
		return s, err
	}
	return p.login(ctx, s)
}

// login gets a ticket. The turn is held. While the old one is good, a node that does
// not answer is no reason to go without.
func (p *passport) login(ctx context.Context, old stamp) (stamp, error) {
	now := p.now()
	var got struct {
		Ticket string `json:"ticket"`
		CSRF   string `json:"CSRFPreventionToken"`
	}
	err := p.mayLogin(now)
	isCounted, isRefused := err == nil, false
	if isCounted {
		err = p.api.call(ctx, exchange{method: http.MethodPost, path: "/access/ticket", isLogin: true, out: &got,
			params: url.Values{"username": {p.creds.Username}, "password": {p.creds.Password}}})
		e, ok := errors.AsType[*apiError](err)
		isRefused = ok && e.status == http.StatusUnauthorized
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if isCounted && err != nil && !isRefused {
		p.logins = p.logins[:len(p.logins)-1] // An outage must not delay the first login after it.
	}
	switch {
	case err == nil:
		p.have, p.since = stamp{ticket: got.Ticket, csrf: got.CSRF}, now
		return p.have, nil
	case isRefused:
		p.no = err
	case old.ticket != "" && now.Sub(p.since) < ticketLife:
		return old, nil
	}
	return stamp{}, err
}

// mayLogin counts the logins: an account that logs in again and again may get locked.
func (p *passport) mayLogin(now time.Time) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.logins = slices.DeleteFunc(p.logins, func(at time.Time) bool { return now.Sub(at) >= loginsIn })
	if len(p.logins) >= loginsAtMax {
		return &apiError{what: "login", status: http.StatusUnauthorized, message: "already logged in twice within ten minutes; delaying the next login"}
	}
	p.logins = append(p.logins, now)
	return nil
}

// refused takes note of a 401 and reports whether another ticket may help.
func (p *passport) refused(with stamp, why *apiError) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if with.token != "" {
		p.no, p.until = why, p.now().Add(refusedFor)
		return false
	}
	if p.have == with {
		p.have = stamp{} // the first of several that were refused; the others find a new ticket
	}
	return true
}
