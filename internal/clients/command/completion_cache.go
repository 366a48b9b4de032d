package command

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"net/http/httputil"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"github.com/lotuscloud/hcp/internal/platform/atomicfile"
)

// completionFresh is how long an answer serves the next press of Tab.
const completionFresh = 30 * time.Second

// completionCache keeps answers between presses of Tab, each of which is a process of
// its own. What is asked for, and with which token, is in the name of the file only as a hash.
type completionCache struct {
	a    *App
	dir  string
	next http.RoundTripper
}

// cacheCompletion lets the words of this run come from the last answers. Without a
// folder for it nothing is kept.
func (a *App) cacheCompletion() {
	dir := a.cacheFolder()
	if dir == "" {
		return
	}
	a.Around = func(next http.RoundTripper) http.RoundTripper {
		return &completionCache{a, filepath.Join(dir, "hcp", "completion"), next}
	}
}

func (a *App) cacheFolder() string {
	switch dir, home := a.Env["XDG_CACHE_HOME"], a.Env["HOME"]; {
	case filepath.IsAbs(dir):
		return dir
	case runtime.GOOS == "windows" && a.Env["LOCALAPPDATA"] != "":
		return a.Env["LOCALAPPDATA"]
	case runtime.GOOS == "darwin" && home != "":
		return filepath.Join(home, "Library", "Caches")
	case home != "":
		return filepath.Join(home, ".cache")
	}
	return ""
}

// RoundTrip makes an http.RoundTripper of a function.
func (c *completionCache) RoundTrip(r *http.Request) (*http.Response, error) {
	hash := sha256.Sum256([]byte(r.URL.String() + "\x00" + r.Header.Get("Authorization")))
	file := filepath.Join(c.dir, hex.EncodeToString(hash[:]))
	if resp := c.kept(file, r); resp != nil {
		return resp, nil
	}
	resp, err := c.next.RoundTrip(r)
	if err != nil || resp.StatusCode != http.StatusOK || r.Method != http.MethodGet {
		return resp, err
	}
	whole, err := httputil.DumpResponse(resp, true)
	if err == nil {
		c.keep(file, whole)
	}
	return resp, err
}

func (c *completionCache) kept(file string, r *http.Request) *http.Response {
	info, err := os.Stat(file)
	if err != nil || c.a.Clock.Now().Sub(info.ModTime()) > completionFresh {
		return nil
	}
	whole, err := readWhole(file)
	if err != nil {
		return nil
	}
	resp, err := http.ReadResponse(bufio.NewReader(bytes.NewReader(whole)), r)
	if err != nil {
		return nil
	}
	return resp
}

// keep writes an answer and drops the old ones. Trouble with it is nobody's: the next
// press of Tab asks the server.
func (c *completionCache) keep(file string, whole []byte) {
	if os.MkdirAll(c.dir, 0o700) != nil {
		return
	}
	entries, _ := os.ReadDir(c.dir)
	for _, e := range entries {
		if info, err := e.Info(); err == nil && c.a.Clock.Now().Sub(info.ModTime()) > completionFresh {
			os.Remove(filepath.Join(c.dir, e.Name()))
		}
	}
	if atomicfile.WriteFile(file, whole, atomicfile.OwnerOnly) == nil {
		now := c.a.Clock.Now() // the clock that its age is told by
		_ = os.Chtimes(file, now, now)
	}
}
