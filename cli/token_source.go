package cli

import (
	"context"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"
)

const (
	// A token source that is empty or missing may be in the middle of a rewrite, so it is read again for two seconds.
	tokenReadAttempts = 20
	tokenReadPause    = 100 * time.Millisecond
	// maxTokenRenewals bounds the retries of one request when the source keeps changing.
	maxTokenRenewals = 3
)

// tokenSource is a token that another process may replace while hcpctl runs. It is safe for concurrent use.
type tokenSource struct {
	// read returns the token that is stored now, or "" if there is none.
	read  func() secret
	pause func(context.Context, time.Duration)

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
	return a.newTokenSource(token, path, func() secret {
		c, _, err := readConfig(path)
		if err != nil {
			return ""
		}
		switch now := c.find(x.Name); {
		case now == nil || !sameServer(now.Server, x.Server):
			return ""
		case now.Token != "":
			return now.Token
		default:
			return rereadTokenFile(a.expandHome(now.TokenFile))
		}
	})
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

// transport sends each request with the current token, and repeats it after a 401 if the token has been replaced.
// The repeated request has the same headers and body, and so the same idempotency key.
func (s *tokenSource) transport(next http.RoundTripper) http.RoundTripper {
	return roundTrip(func(r *http.Request) (*http.Response, error) {
		if r.Header.Get("Authorization") == "" { // The request needs no token, or was redirected to another host.
			return next.RoundTrip(r)
		}
		body := r.Body
		for renewals := 0; ; renewals++ {
			token, attempt := s.current(), r.Clone(r.Context())
			attempt.Body = body
			attempt.Header.Set("Authorization", "Bearer "+token.reveal())
			resp, err := next.RoundTrip(attempt)
			if err != nil || resp.StatusCode != http.StatusUnauthorized || renewals == maxTokenRenewals || !s.renew(r.Context(), token) {
				return resp, err
			}
			if body != nil && r.GetBody == nil { // An upload cannot be replayed.
				return resp, nil
			}
			_ = resp.Body.Close()
			if body != nil {
				if body, err = r.GetBody(); err != nil {
					return nil, err
				}
			}
		}
	})
}
