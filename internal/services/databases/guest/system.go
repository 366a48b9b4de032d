package guest

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strconv"

	"github.com/lotuscloud/hcp/internal/services/databases/member"
)

const mib, gib = 1 << 20, 1 << 30

const account member.Account = "postgres"

// literals matches a line from its first string constant, because a logged statement may have a password in any of them.
var literals = regexp.MustCompile(`('|\$\w*\$|SCRAM-SHA-256\$).*`)

func writeConfig(name, content string) error {
	return account.WriteFile(filepath.Join(configDir, name), content)
}

func runAsPostgres(ctx context.Context, command ...string) ([]byte, error) {
	return account.Run(ctx, command...)
}

var replaying = regexp.MustCompile(`^postgres: (?:postgres: )?startup .*[0-9A-F]{16}([0-9A-F]{8})`)

// replayedSegment returns the last digits of the WAL segment in the title of a recovering server, which takes no queries.
func replayedSegment() int64 {
	paths, _ := filepath.Glob("/proc/[0-9]*/cmdline")
	for _, path := range paths {
		title, _ := os.ReadFile(path)
		if match := replaying.FindSubmatch(title); match != nil {
			segment, _ := strconv.ParseInt(string(match[1]), 16, 64)
			return segment
		}
	}
	return 0
}
