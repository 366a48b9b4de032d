package guest

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

func (r *role) readLog(ctx context.Context) error {
	changed := journalChangedAt()
	if changed.Equal(r.current().logAsOf) {
		return nil
	}
	out, err := run(ctx, "journalctl", "--unit="+patroniUnit, "--unit="+poolerUnit, fmt.Sprint("--lines=", protocol.MaxLogLines),
		"--output=short-iso", "--utc", "--no-hostname", "--quiet")
	if err != nil {
		return err
	}
	var log []string
	for line := range strings.Lines(redact(string(out), r.current().spec.config)) {
		log = append(log, shorten(strings.TrimSpace(line)))
	}
	r.update(func(st *state) { st.log, st.logAsOf = log[max(len(log)-protocol.MaxLogLines, 0):], changed })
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

// literals matches a line from its first string constant, because a logged statement may have a password in any of them.
var literals = regexp.MustCompile(`('|\$\w*\$|SCRAM-SHA-256\$).*`)

func redact(text string, c config) string {
	const mark = "[redacted]"
	for _, repo := range repositories(c) {
		text = strings.NewReplacer(repo.AccessKey, mark, repo.SecretKey, mark, repo.Passphrase, mark).Replace(text)
	}
	return literals.ReplaceAllString(text, mark)
}

func shorten(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), protocol.MaxTextBytes)], "")
}
