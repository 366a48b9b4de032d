package images

import (
	"archive/tar"
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/text/checksum"
	"github.com/lotuscloud/hcp/internal/text/textfile"
)

const (
	maxMembers        = 1024
	maxNameLength     = 1024
	maxDescriptorSize = 4 << 20  // of an OVF descriptor or a manifest
	archiveOverhead   = 64 << 20 // what an archive may hold besides a disk of the maximum size
)

var diskName = regexp.MustCompile(`(?i)\.(qcow2|img|raw|vmdk|vhdx?|vdi)(\.(gz|xz|bz2|zst))?$`)

func isTar(head []byte) bool {
	return len(head) > 262 && bytes.HasPrefix(head[257:], []byte("ustar")) && !hasBootSignature(head)
}

// walkTar visits the regular files of an archive. Names are never used as paths, and links
// are not followed.
func walkTar(r io.Reader, limit int64, visit func(name string, content io.Reader) error) error {
	in := &meter{r: r, limit: limit, overhead: archiveOverhead}
	members, remaining := tar.NewReader(in), limit+archiveOverhead
	for range maxMembers + 1 {
		before := in.n
		h, err := members.Next()
		switch {
		case err == io.EOF && in.n-before < sector: // no end-of-archive block
			return truncated()
		case err == io.EOF: // The checksum of a compressed stream comes last.
			_, err = io.Copy(io.Discard, in)
			return err
		case err != nil && !errors.Is(err, tar.ErrInsecurePath):
			return decodeError("tar", err)
		case h.Size > remaining: // Sparse files expand without reading from in.
			return unpackedTooLarge(limit)
		case len(h.Name) > maxNameLength:
			return badImage("a file name in the archive is too long")
		}
		remaining -= max(h.Size, 0)
		content, name := decoder{members, "tar"}, path.Clean(h.Name)
		isFile := h.Typeflag == tar.TypeReg || h.Typeflag == tar.TypeGNUSparse
		if isFile && !strings.HasPrefix(path.Base(name), "._") { // macOS stores attributes in ._NAME
			if err := visit(name, content); err != nil {
				return err
			}
		}
		if _, err := io.Copy(io.Discard, content); err != nil {
			return err
		}
	}
	return badImage(fmt.Sprintf("the archive has more than %d entries", maxMembers))
}

// archive collects the contents of a tar file or an OVA, and writes its only disk to out.
type archive struct {
	out      io.Writer
	limit    int64
	disk     string
	ovf      ovf
	manifest []checksum.Sum // File is the path in the archive
}

func (a *archive) add(name string, content io.Reader) error {
	switch ext := strings.ToLower(path.Ext(name)); ext {
	case ".ovf", ".mf":
		text, err := readDescriptor(name, content)
		if err != nil {
			return err
		}
		if ext == ".mf" {
			return a.addManifest(name, text)
		}
		a.ovf, err = parseOVF(text, path.Dir(name))
		return err
	case ".iso", ".nvram":
		return nil
	}
	if a.ovf.disk != "" && name != a.ovf.disk { // for example a floppy image
		return nil
	}
	s, err := peek(content)
	if err != nil || !diskName.MatchString(name) && name != a.ovf.disk && formatOf(s.head) == "" && !hasBootSignature(s.head) {
		return err
	}
	if a.disk != "" {
		return severalDisks(fmt.Sprintf("the archive contains more than one disk (%q and %q)", a.disk, name))
	}
	a.disk = name
	if s, err = decompress(s); err != nil {
		return err
	}
	return copyDisk(a.out, s, a.limit)
}

func readDescriptor(name string, content io.Reader) ([]byte, error) {
	raw, err := io.ReadAll(io.LimitReader(content, maxDescriptorSize+1))
	if err != nil {
		return nil, err
	}
	text, err := textfile.Decode(raw)
	if err != nil || len(raw) > maxDescriptorSize {
		return nil, badImage(fmt.Sprintf("%q in the archive is not a text file of at most 4 MiB", name)).WithCause(err)
	}
	return text, nil
}

func (a *archive) addManifest(name string, text []byte) error {
	if a.manifest != nil {
		return badImage("the archive contains more than one manifest")
	}
	a.manifest = checksum.Parse(string(text))
	lines := bytes.FieldsFunc(text, func(r rune) bool { return r == '\n' })
	lines = slices.DeleteFunc(lines, func(line []byte) bool { return len(bytes.TrimSpace(line)) == 0 })
	isUnsupported := func(s checksum.Sum) bool { return s.Algorithm.New() == nil }
	if len(a.manifest) != len(lines) || len(lines) > maxMembers || slices.ContainsFunc(a.manifest, isUnsupported) {
		return badImage(fmt.Sprintf("the manifest %q is not a list of SHA-1, SHA-256 or SHA-512 checksums", name))
	}
	for i, sum := range a.manifest {
		a.manifest[i].File = path.Join(path.Dir(name), sum.File)
	}
	// A manifest cannot contain its own checksum, but some list themselves anyway.
	a.manifest = slices.DeleteFunc(a.manifest, func(s checksum.Sum) bool { return s.File == name })
	return nil
}

// checkComplete requires the disk. Some of VMware's manifests list files that were never
// exported, so other files may be missing.
func (a *archive) checkComplete() error {
	if a.ovf.disk != "" && a.ovf.disk != a.disk {
		return badImage(fmt.Sprintf("the OVF descriptor refers to the disk %q, which is not in the archive", a.ovf.disk))
	}
	if a.disk == "" {
		return badImage("the archive contains no disk").WithHint("import a disk image, not a root file system or container archive")
	}
	return nil
}

// verify compares a file with its entry in the manifest.
func (a *archive) verify(name string, content io.Reader) error {
	i := slices.IndexFunc(a.manifest, func(s checksum.Sum) bool { return s.File == name })
	if i < 0 {
		return nil
	}
	h := a.manifest[i].Algorithm.New()
	if _, err := io.Copy(h, content); err != nil {
		return err
	}
	if hex.EncodeToString(h.Sum(nil)) != a.manifest[i].Hex {
		return hcp.Errorf(hcp.CodeInvalidRequest, "checksum_mismatch", "%q does not match its checksum in the OVA manifest", name).
			WithHint(checkFileHint)
	}
	return nil
}

func severalDisks(why string) error {
	return badImage(why).WithHint("an image has exactly one disk: extract the boot disk with tar and import that file")
}
