package revocation

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Directory is the journal's directory within the data directory.
const Directory = "revocations"

// files is a node's copy of the journal. A file is named INSTALLATION-CHAIN-SEQ-RANDOM.log, and has one entry per line,
// after its sum. SEQ is the end of the journal when the file was created, so even an empty file proves that entries are
// missing. Only the process that has created a file appends to it, and never again after a failed write.
type files struct {
	dir string
	key signer

	// tail is the last of the entries that the files are known to have without a gap.
	tail    position
	tailSum string
	// current is the path that this process appends to, and stub that of its latest attempt to create one, if that failed.
	current, stub string
	// count and lines measure the directory, to decide when it is compacted.
	count, lines int
	needsRewrite bool
}

// contents is what the files have of a chain and all later ones.
type contents struct {
	entries []entry // in order, each once
	has     map[string]bool
	// end is the last position that is known to have existed.
	end    position
	damage error
}

func (f *files) prefix() string { return f.key.sum([]byte("installation"))[:12] + "-" }

// names lists the files of this installation. A server may also have those of one that it has run before.
func (f *files) names() (names []string, _ error) {
	listed, err := os.ReadDir(f.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, file := range listed {
		if strings.HasPrefix(file.Name(), f.prefix()) && strings.HasSuffix(file.Name(), ".log") {
			names = append(names, file.Name())
		}
	}
	return names, err
}

// read returns every authentic entry, even if others are damaged.
func (f *files) read(chain int64) contents {
	names, err := f.names()
	found := contents{has: map[string]bool{}, damage: err}
	f.count, f.lines = len(names), 0
	for _, name := range names {
		if err := f.readFile(name, chain, &found); err != nil {
			found.damage = fmt.Errorf("%s: %w", name, err)
		}
	}
	slices.SortStableFunc(found.entries, func(a, b entry) int { return a.compare(b.position) })
	return found
}

func (f *files) readFile(name string, chain int64, found *contents) (damage error) {
	var created position
	if _, err := fmt.Sscanf(strings.TrimPrefix(name, f.prefix()), "%d-%d-", &created.Chain, &created.Seq); err != nil {
		return errors.New("the name is not valid")
	}
	if created.Chain < chain {
		return nil
	}
	found.reach(created)
	text, err := os.ReadFile(filepath.Join(f.dir, name))
	if err != nil {
		return err
	}
	for line := range bytes.Lines(text) {
		line, isWhole := bytes.CutSuffix(line, []byte("\n"))
		if !isWhole { // The write was cut short, so nobody was told that it had succeeded.
			break
		}
		f.lines++
		sum, body, _ := bytes.Cut(line, []byte(" "))
		e, err := f.key.decode(body)
		if err != nil || e.sum != string(sum) {
			damage = errors.New("an entry does not match its checksum")
		} else if !found.has[e.sum] {
			found.entries, found.has[e.sum] = append(found.entries, e), true
			found.reach(e.position)
		}
	}
	return damage
}

func (c *contents) reach(p position) {
	if p.compare(c.end) > 0 {
		c.end = p
	}
}

// isGone reports whether somebody has removed the file that this process writes.
func (f *files) isGone() bool {
	if f.current == "" {
		return false
	}
	_, err := os.Stat(f.current)
	return err != nil
}

// append writes and flushes entries of one chain. If the current file fails, it tries a new one.
func (f *files) append(entries []entry) error {
	var text []byte
	for _, e := range entries {
		text = fmt.Appendf(text, "%s %s\n", e.sum, e.body)
	}
	last := entries[len(entries)-1]
	if f.current == "" || last.Chain != f.tail.Chain || appendTo(f.current, 0, text) != nil {
		if err := f.create(last.position, text); err != nil {
			return err
		}
	}
	f.tail, f.tailSum = last.position, last.sum
	f.lines += len(entries)
	return nil
}

func (f *files) create(end position, text []byte) error {
	f.current = ""
	if err := os.MkdirAll(f.dir, 0o700); err != nil {
		return err
	}
	name := fmt.Sprintf("%s%d-%d-%s.log", f.prefix(), end.Chain, end.Seq, strings.ToLower(rand.Text()[:12]))
	path := filepath.Join(f.dir, name)
	err := appendTo(path, os.O_CREATE|os.O_EXCL, text)
	if _, statErr := os.Stat(path); statErr != nil {
		return errors.Join(err, statErr)
	}
	if f.stub != "" {
		_ = os.Remove(f.stub) // Otherwise the next compaction removes it.
	}
	f.stub = path
	if err = errors.Join(err, syncDirectory(f.dir), syncDirectory(filepath.Dir(f.dir))); err != nil {
		return err
	}
	f.current, f.stub = path, ""
	f.count++
	return nil
}

// rewrite replaces all files with a new one. It removes the others only once that is flushed.
func (f *files) rewrite(entries []entry) error {
	f.current, f.needsRewrite = "", true
	if err := f.append(entries); err != nil {
		return err
	}
	f.count, f.lines, f.needsRewrite = 1, len(entries), false
	names, err := f.names()
	for _, name := range names {
		if path := filepath.Join(f.dir, name); path != f.current {
			err = errors.Join(err, os.Remove(path))
		}
	}
	return err
}

func appendTo(path string, flags int, text []byte) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|flags, 0o600)
	if err != nil {
		return err
	}
	if _, err = file.Write(text); err == nil {
		err = file.Sync()
	}
	return errors.Join(err, file.Close())
}

func syncDirectory(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
