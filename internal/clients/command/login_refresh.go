package command

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/config"
	"github.com/lotuscloud/hcp/internal/clients/failure"
	"github.com/lotuscloud/hcp/internal/platform/atomicfile"
)

const (
	// RefreshBackoff is how long a failed refresh is not repeated.
	RefreshBackoff = 5 * time.Second
	// loginLockTimeout bounds the wait for another hcpctl, which may be suspended in the middle of a refresh.
	loginLockTimeout = 2 * identityProviderTimeout
)

// refresher keeps the ID token of a context's browser login valid. It is safe for concurrent use.
type refresher struct {
	a      *App
	caFile string
	// context returns the context as it is stored now.
	context func() config.Context

	mu      sync.Mutex
	known   SavedLogin
	failed  *failure.Error // The last refresh of known.IDToken failed with this.
	retryAt time.Time
}

// login returns the login to use in place of a token. It refreshes the login if it expires soon, or if the server
// has just called the token expired. After an error, the result is the login before the refresh. If the context has
// no browser login, the result holds only the token.
func (r *refresher) login(ctx context.Context, token config.Secret, expired bool) (SavedLogin, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	isDue := func(l SavedLogin) bool {
		return expired && l.IDToken == token.Reveal() || !l.RefreshAt.IsZero() && !r.a.Clock.Now().Before(l.RefreshAt)
	}
	if r.known.IDToken == token.Reveal() && !isDue(r.known) {
		return r.known, nil
	}
	x := r.context()
	l, path := r.a.loginOf(x)
	if path == "" {
		l.IDToken = token.Reveal()
	}
	if l.IDToken != r.known.IDToken {
		r.failed = nil
	}
	if r.known = l; path == "" || !isDue(l) {
		return l, nil
	}
	if r.failed == nil || !r.a.Clock.Now().Before(r.retryAt) {
		r.known, r.failed = r.refresh(ctx, l, path)
		r.retryAt = r.a.Clock.Now().Add(RefreshBackoff)
	}
	if r.failed == nil {
		return r.known, nil
	}
	f := *r.failed
	f.Cause = hcp.Errorf(f.Code, f.Reason, "%s", f.Message) // The client decides by this whether to retry.
	if f.Code == hcp.CodeUnauthorized {
		f.Try = r.a.browserLoginCommand(x.Scope)
	}
	return r.known, &f
}

// refresh replaces the tokens of a login. It holds the lock of the login's file from the read to the write, because
// a provider that rotates refresh tokens ends the session if one is used twice.
func (r *refresher) refresh(ctx context.Context, old SavedLogin, path string) (SavedLogin, *failure.Error) {
	if old.RefreshToken == "" {
		return old, loginExpired(old.EndedBecause)
	}
	web, err := r.a.IdentityProviderHTTP(r.caFile)
	if err != nil {
		return old, r.a.About("", "", "").Failed(err)
	}
	file, err := r.a.lockLogin(ctx, path)
	if errors.Is(err, errLoginLocked) {
		return old, &failure.Error{Code: hcp.CodeUnavailable, Reason: "login_locked", Message: "the token was not refreshed: " + err.Error(),
			Hint: "resume or end the other hcpctl process, then try again"}
	}
	if err != nil {
		return old, cannotSaveLogin(err)
	}
	defer file.Unlock()
	l, err := readLogin(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return old, loginExpired("another command has logged out")
	case err != nil:
		return old, cannotSaveLogin(err)
	case l.IDToken != old.IDToken: // Another process has refreshed it.
		return l, nil
	case l.RefreshToken == "":
		return l, loginExpired(l.EndedBecause)
	}
	if err := l.write(file); err != nil { // A refresh token is spent only if its replacement can be saved.
		return l, cannotSaveLogin(err)
	}
	// An interrupt does not cancel the request, because its response holds the only valid refresh token.
	token, err := l.Client.refresh(context.WithoutCancel(ctx), web, l.RefreshToken)
	provider := "identity provider " + l.Client.Provider
	var failed *failure.Error
	switch code := oauthErrorCode(err); {
	case err != nil && code == "":
		return l, &failure.Error{Code: hcp.CodeUnavailable, Reason: "identity_provider",
			Message: "the token was not refreshed: " + provider + " is unavailable (" + l.Client.explain(err, l.RefreshToken) + ")",
			Hint:    cmp.Or(identityProviderHint(err), "you are still logged in; try again when the identity provider is back")}
	case err != nil:
		why := provider + " rejected the refresh token (" + l.Client.explain(err, l.RefreshToken) + ")"
		failed = loginExpired(why)
		if failed.Hint = identityProviderHint(err); code == "invalid_grant" {
			l.RefreshToken, l.EndedBecause = "", why
		}
	case idTokenOf(token) == "":
		l.RefreshToken, failed = token.RefreshToken, loginExpired(provider+" returned no ID token for the refresh token")
	default:
		l.RefreshToken = token.RefreshToken // This is the old one if the response has none.
		l.setIDToken(idTokenOf(token), r.a.Clock.Now())
	}
	if err := l.write(file); err != nil {
		return old, cannotSaveLogin(err)
	}
	return l, failed
}

