// Package filetar converts between the files of a share and a PAX tar file, which GNU tar can extract too. Start reading at Write.
package filetar

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/shares/filestore"
)

const xattrPrefix = "SCHILY.xattr."

// The key of a PAX record cannot have an equals sign. GNU tar escapes it in the same way.
var (
	escape   = strings.NewReplacer("%", "%25", "=", "%3D")
	unescape = strings.NewReplacer("%25", "%", "%3D", "=")
)

var typeFlags = map[filestore.EntryType]byte{
	filestore.Directory: tar.TypeDir, filestore.File: tar.TypeReg, filestore.HardLink: tar.TypeLink, filestore.Symlink: tar.TypeSymlink,
	filestore.FIFO: tar.TypeFifo, filestore.CharDevice: tar.TypeChar, filestore.BlockDevice: tar.TypeBlock,
}

// Write writes a tree, and returns the sum of its files' lengths. Equal trees give equal bytes, so restic stores them once.
// It refuses a tree that Read would refuse.
func Write(w io.Writer, walk filestore.Walk) (fileBytes int64, _ error) {
	var c checker
	out, buffer := tar.NewWriter(w), make([]byte, 1<<20)
	err := walk(func(e filestore.Entry, content io.Reader) error {
		if err := c.check(e); err != nil {
			return invalid(err)
		}
		if err := out.WriteHeader(headerOf(e)); err != nil {
			return err
		}
		n, err := io.CopyBuffer(out, content, buffer)
		fileBytes += n
		return err
	})
	if err != nil {
		return 0, err
	}
	return fileBytes, out.Close()
}

func headerOf(e filestore.Entry) *tar.Header {
	h := &tar.Header{
		Format: tar.FormatPAX, Typeflag: typeFlags[e.Type], Name: e.Path, Linkname: e.Link, Size: e.Size,
		Mode: int64(e.Mode), Uid: int(e.UID), Gid: int(e.GID), Devmajor: int64(e.Major), Devminor: int64(e.Minor),
		ModTime: e.ModTime, AccessTime: e.AccessTime, PAXRecords: map[string]string{},
	}
	if e.Type == filestore.Directory {
		h.Name += "/"
	}
	for name, value := range e.Xattrs {
		if isKept(name) {
			h.PAXRecords[xattrPrefix+escape.Replace(name)] = value
		}
	}
	return h
}

// trailerSize is that of the two empty blocks that end a tar file.
const trailerSize = 1024

// Read visits the entries of a tar file, and reads r to its end. Whoever has a repository's key can have written that file,
// so it stops at an entry that could leave the share or exceed maxBytes. It returns the errors of visit, and an *hcp.Error of r,
// unchanged.
func Read(r io.Reader, maxBytes int64, visit filestore.Visit) error {
	var c checker
	counted := &io.LimitedReader{R: r, N: math.MaxInt64}
	in := tar.NewReader(counted)
	for {
		before := counted.N
		h, err := in.Next()
		if errors.Is(err, io.EOF) && before-counted.N < trailerSize { // The file breaks off between two entries.
			return invalid(io.ErrUnexpectedEOF)
		} else if errors.Is(err, io.EOF) && len(c.open) > 0 {
			_, err = io.Copy(io.Discard, r)
			return err
		} else if err != nil {
			return invalid(err)
		}
		e, err := entryOf(h)
		if err == nil {
			err = c.check(e)
		}
		if err != nil {
			return invalid(err)
		}
		if maxBytes -= e.Size; maxBytes < 0 {
			return hcp.Errorf(hcp.CodeConflict, "size_below_usage", "the backup holds more than size_gib").
				WithHint("delete the share, and create it with a larger size_gib")
		}
		if err := visit(e, content{in}); err != nil {
			return err
		}
	}
}

// content reports a file that breaks off as Read does.
type content struct{ from io.Reader }

func (c content) Read(p []byte) (int, error) {
	n, err := c.from.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		err = invalid(err)
	}
	return n, err
}

func entryOf(h *tar.Header) (e filestore.Entry, _ error) {
	for _, n := range []int64{int64(h.Uid), int64(h.Gid), h.Devmajor, h.Devminor} {
		if n < 0 || n > math.MaxUint32 {
			return e, fmt.Errorf("%.200q has an owner or a device number that is out of range", h.Name)
		}
	}
	e = filestore.Entry{
		Path: h.Name, Link: h.Linkname, Mode: uint32(h.Mode & 0o7777), UID: uint32(h.Uid), GID: uint32(h.Gid),
		Major: uint32(h.Devmajor), Minor: uint32(h.Devminor), ModTime: h.ModTime, AccessTime: h.AccessTime, Xattrs: xattrsOf(h),
	}
	for entryType, flag := range typeFlags {
		if flag == h.Typeflag {
			e.Type = entryType
		}
	}
	switch e.Type {
	case "":
		return e, fmt.Errorf("%.200q has the unknown type %q", h.Name, h.Typeflag)
	case filestore.Directory:
		e.Path = strings.TrimSuffix(e.Path, "/")
	case filestore.File:
		e.Size = h.Size
	default:
	}
	return e, nil
}

func xattrsOf(h *tar.Header) (xattrs map[string]string) {
	for key, value := range h.PAXRecords {
		name, isXattr := strings.CutPrefix(key, xattrPrefix)
		if !isXattr || !isKept(name) {
			continue
		}
		if xattrs == nil {
			xattrs = map[string]string{}
		}
		xattrs[unescape.Replace(name)] = value
	}
	return xattrs
}

func invalid(cause error) error {
	if _, isOfSource := errors.AsType[*hcp.Error](cause); isOfSource {
		return cause
	}
	return hcp.Errorf(hcp.CodeVerificationFailed, "invalid_archive", "the backup is not a valid archive of a share: %v", cause).
		WithHint("use another backup, and tell the operator")
}
