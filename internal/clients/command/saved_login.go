package cli

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/internal/platform/atomicfile"
)

// savedLogin is the state of one browser login. It has a file of its own beside the configuration file, because
// earlier releases reject unknown keys there. The file is named after the login's first ID token, which stays in
// the context. Whoever replaces or removes that token, in any release, thereby detaches the refresh token.
//
// The credentials are plain strings so that they can be saved. Never print a savedLogin.
type savedLogin struct {
	Server    string     `json:"server"`
	Client    oidcClient `json:"client"`
	LoginTime int64      `json:"login_time"` // The first ID token's iat.

	IDToken      string    `json:"id_token"`
	ExpiresAt    time.Time `json:"expires_at"` // By the local clock, like RefreshAt.
	RefreshAt    time.Time `json:"refresh_at"`
	RefreshToken string    `json:"refresh_token,omitempty"`
	// EndedBecause says why there is no refresh token.
	EndedBecause string `json:"ended_because,omitempty"`
}

// setIDToken stores a token that was issued just now.
func (l *savedLogin) setIDToken(token string, now time.Time) {
	c, _ := target{token: secret(token)}.claims()
	expires := time.Unix(int64(c.Expires), 0)
	left, lifetime := expires.Sub(now), expires.Sub(time.Unix(int64(c.IssuedAt), 0))
	if left < lifetime/2 || left > lifetime { // The local clock is wrong.
		left = lifetime
	}
	l.IDToken, l.ExpiresAt = token, now.Add(left)
	l.RefreshAt = l.ExpiresAt.Add(-min(time.Minute, left/4))
}

const loginInfix = ".login-"

// loginPath returns the path of the login file for a context's token. config has no symbolic links.
func loginPath(config string, token secret) string {
	sum := sha256.Sum256([]byte(token))
	return config + loginInfix + hex.EncodeToString(sum[:16])
}

// loginOf returns the browser login of a context and the path of its file. The path is "" if there is none.
func (a *app) loginOf(x contextConfig) (savedLogin, string) {
	config, err := a.configPath()
	if err == nil {
		config, err = atomicfile.Resolve(config)
	}
	if err != nil || x.Token == "" {
		return savedLogin{}, ""
	}
	path := loginPath(config, x.Token)
	l, err := readLogin(path)
	if err != nil || !sameServer(l.Server, x.Server) {
		return savedLogin{}, ""
	}
	return l, path
}

// latestToken returns the context's token, or the ID token that has replaced it.
func (a *app) latestToken(x contextConfig) secret {
	if l, _ := a.loginOf(x); l.IDToken != "" {
		return secret(l.IDToken)
	}
	return x.Token
}

func readLogin(path string) (l savedLogin, err error) {
	text, err := readWhole(path)
	if err == nil {
		err = json.Unmarshal(text, &l)
	}
	return l, err
}

func (l savedLogin) write(file *atomicfile.File) error {
	text, err := json.Marshal(l)
	if err != nil {
		return err
	}
	return file.Write(text, atomicfile.OwnerOnly)
}

// saveNewLogin must run inside updateConfig, or another command could remove the file as unused.
func (a *app) saveNewLogin(l savedLogin) error {
	config, err := a.configPath()
	if err == nil {
		config, err = atomicfile.Resolve(config)
	}
	if err != nil {
		return cannotSave(err)
	}
	file, err := atomicfile.Lock(loginPath(config, secret(l.IDToken)))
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
func (a *app) removeUnusedLogins(config string, c *configFile) {
	entries, _ := os.ReadDir(filepath.Dir(config)) // A directory that cannot be listed keeps its files.
	for _, entry := range entries {
		path := filepath.Join(filepath.Dir(config), entry.Name())
		if !strings.HasPrefix(path, config+loginInfix) || len(path) != len(loginPath(config, "")) ||
			slices.ContainsFunc(c.Contexts, func(x contextConfig) bool { return loginPath(config, x.Token) == path }) {
			continue
		}
		file, err := atomicfile.Lock(path) // A refresh that is in progress would write the file again.
		if err == nil {
			err = os.Remove(path)
			file.Unlock()
		}
		if err != nil {
			a.warn("cannot delete a refresh token that is no longer used: " + err.Error())
		}
	}
}
