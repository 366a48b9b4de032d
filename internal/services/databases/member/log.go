package member

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// Journal has the last log lines of some units. It is safe for concurrent use.
type Journal struct {
	Units []string
	// Literals matches what may be a password.
	Literals *regexp.Regexp

	mu    sync.Mutex
	lines []string
	asOf  time.Time // only Read uses it
}

// Lines returns what Read found last.
func (j *Journal) Lines() []string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.lines
}

// Read leaves out the secrets of a configuration. Only one call may run at a time.
func (j *Journal) Read(ctx context.Context, c contract.Config) error {
	changed := journalChangedAt()
	if changed.Equal(j.asOf) {
		return nil
	}
	args := []string{fmt.Sprint("--lines=", protocol.MaxLogLines), "--output=short-iso", "--utc", "--no-hostname", "--quiet"}
	for _, unit := range j.Units {
		args = append(args, "--unit="+unit)
	}
	out, err := Run(ctx, "journalctl", args...)
	if err != nil {
		return err
	}
	var log []string
	for line := range strings.Lines(j.Redact(string(out), c)) {
		log = append(log, Shorten(strings.TrimSpace(line)))
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.lines, j.asOf = log[max(len(log)-protocol.MaxLogLines, 0):], changed
	return nil
}

// journalChangedAt is much cheaper than journalctl. journald writes to /run while it cannot write to /var.
func journalChangedAt() (last time.Time) {
	for _, root := range []string{"/var", "/run"} {
		files, _ := filepath.Glob(root + "/log/journal/*/system.journal")
		for _, file := range files {
			if info, err := os.Stat(file); err == nil && info.ModTime().After(last) {
				last = info.ModTime()
			}
		}
	}
	return last
}

// Redact removes the literals and the keys of the repositories.
func (j *Journal) Redact(text string, c contract.Config) string {
	const mark = "[redacted]"
	for _, repo := range c.Repositories() {
		text = strings.NewReplacer(repo.AccessKey, mark, repo.SecretKey, mark, repo.Passphrase, mark).Replace(text)
	}
	return j.Literals.ReplaceAllString(text, mark)
}

// Shorten cuts a text to what a report may have.
func Shorten(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), protocol.MaxTextBytes)], "")
}
