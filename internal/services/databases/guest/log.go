package guest

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

func (r *role) readLog(ctx context.Context) error {
	out, err := run(ctx, "journalctl", "--unit="+patroniUnit, "--unit="+poolerUnit, fmt.Sprint("--lines=", protocol.MaxLogLines),
		"--output=short-iso", "--utc", "--no-hostname", "--quiet")
	if err != nil {
		return err
	}
	var log []string
	for line := range strings.Lines(redact(string(out), r.current().spec.config)) {
		log = append(log, shorten(strings.TrimSpace(line)))
	}
	r.update(func(st *state) { st.log = log[max(len(log)-protocol.MaxLogLines, 0):] })
	return nil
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
