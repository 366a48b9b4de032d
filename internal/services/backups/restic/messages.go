package restic

import (
	"bytes"
	"regexp"
	"slices"
	"strings"
)

const (
	maxLines      = 8
	maxLineLength = 500
)

// messages keeps the end of restic's standard error, without stack traces.
type messages struct {
	// stop ends restic, which would repeat a write to a full or read-only storage for up to 15 minutes.
	stop      func()
	isStopped bool
	warning   string   // the last one about something that restic went on after
	lines     []string // the others
	pending   []byte
}

var (
	stackLine    = regexp.MustCompile(`^\t|^(main|runtime|\w+\.\w+/\S+)\.\S+$`)
	lostLockLine = regexp.MustCompile(`failed to refresh (lock in time|stale lock)`)
	warningLine  = regexp.MustCompile(`returned error, retrying after|operation successful after|^(Load|Stat|Remove)\(<lock/`)
)

func (m *messages) Write(p []byte) (int, error) {
	for m.pending = append(m.pending, p...); ; {
		line, rest, isWhole := bytes.Cut(m.pending, []byte("\n"))
		if !isWhole {
			return len(p), nil
		}
		m.add(string(line))
		m.pending = rest
	}
}

func (m *messages) add(line string) {
	if len(line) > maxLineLength {
		line = line[:maxLineLength/2] + "..." + line[len(line)-maxLineLength/2:]
	}
	switch cause := causeOf(line, false); {
	case m.isStopped, line == "", stackLine.MatchString(line):
	case lostLockLine.MatchString(line): // restic gives up, but does not end while it waits to write.
		m.lines, m.isStopped = []string{line}, true
		m.stop()
	case !warningLine.MatchString(line):
		m.lines = append(m.lines[max(len(m.lines)+1-maxLines, 0):], line)
	case strings.Contains(line, "Save(<") && (cause == ErrFull || cause == errReadOnly): //nolint:errorlint // causeOf wraps nothing.
		m.lines, m.isStopped = []string{line}, true
		m.stop()
	default:
		m.warning = line
	}
}

// result returns what restic said, and the cause of its failure. Warnings have no part in that.
func (m *messages) result(isRemote bool) (said string, cause error) {
	m.add(string(m.pending))
	said = strings.Join(m.lines, "\n")
	return strings.TrimSpace(m.warning + "\n" + said), causeOf(said, isRemote)
}

// causeOf reads restic's messages, because its exit codes tell causes apart only since 0.17. The first match counts.
func causeOf(said string, isRemote bool) error {
	said = strings.ToLower(said)
	has := func(signs ...string) bool {
		return slices.ContainsFunc(signs, func(sign string) bool { return strings.Contains(said, sign) })
	}
	switch {
	case has("repository is already locked"):
		return errLocked
	case has("restic-temp-pack"): // It is in this node's scratch space.
		return nil
	case has("no space left on device", "quotaexceeded", "quota exceeded", "minimum free drive threshold"):
		return ErrFull
	case has("read-only file system"):
		return errReadOnly
	case has("unable to create lock"):
		return errNoLock
	case has("wrong password or no key found"):
		return ErrWrongKey
	case has("dial tcp", "connection reset", "timeout", "unable to open config file"): // An outage makes data look missing.
		return nil
	case has("ciphertext verification failed", "no matching id found", "not found in repository", "not found in the index", "is damaged",
		"invalid data returned", "index is not complete", "packs from index missing", "pack size does not match"),
		isRemote && has("specified key does not exist", "restic-file-too-short", "requested range"),
		// Over HTTP, an unexpected EOF is also a connection that broke off.
		!isRemote && has("no such file or directory", "is too short", "unexpected eof"):
		return ErrDamaged
	}
	return nil
}
