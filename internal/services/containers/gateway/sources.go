//go:build linux

package gateway

import (
	"archive/tar"
	"archive/zip"
	"context"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/lotuscloud/hcp/internal/platform/atomicfile"
	"github.com/lotuscloud/hcp/internal/services/containers/fleet"
	"github.com/lotuscloud/hcp/internal/services/containers/workload"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
)

//go:embed runtimes/python.py runtimes/nodejs.mjs
var runtimes embed.FS

// sources has the archives of all listed revisions on disk, so that functions start while hcpd is down.
type sources struct {
	dir  string
	call agent.Call
}

// fetch downloads the missing archives, and deletes the unused ones.
func (s *sources) fetch(ctx context.Context, c workload.Config) error {
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return err
	}
	files, err := os.ReadDir(s.dir)
	wanted := map[string]*workload.Source{}
	for _, app := range c.Apps {
		for _, r := range app.Revisions {
			if r.Source != nil {
				wanted[r.Source.SHA256] = r.Source
			}
		}
	}
	for _, file := range files {
		if wanted[file.Name()] == nil {
			err = errors.Join(err, os.Remove(filepath.Join(s.dir, file.Name())))
		}
		delete(wanted, file.Name())
	}
	for _, source := range wanted {
		if downloadErr := s.download(ctx, *source); downloadErr != nil {
			fault := agent.Fault{Reason: workload.SourceUnavailable, Message: "the member cannot fetch the function source " + source.ID}
			err = errors.Join(err, fault, downloadErr)
		}
	}
	return err
}

func (s *sources) download(ctx context.Context, source workload.Source) error {
	var archive []byte
	for i := range source.Parts {
		var part []byte
		if err := s.call(ctx, workload.CallSource, workload.SourcePart{ID: source.ID, Part: i}, &part); err != nil {
			return err
		}
		archive = append(archive, part...)
	}
	if sum := sha256.Sum256(archive); hex.EncodeToString(sum[:]) != source.SHA256 {
		return errors.New("the archive does not have its checksum")
	}
	return atomicfile.WriteFile(filepath.Join(s.dir, source.SHA256), archive, atomicfile.OwnerOnly)
}

// writeTar converts an archive, and adds the servers. It writes only regular files with local names, which every user can read.
func (s *sources) writeTar(w io.Writer, sum string) error {
	archive, err := zip.OpenReader(filepath.Join(s.dir, sum))
	if err != nil {
		return err
	}
	defer func() { _ = archive.Close() }()
	out := tar.NewWriter(w)
	add := func(name string, info fs.FileInfo, open func() (io.ReadCloser, error)) error {
		header := &tar.Header{Name: name, Size: info.Size(), Mode: 0o644, ModTime: info.ModTime(), Format: tar.FormatGNU}
		if info.Mode()&0o111 != 0 {
			header.Mode = 0o755
		}
		content, err := open()
		if err != nil {
			return err
		}
		if err = out.WriteHeader(header); err == nil {
			_, err = io.Copy(out, content)
		}
		return errors.Join(err, content.Close())
	}
	for _, file := range archive.File {
		name := path.Clean(file.Name)
		if top, _, _ := strings.Cut(name, "/"); file.Mode().IsRegular() && filepath.IsLocal(name) && top != fleet.ServerDir {
			if err := add(name, file.FileInfo(), file.Open); err != nil {
				return err
			}
		}
	}
	servers, err := runtimes.ReadDir("runtimes")
	for _, server := range servers {
		info, _ := server.Info() // An embedded file has it.
		open := func() (io.ReadCloser, error) { return runtimes.Open("runtimes/" + server.Name()) }
		err = errors.Join(err, add(fleet.ServerDir+"/"+server.Name(), info, open))
	}
	return errors.Join(err, out.Close())
}
