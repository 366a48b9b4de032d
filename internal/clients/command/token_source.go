package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

const (
	// A token source that is empty or missing may be in the middle of a rewrite, so it is read again for two seconds.
	tokenReadAttempts = 20
	tokenReadPause    = 100 * time.Millisecond
	// maxTokenRenewals bounds the retries of one request when the source keeps changing.
	maxTokenRenewals = 3

	reasonTokenExpired = "token_expired"
	reasonTokenRevoked = "token_revoked"
)

// tokenSource is a token that another process may replace while hcpctl runs. It is safe for concurrent use.
type tokenSource struct {
	// read returns the token that is stored now, or "" if there is none.
	read  func() secret
	pause func(context.Context, time.Duration)
	// refresher is nil unless the token comes from a context.
	refresher *refresher

	mu       sync.Mutex
	token    secret
	rejected secret // the token of the latest 401
}

// newTokenSource returns nil unless path is a regular file, because a pipe can be read only once.
func (a *app) newTokenSource(token secret, path string, read func() secret) *tokenSource {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	return &tokenSource{read: read, pause: a.pause, token: token}
}

// contextTokenSource follows the token of a context for as long as the context names the same server.
func (a *app) contextTokenSource(token secret, x contextConfig) *tokenSource {
	path, _ := a.configPath() // The context was read from this path.
	stored := func() contextConfig {
		if c, _, err := readConfig(path); err == nil {
			if now := c.find(x.Name); now != nil && sameServer(now.Server, x.Server) {
				return *now
			}
		}
		return contextConfig{}
	}
	s := a.newTokenSource(token, path, func() secret {
		now := stored()
		if now.Token != "" {
			return a.latestToken(now)
		}
		return rereadTokenFile(a.expandHome(now.TokenFile))
	})
	if s != nil {
		s.refresher = &refresher{a: a, context: stored, caFile: a.pick(a.global.caFile, a.env[envCAFile], x.CAFile)}
	}
	return s
}

func readTokenFile(path string) (secret, error) {
	text, err := readText(path)
	return secret(strings.TrimSpace(string(text))), err
}

func rereadTokenFile(path string) secret {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return ""
	}
	token, _ := readTokenFile(path) // The token is empty after an error.
	return token
}

func (s *tokenSource) current() secret {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.token
}

// renew reads the source again after the server rejected a token, and reports whether there is another to try.
func (s *tokenSource) renew(ctx context.Context, rejected secret) bool {
	s.mu.Lock()
	s.rejected = rejected
	s.mu.Unlock()
	for attempt := 0; attempt < tokenReadAttempts && ctx.Err() == nil; attempt++ {
		if token := s.read(); token != "" && !strings.ContainsFunc(token.reveal(), isControl) {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.token = token
			return token != rejected
		}
		s.pause(ctx, tokenReadPause)
	}
	return false
}

// awaitRenewal blocks until the source holds another token than the rejected one. It sends no request,
// because the server records each rejected token in its audit log.
func (s *tokenSource) awaitRenewal(ctx context.Context) {
	s.mu.Lock()
	rejected := s.rejected
	s.mu.Unlock()
	for ctx.Err() == nil {
		s.pause(ctx, time.Second)
		if token := s.read(); token != "" && token != rejected {
			return
		}
	}
}

// login is refresher.login for any source, including nil. Later requests use the token that it returns.
func (s *tokenSource) login(ctx context.Context, token secret, expired bool) (savedLogin, error) {
	if s == nil || s.refresher == nil {
		return savedLogin{IDToken: token.reveal()}, nil
	}
	l, err := s.refresher.login(ctx, token, expired)
	if l.IDToken != token.reveal() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.token = secret(l.IDToken)
	}
	return l, err
}

func (s *tokenSource) wasRejected(token secret) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.rejected == token
}

// replace looks for another token after a 401, and reports whether there is one. It refreshes only a token that has
// expired.
func (s *tokenSource) replace(ctx context.Context, rejected secret, reason string) (bool, error) {
	switch {
	case s.renew(ctx, rejected):
		return true, nil
	case reason == reasonTokenExpired:
		l, err := s.login(ctx, rejected, true)
		return l.IDToken != rejected.reveal(), err
	case reason == reasonTokenRevoked && s.refresher != nil:
		s.refresher.end(ctx, rejected)
	}
	return false, nil
}

// reasonOf returns the reason in a problem document, and leaves the response readable.
func reasonOf(resp *http.Response) string {
	body, _ := io.ReadAll(io.LimitReader(resp.Body, 1<<20))
	_ = resp.Body.Close()
	resp.Body = io.NopCloser(bytes.NewReader(body))
	var p v1.Problem
	_ = json.Unmarshal(body, &p) // A gateway's response has no reason.
	return p.Reason
}

// transport sends each request with the current token, and repeats it after a 401 if the token has been replaced.
// The repeated request has the same headers and body, and so the same idempotency key.
func (s *tokenSource) transport(next http.RoundTripper) http.RoundTripper {
	return roundTrip(func(r *http.Request) (*http.Response, error) {
		if r.Header.Get("Authorization") == "" { // The request needs no token, or was redirected to another host.
			return next.RoundTrip(r)
		}
		body := r.Body
		for renewals := 0; ; renewals++ {
			// If the refresh fails, the old token is used for as long as the server accepts it.
			l, err := s.login(r.Context(), s.current(), false)
			token, attempt := secret(l.IDToken), r.Clone(r.Context())
			if err != nil && s.wasRejected(token) {
				if body != nil {
					_ = body.Close()
				}
				return nil, err
			}
			attempt.Body = body
			attempt.Header.Set("Authorization", "Bearer "+token.reveal())
			if l.LoginTime > 0 {
				attempt.Header.Set(v1.LoginTimeHeader, strconv.FormatInt(l.LoginTime, 10))
			}
			resp, err := next.RoundTrip(attempt)
			if err != nil || resp.StatusCode != http.StatusUnauthorized || renewals == maxTokenRenewals {
				return resp, err
			}
			switch replaced, err := s.replace(r.Context(), token, reasonOf(resp)); {
			case err != nil:
				return nil, err
			case !replaced:
				return resp, nil
			case body != nil && r.GetBody == nil: // An upload cannot be replayed, but its caller resumes it.
				return nil, hcp.Errorf(hcp.CodeUnavailable, reasonTokenExpired, "the token was replaced during the upload")
			case body != nil:
				if body, err = r.GetBody(); err != nil {
					return nil, err
				}
			}
		}
	})
}
