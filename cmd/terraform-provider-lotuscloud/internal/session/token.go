package session

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/text/textfile"
)

const (
	// A token file that is empty or missing may be in the middle of a rewrite, so it is read again for two seconds.
	fileAttempts = 20
	filePause    = 100 * time.Millisecond
	// maxRenewals bounds the retries of one request if every new token is rejected too.
	maxRenewals = 2
)

// tokenSource holds the current token. It is safe for concurrent use.
type tokenSource struct {
	// fetch returns a new token, and its lifetime if that is known. It is nil if the token cannot be replaced.
	fetch func(context.Context) (token string, lifetime time.Duration, err error)
	clock clock.Clock

	mu      sync.Mutex
	token   string
	renewAt time.Duration // on clock.Mono; zero means only after a 401
}

func newTokenSource(cfg Config, anonymous *client.Client) (s *tokenSource, err error) {
	s = &tokenSource{clock: clock.Real()}
	switch path := expandHome(cfg.TokenFile); {
	case cfg.AccessKey != "":
		s.fetch = func(ctx context.Context) (string, time.Duration, error) {
			t, err := anonymous.ExchangeKey(ctx, strings.TrimSpace(cfg.AccessKey))
			return t.Token, t.ExpiresAt.Sub(s.clock.Now()), err
		}
	case path != "":
		s.token, err = readToken(path)
		if info, statErr := os.Stat(path); statErr == nil && info.Mode().IsRegular() { // A pipe can be read only once.
			s.fetch = func(ctx context.Context) (string, time.Duration, error) {
				token, err := rereadToken(ctx, path)
				return token, 0, err
			}
		}
	default:
		s.token, err = parseToken(cfg.Token, "the token")
	}
	return s, err
}

func parseToken(text, what string) (string, error) {
	token := strings.TrimSpace(text)
	switch {
	case token == "":
		return "", fmt.Errorf("%s is empty", what)
	case strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' || r == '"' || r == '\'' }):
		return "", fmt.Errorf("%s contains a space, a quote, a line break or a non-ASCII character; it must be one token and nothing else", what)
	}
	return token, nil
}

func readToken(path string) (string, error) {
	text, err := textfile.Read(path)
	switch {
	case err != nil && strings.HasPrefix(path, "eyJ"): // Every JWT begins like this, and the error would quote it.
		return "", errors.New("the path of the token file is a token; set token or HCP_TOKEN instead")
	case err != nil:
		return "", fmt.Errorf("cannot read the token file: %w", err)
	}
	return parseToken(string(text), "the token file "+path)
}

func rereadToken(ctx context.Context, path string) (string, error) {
	ticks, stop := clock.Real().NewTicker(filePause)
	defer stop()
	for attempt := 1; ; attempt++ {
		token, err := readToken(path)
		if err == nil {
			return token, nil
		}
		if attempt == fileAttempts || ctx.Err() != nil {
			return "", hcp.Errorf(hcp.CodeUnauthorized, "token_file_unreadable", "the server rejected the token, and %v", err)
		}
		<-ticks
	}
}

// get returns the current token. It first fetches a new one if that token is the rejected one, or is past half of
// its lifetime.
func (s *tokenSource) get(ctx context.Context, rejected string) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	isOld := s.renewAt != 0 && s.clock.Mono() >= s.renewAt
	if s.fetch == nil || s.token != "" && s.token != rejected && !isOld {
		return s.token, nil
	}
	token, lifetime, err := s.fetch(ctx)
	if err != nil {
		return "", err
	}
	s.token, s.renewAt = token, 0
	if lifetime > 0 { // A clock that is ahead of the server's can make it negative.
		s.renewAt = s.clock.Mono() + lifetime/2
	}
	return token, nil
}

// transport sends each request with the current token, and repeats it after a 401 if there is another token.
func (s *tokenSource) transport(next http.RoundTripper) http.RoundTripper {
	return roundTripper(func(r *http.Request) (*http.Response, error) {
		if r.Header.Get("Authorization") == "" { // The request was redirected to another host.
			return next.RoundTrip(r)
		}
		token, err := s.get(r.Context(), "")
		if err != nil && r.Body != nil {
			_ = r.Body.Close()
		}
		for body, renewals := r.Body, 0; err == nil; renewals++ {
			attempt, sent := r.Clone(r.Context()), token
			attempt.Body = body
			attempt.Header.Set("Authorization", "Bearer "+token)
			resp, sendErr := next.RoundTrip(attempt)
			if sendErr != nil || resp.StatusCode != http.StatusUnauthorized || renewals == maxRenewals {
				return resp, sendErr
			}
			if token, err = s.get(r.Context(), sent); token == sent || err == nil && body != nil && r.GetBody == nil {
				return resp, nil // There is no other token, or the body is an upload that cannot be replayed.
			}
			_ = resp.Body.Close()
			if err == nil && body != nil {
				body, err = r.GetBody()
			}
		}
		return nil, err
	})
}
