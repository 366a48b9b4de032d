package filestore

import (
	"context"
	"io"
	"io/fs"
	"slices"
	"strings"
)

// SimulatedFile is an entry of a simulated volume.
type SimulatedFile struct {
	Entry
	Content string
}

// WalkOf visits files in their order.
func WalkOf(files []SimulatedFile) Walk {
	return func(visit Visit) error {
		for _, f := range files {
			if err := visit(f.Entry, strings.NewReader(f.Content)); err != nil {
				return err
			}
		}
		return nil
	}
}

// Collect returns what a walk visits, also if it fails.
func Collect(walk Walk) (files []SimulatedFile, _ error) {
	err := walk(func(e Entry, content io.Reader) error {
		data, err := io.ReadAll(content)
		files = append(files, SimulatedFile{e, string(data)})
		return err
	})
	return files, err
}

// Files returns those of a volume.
func (s *Simulator) Files(volume string) []SimulatedFile {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.files[volume])
}

// SetFiles replaces those of a volume, as its clients could.
func (s *Simulator) SetFiles(name string, files []SimulatedFile) {
	s.mu.Lock()
	defer s.mu.Unlock()
	v := s.volumes[name]
	v.Bytes = 0
	for _, f := range files {
		v.Bytes += f.Size
	}
	s.volumes[name], s.files[name] = v, slices.Clone(files)
}

func snapshotDir(name string) string { return ".snap/_" + name + "_1" }

func (c connection) ReadFiles(_ context.Context, of, dir string, visit Visit) error {
	var files []SimulatedFile
	_, err := c.find(of, func(s *Simulator, _ volume) error {
		if !slices.ContainsFunc(s.snapshotsOf(of), func(name string) bool { return snapshotDir(name) == dir }) {
			return fs.ErrNotExist
		}
		files = s.files[dir]
		return nil
	})
	if err != nil {
		return err
	}
	if len(files) == 0 {
		files = []SimulatedFile{{Entry: Entry{Path: Root, Type: Directory, Mode: 0o1777}}}
	}
	return WalkOf(files)(visit)
}

func (c connection) WriteFiles(_ context.Context, name string, walk Walk) error {
	if _, err := c.find(name, nil); err != nil {
		return err
	}
	files, err := Collect(walk)
	c.sim.SetFiles(name, files)
	return err
}
