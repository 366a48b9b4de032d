package command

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
	"github.com/lotuscloud/hcp/internal/clients/config"
	"github.com/lotuscloud/hcp/internal/clients/display"
)

const (
	// A token source that is empty or missing may be in the middle of a rewrite, so it is read again for two seconds.
	tokenReadAttempts = 20
	tokenReadPause    = 100 * time.Millisecond
	// maxTokenRenewals bounds the retries of one request when the source keeps changing.
	maxTokenRenewals = 3

	reasonTokenExpired = "token_expired"
	ReasonTokenRevoked = "token_revoked"
)

// TokenSource is a token that another process may replace while hcpctl runs. It is safe for concurrent use.
type TokenSource struct {
	// read returns the token that is stored now, or "" if there is none.
	read  func() config.Secret
	pause func(context.Context, time.Duration)
	// refresher is nil unless the token comes from a context.
	refresher *refresher

	mu       sync.Mutex
	token    config.Secret
	rejected config.Secret // the token of the latest 401
}

// newTokenSource returns nil unless path is a regular file, because a pipe can be read only once.
func (a *App) newTokenSource(token config.Secret, path string, read func() config.Secret) *TokenSource {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	return &TokenSource{read: read, pause: a.Pause, token: token}
}

// contextTokenSource follows the token of a context for as long as the context names the same server.
func (a *App) contextTokenSource(token config.Secret, x config.Context) *TokenSource {
	path, _ := a.ConfigPath() // The context was read from this path.
	stored := func() config.Context {
		if c, _, err := readConfig(path); err == nil {
			if now := c.Find(x.Name); now != nil && config.SameServer(now.Server, x.Server) {
				return *now
			}
		}
		return config.Context{}
	}
	s := a.newTokenSource(token, path, func() config.Secret {
		now := stored()
		if now.Token != "" {
			return a.LatestToken(now)
		}
		return rereadTokenFile(a.ExpandHome(now.TokenFile))
	})
	if s != nil {
		s.refresher = &refresher{a: a, context: stored, caFile: a.Pick(a.Global.CAFile, a.Env[EnvCAFile], x.CAFile)}
	}
	return s
}

func readTokenFile(path string) (config.Secret, error) {
	text, err := ReadText(path)
	return config.Secret(strings.TrimSpace(string(text))), err
}

func rereadTokenFile(path string) config.Secret {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return ""
	}
	token, _ := readTokenFile(path) // The token is empty after an error.
	return token
}

func (s *TokenSource) Current() config.Secret {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.token
}

// Renew reads the source again after the server rejected a token, and reports whether there is another to try.
func (s *TokenSource) Renew(ctx context.Context, rejected config.Secret) bool {
	s.mu.Lock()
	s.rejected = rejected
	s.mu.Unlock()
	for attempt := 0; attempt < tokenReadAttempts && ctx.Err() == nil; attempt++ {
		if token := s.read(); token != "" && !strings.ContainsFunc(token.Reveal(), display.IsControl) {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.token = token
			return token != rejected
		}
		s.pause(ctx, tokenReadPause)
	}
	return false
}

// AwaitRenewal blocks until the source holds another token than the rejected one. It sends no request,
// because the server records each rejected token in its audit log.
func (s *TokenSource) AwaitRenewal(ctx context.Context) {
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

// Login is refresher.login for any source, including nil. Later requests use the token that it returns.
func (s *TokenSource) Login(ctx context.Context, token config.Secret, expired bool) (SavedLogin, error) {
	if s == nil || s.refresher == nil {
		return SavedLogin{IDToken: token.Reveal()}, nil
	}
	l, err := s.refresher.login(ctx, token, expired)
	if l.IDToken != token.Reveal() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.token = config.Secret(l.IDToken)
	}
	return l, err
}

func (s *TokenSource) wasRejected(token config.Secret) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.rejected == token
}

// replace looks for another token after a 401, and reports whether there is one. It refreshes only a token that has
// expired.
func (s *TokenSource) replace(ctx context.Context, rejected config.Secret, reason string) (bool, error) {
	switch {
	case s.Renew(ctx, rejected):
		return true, nil
	case reason == reasonTokenExpired:
		l, err := s.Login(ctx, rejected, true)
		return l.IDToken != rejected.Reveal(), err
	case reason == ReasonTokenRevoked && s.refresher != nil:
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
func (s *TokenSource) transport(next http.RoundTripper) http.RoundTripper {
	return RoundTrip(func(r *http.Request) (*http.Response, error) {
		if r.Header.Get("Authorization") == "" { // The request needs no token, or was redirected to another host.
			return next.RoundTrip(r)
		}
		body := r.Body
		for renewals := 0; ; renewals++ {
			// If the refresh fails, the old token is used for as long as the server accepts it.
			l, err := s.Login(r.Context(), s.Current(), false)
			token, attempt := config.Secret(l.IDToken), r.Clone(r.Context())
			if err != nil && s.wasRejected(token) {
				if body != nil {
					_ = body.Close()
				}
				return nil, err
			}
			attempt.Body = body
			attempt.Header.Set("Authorization", "Bearer "+token.Reveal())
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
