package command

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/internal/clients/config"
	"github.com/lotuscloud/hcp/internal/platform/atomicfile"
)

// SavedLogin is the state of one browser login. It has a file of its own beside the configuration file, because
// earlier releases reject unknown keys there. The file is named after the login's first ID token, which stays in
// the context. Whoever replaces or removes that token, in any release, thereby detaches the refresh token.
//
// The credentials are plain strings so that they can be saved. Never print a SavedLogin.
type SavedLogin struct {
	Server    string     `json:"server"`
	Client    OIDCClient `json:"client"`
	LoginTime int64      `json:"login_time"` // The first ID token's iat.

	IDToken      string    `json:"id_token"`
	ExpiresAt    time.Time `json:"expires_at"` // By the local clock, like RefreshAt.
	RefreshAt    time.Time `json:"refresh_at"`
	RefreshToken string    `json:"refresh_token,omitempty"`
	// EndedBecause says why there is no refresh token.
	EndedBecause string `json:"ended_because,omitempty"`
}

// setIDToken stores a token that was issued just now.
func (l *SavedLogin) setIDToken(token string, now time.Time) {
	c, _ := Target{Token: config.Secret(token)}.claims()
	expires := time.Unix(int64(c.Expires), 0)
	left, lifetime := expires.Sub(now), expires.Sub(time.Unix(int64(c.IssuedAt), 0))
	if left < lifetime/2 || left > lifetime { // The local clock is wrong.
		left = lifetime
	}
	l.IDToken, l.ExpiresAt = token, now.Add(left)
	l.RefreshAt = l.ExpiresAt.Add(-min(time.Minute, left/4))
}

const LoginInfix = ".login-"

// loginPath returns the path of the login file for a context's token. config has no symbolic links.
func loginPath(config string, token config.Secret) string {
	sum := sha256.Sum256([]byte(token))
	return config + LoginInfix + hex.EncodeToString(sum[:16])
}

// loginOf returns the browser login of a context and the path of its file. The path is "" if there is none.
func (a *App) loginOf(x config.Context) (SavedLogin, string) {
	configPath, err := a.ConfigPath()
	if err == nil {
		configPath, err = atomicfile.Resolve(configPath)
	}
	if err != nil || x.Token == "" {
		return SavedLogin{}, ""
	}
	path := loginPath(configPath, x.Token)
	l, err := readLogin(path)
	if err != nil || !config.SameServer(l.Server, x.Server) {
		return SavedLogin{}, ""
	}
	return l, path
}

// LatestToken returns the context's token, or the ID token that has replaced it.
func (a *App) LatestToken(x config.Context) config.Secret {
	if l, _ := a.loginOf(x); l.IDToken != "" {
		return config.Secret(l.IDToken)
	}
	return x.Token
}

func readLogin(path string) (l SavedLogin, err error) {
	text, err := readWhole(path)
	if err == nil {
		err = json.Unmarshal(text, &l)
	}
	return l, err
}

func (l SavedLogin) write(file *atomicfile.File) error {
	text, err := json.Marshal(l)
	if err != nil {
		return err
	}
	return file.Write(text, atomicfile.OwnerOnly)
}

// SaveNewLogin must run inside UpdateConfig, or another command could remove the file as unused.
func (a *App) SaveNewLogin(l SavedLogin) error {
	configPath, err := a.ConfigPath()
	if err == nil {
		configPath, err = atomicfile.Resolve(configPath)
	}
	if err != nil {
		return cannotSave(err)
	}
	file, err := atomicfile.Lock(loginPath(configPath, config.Secret(l.IDToken)))
	if err == nil {
		defer file.Unlock()
		err = l.write(file)
	}
	if err != nil {
		return cannotSave(err)
	}
	return nil
}

// removeUnusedLogins deletes the login files that no context refers to. The caller holds the lock of config.
func (a *App) removeUnusedLogins(configPath string, c *config.File) {
	entries, _ := os.ReadDir(filepath.Dir(configPath)) // A directory that cannot be listed keeps its files.
	for _, entry := range entries {
		path := filepath.Join(filepath.Dir(configPath), entry.Name())
		if !strings.HasPrefix(path, configPath+LoginInfix) || len(path) != len(loginPath(configPath, "")) ||
			slices.ContainsFunc(c.Contexts, func(x config.Context) bool { return loginPath(configPath, x.Token) == path }) {
			continue
		}
		file, err := atomicfile.Lock(path) // A refresh that is in progress would write the file again.
		if err == nil {
			err = os.Remove(path)
			file.Unlock()
		}
		if err != nil {
			a.Warn("cannot delete a refresh token that is no longer used: " + err.Error())
		}
	}
}
