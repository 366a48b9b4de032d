package command

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/lotuscloud/hcp/internal/clients/failure"
	"github.com/lotuscloud/hcp/internal/text/textfile"
)

// maxFile is far above any file that hcpctl takes whole.
const maxFile = textfile.MaxSize

// ReadFile reads a file, or standard input for "-".
func (a *App) ReadFile(name string) ([]byte, error) {
	if name == "-" {
		return readAtMost(a.IO.In, maxFile)
	}
	return readWhole(name)
}

// ReadText reads a file and decodes it as text.
func ReadText(name string) ([]byte, error) {
	raw, err := readWhole(name)
	if err != nil {
		return nil, err
	}
	return textfile.Decode(raw)
}

// readWhole reads a file, never more than maxFile.
func readWhole(name string) ([]byte, error) {
	f, err := OpenFile(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return readAtMost(f, maxFile)
}

// OpenFile opens a file or a pipe. A device may have no end: of those only the empty one is taken.
func OpenFile(name string) (*os.File, error) {
	info, err := os.Stat(name)
	if err != nil {
		return nil, err
	}
	if kind := info.Mode().Type(); kind&^(fs.ModeDir|fs.ModeNamedPipe) != 0 && name != os.DevNull {
		return nil, fmt.Errorf("%s is not a regular file or a pipe", name)
	}
	return os.Open(name)
}

// tooLarge is the limit that was passed, in bytes.
type tooLarge int64

func (t tooLarge) Error() string { return fmt.Sprintf("it is larger than %d bytes", int64(t)) }

func readAtMost(r io.Reader, limit int64) ([]byte, error) {
	b, err := io.ReadAll(io.LimitReader(r, limit+1))
	if err == nil && int64(len(b)) > limit {
		return nil, tooLarge(limit)
	}
	return b, err
}

// ReadLimited reads at most limit bytes and says so when there are more.
func ReadLimited(r io.Reader, limit int64, what string) ([]byte, error) {
	b, err := readAtMost(r, limit)
	if err == nil {
		b, err = textfile.Decode(b)
	}
	if _, isLarge := errors.AsType[tooLarge](err); isLarge {
		return nil, failure.Usage("too_large", "the %s is larger than %d bytes", what, limit)
	} else if err != nil && !IsCancelled(err) {
		return nil, failure.Usage("unreadable", "cannot read the %s: %v", what, err)
	}
	return b, err
}

// ExpandHome does what the shell leaves undone in --flag=~/file.
func (a *App) ExpandHome(name string) string {
	if rest, ok := strings.CutPrefix(name, "~/"); ok && a.Env["HOME"] != "" {
		return filepath.Join(a.Env["HOME"], rest)
	}
	return name
}
