package cephfs

import (
	"bufio"
	"context"
	_ "embed"
	"encoding/json"
	"io"
	"time"

	"github.com/lotuscloud/hcp/internal/services/shares/filestore"
)

//go:embed files.py
var filesProgram string

// record is an entry as files.py has it. JSON has its bytes in base64, and a time is seconds and nanoseconds.
type record struct {
	Path   []byte              `json:"path"`
	Type   filestore.EntryType `json:"type"`
	Link   []byte              `json:"link"`
	Size   int64               `json:"size"`
	Mode   uint32              `json:"mode"`
	UID    uint32              `json:"uid"`
	GID    uint32              `json:"gid"`
	Major  uint32              `json:"major"`
	Minor  uint32              `json:"minor"`
	Mtime  [2]int64            `json:"mtime"`
	Atime  [2]int64            `json:"atime"`
	Xattrs [][2][]byte         `json:"xattrs"`
}

func recordOf(e filestore.Entry) record {
	split := func(t time.Time) [2]int64 { return [2]int64{t.Unix(), int64(t.Nanosecond())} }
	r := record{
		Path: []byte(e.Path), Type: e.Type, Link: []byte(e.Link), Size: e.Size, Mode: e.Mode, UID: e.UID, GID: e.GID,
		Major: e.Major, Minor: e.Minor, Mtime: split(e.ModTime), Atime: split(e.AccessTime), Xattrs: [][2][]byte{},
	}
	for name, value := range e.Xattrs {
		r.Xattrs = append(r.Xattrs, [2][]byte{[]byte(name), []byte(value)})
	}
	return r
}

func (r record) entry() filestore.Entry {
	e := filestore.Entry{
		Path: string(r.Path), Type: r.Type, Link: string(r.Link), Size: r.Size, Mode: r.Mode, UID: r.UID, GID: r.GID,
		Major: r.Major, Minor: r.Minor, ModTime: time.Unix(r.Mtime[0], r.Mtime[1]), AccessTime: time.Unix(r.Atime[0], r.Atime[1]),
	}
	if len(r.Xattrs) > 0 {
		e.Xattrs = map[string]string{}
	}
	for _, pair := range r.Xattrs {
		e.Xattrs[string(pair[0])] = string(pair[1])
	}
	return e
}

// ReadFiles mounts the volume's own directory, as ask does.
func (s storage) ReadFiles(ctx context.Context, volume, dir string, visit filestore.Visit) error {
	i, err := s.info(ctx, volume)
	if err != nil {
		return err
	}
	t := transfer{as: s, verb: "read", root: i.Path, dir: "/" + dir}
	t.killed = func(ctx context.Context) { _ = s.subvolume(ctx, nil, "evict", volume, s.user) } // Otherwise the session times out.
	return t.run(ctx, func(program io.ReadWriter) error {
		in := bufio.NewReaderSize(program, pipeBuffer)
		for {
			var r *record
			line, err := in.ReadBytes('\n')
			if err != nil {
				return err
			}
			if err := json.Unmarshal(line, &r); err != nil || r == nil {
				return err
			}
			if err := visit(r.entry(), io.LimitReader(in, r.Size)); err != nil {
				return err
			}
		}
	})
}

// WriteFiles uses the volume's own key, so Ceph too keeps it from writing anywhere else. Revoke ends a session that is left.
func (s storage) WriteFiles(ctx context.Context, volume string, walk filestore.Walk) error {
	backing, err := s.Grant(ctx, volume)
	if err != nil {
		return err
	}
	t := transfer{as: s, verb: "write", root: backing.Path, dir: "/", killed: func(context.Context) {}}
	t.as.user, t.as.key = backing.User, backing.Key
	return t.run(ctx, func(program io.ReadWriter) error {
		out := bufio.NewWriterSize(program, pipeBuffer)
		lines := json.NewEncoder(out)
		err := walk(func(e filestore.Entry, content io.Reader) error {
			if err := lines.Encode(recordOf(e)); err != nil {
				return err
			}
			_, err := io.Copy(out, content)
			return err
		})
		if err == nil {
			err = lines.Encode(nil)
		}
		if err != nil {
			return err
		}
		return out.Flush()
	})
}