// end discards the refresh token after the server has called an ID token revoked, so that a refresh does not undo
// the revocation.
func (r *refresher) end(ctx context.Context, revoked config.Secret) {
	l, path := r.a.loginOf(r.context())
	if l.IDToken != revoked.Reveal() || l.RefreshToken == "" {
		return
	}
	file, err := r.a.lockLogin(ctx, path)
	if err != nil {
		return // Without the lock, there is no refresh either.
	}
	defer file.Unlock()
	if l, err = readLogin(path); err == nil {
		l.RefreshToken, l.EndedBecause = "", "the server has revoked it"
		_ = l.write(file) // The caller reports the revocation, which matters more.
	}
}

// RevokeLogin revokes the refresh token of a context at its provider, if that has a revocation endpoint. A failure
// is only a warning, because the logout goes on to delete the token.
func (a *App) RevokeLogin(ctx context.Context, x config.Context, caFile string) {
	l, path := a.loginOf(x)
	if l.RefreshToken == "" || l.Client.RevocationURL == "" {
		return
	}
	if file, err := a.lockLogin(ctx, path); err == nil { // A token in a read-only directory is revoked too.
		defer file.Unlock()
		if latest, err := readLogin(path); err == nil && latest.RefreshToken != "" {
			l = latest
		}
	}
	web, err := a.IdentityProviderHTTP(caFile)
	if err == nil {
		err = l.Client.revoke(ctx, web, l.RefreshToken)
	}
	if err != nil {
		a.Warn("identity provider " + l.Client.Provider + " did not revoke the refresh token (" + l.Client.explain(err, l.RefreshToken) +
			"); if it may have been copied, end the session at the identity provider")
	}
}

var errLoginLocked = errors.New("another hcpctl process has not finished refreshing it")

// lockLogin locks a login file, and gives up after loginLockTimeout or when ctx ends.
func (a *App) lockLogin(ctx context.Context, path string) (*atomicfile.File, error) {
	ctx, cancel := context.WithTimeout(ctx, loginLockTimeout)
	defer cancel()
	type result struct {
		file *atomicfile.File
		err  error
	}
	locked := make(chan result)
	go func() {
		file, err := atomicfile.Lock(path)
		select {
		case locked <- result{file, err}:
		case <-ctx.Done():
			if err == nil {
				file.Unlock()
			}
		}
	}()
	select {
	case r := <-locked:
		return r.file, r.err
	case <-ctx.Done():
		return nil, errLoginLocked
	}
}

func loginExpired(why string) *failure.Error {
	return &failure.Error{Code: hcp.CodeUnauthorized, Reason: reasonTokenExpired, Message: "your login has expired: " + why}
}

func cannotSaveLogin(err error) *failure.Error {
	return &failure.Error{Code: hcp.CodeUnauthorized, Reason: reasonTokenExpired,
		Message: "the token has expired, and a refreshed one cannot be saved: " + err.Error(),
		Hint:    "make the directory of the configuration file writable, or log in with a --config file in another directory"}
}

func (a *App) browserLoginCommand(scope hcp.Scope) string {
	if scope == hcp.ScopeOps {
		return a.CommandLine("login", "--ops")
	}
	return a.CommandLine("login")
}

// LoginCommandLine returns the command that replaces the token of this run.
func (a *App) LoginCommandLine() string {
	if t := a.Known; t != nil && t.StoredToken != "" {
		if c, ok := t.claims(); ok && c.Scope == "" && c.Expires != 0 { // HCP's own tokens have a scope.
			return a.browserLoginCommand(t.scope)
		}
	}
	return a.CommandLine("login", "--token-stdin")
}

// UsableToken returns the target's token for use outside hcpctl, refreshed if it expires soon.
func (a *App) UsableToken(ctx context.Context, t Target) (config.Secret, error) {
	l, err := t.Source.Login(ctx, t.Token, false)
	if err != nil && !a.Clock.Now().Before(l.ExpiresAt) {
		return "", err
	}
	return config.Secret(l.IDToken), nil
}
