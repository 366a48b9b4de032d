package commands

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/internal/clients/failure"
	"github.com/lotuscloud/hcp/internal/text/textfile"
)

const (
	maxArchiveBytes, maxUnpackedBytes, maxFiles = 10 << 20, 100 << 20, 20_000
	// ignoreFile has a pattern on each line.
	ignoreFile = ".hcpignore"
)

// packer makes the same archive from the same files, whenever they were written.
type packer struct {
	root     *os.Root
	ignored  []string
	content  bytes.Buffer
	archive  *zip.Writer
	files    int
	unpacked int64
}

var errTooLarge = errors.New("a source can have at most 10 MiB when packed, 100 MiB when unpacked, and 20,000 files; " +
	"list what the function does not need in " + ignoreFile + ", or run an image as a container service")

// pack follows a link only within the folder.
func pack(folder string) ([]byte, error) {
	root, err := os.OpenRoot(folder)
	if err != nil {
		return nil, failure.Usage("invalid_folder", "the folder cannot be read: %v", err)
	}
	defer func() { _ = root.Close() }()
	p := &packer{root: root, ignored: []string{".git", "__pycache__", ".venv", ignoreFile}}
	p.archive = zip.NewWriter(&p.content)
	if err = p.readIgnored(); err == nil {
		err = errors.Join(p.addFolder(".", nil), p.archive.Close())
	}
	switch {
	case err == nil && p.content.Len() > maxArchiveBytes:
		err = errTooLarge
	case err == nil && p.files == 0:
		err = errors.New("it has no files")
	}
	if err != nil {
		return nil, failure.Usage("invalid_folder", "%s cannot be packed: %v", folder, err)
	}
	return p.content.Bytes(), nil
}

func (p *packer) readIgnored() error {
	text, err := p.root.ReadFile(ignoreFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		text, err = textfile.ToUTF8(text)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", ignoreFile, err)
	}
	for _, line := range strings.FieldsFunc(string(text), func(r rune) bool { return r == '\r' || r == '\n' }) {
		pattern := strings.TrimSuffix(strings.TrimSpace(line), "/")
		if pattern == "" || pattern[0] == '#' {
			continue
		}
		if _, err := path.Match(pattern, ""); err != nil || pattern[0] == '!' || strings.Contains(pattern, "**") {
			return fmt.Errorf("%s has the pattern %.80q; use only names, paths, *, ? and [...]", ignoreFile, pattern)
		}
		p.ignored = append(p.ignored, pattern)
	}
	return nil
}

// isIgnored matches a pattern with a slash against the path, and any other against the name.
func (p *packer) isIgnored(name string) bool {
	return slices.ContainsFunc(p.ignored, func(pattern string) bool {
		subject := path.Base(name)
		if strings.Contains(pattern, "/") {
			pattern, subject = path.Clean("/"+pattern), "/"+name
		}
		matches, _ := path.Match(pattern, subject) // readIgnored has checked it.
		return matches
	})
}

func (p *packer) addFolder(folder string, above []fs.FileInfo) error {
	entries, err := fs.ReadDir(p.root.FS(), folder)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		name := path.Join(folder, entry.Name())
		if p.isIgnored(name) {
			continue
		}
		switch info, statErr := p.root.Stat(name); {
		case statErr != nil && entry.Type() == fs.ModeSymlink:
			err = fmt.Errorf("%s is a link that is broken or leaves the folder; copy its target, or list it in %s", name, ignoreFile)
		case entry.Type() == fs.ModeSymlink && strings.Contains(name, "node_modules/.pnpm/"): // A copy would not find its dependencies.
			err = errors.New("it has the links of pnpm; install its packages with pnpm install --node-linker=hoisted")
		case statErr != nil:
			err = statErr
		case slices.ContainsFunc(above, func(other fs.FileInfo) bool { return os.SameFile(info, other) }):
			err = fmt.Errorf("%s is a link to a folder that contains it", name)
		case info.IsDir():
			err = p.addFolder(name, append(above, info))
		case info.Mode().IsRegular():
			err = p.addFile(name, info)
		default:
			err = fmt.Errorf("%s is neither a file nor a folder; list it in %s", name, ignoreFile)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (p *packer) addFile(name string, info fs.FileInfo) error {
	p.files, p.unpacked = p.files+1, p.unpacked+info.Size()
	if p.files > maxFiles || p.unpacked > maxUnpackedBytes || p.content.Len() > maxArchiveBytes {
		return errTooLarge
	}
	header := &zip.FileHeader{Name: name, Method: zip.Deflate, Modified: time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)}
	header.SetMode(0o644 | info.Mode()&0o100)
	packed, err := p.archive.CreateHeader(header)
	if err != nil {
		return err
	}
	file, err := p.root.Open(name)
	if err != nil {
		return err
	}
	_, err = io.Copy(packed, file)
	return errors.Join(err, file.Close())
}
