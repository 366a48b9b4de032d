package proxmox

import (
	"context"
	"fmt"
	"io"
	"path"
	"strings"

	"github.com/lotuscloud/hcp/drivers"
)

// uploadDisk puts a file into an import storage, and verifies its checksum on the node. It prefers SSH, because the API
// wants the checksum first and hangs up after five idle seconds, so that a stream would have to be stored beforehand.
func (d *Driver) uploadDisk(ctx context.Context, node, name string, f drivers.DiskFile) (volume string, _ error) {
	brief, cancel := d.bounded(ctx)
	storage, err := d.storeFor(brief, node, "import", d.opts.importStorage)
	cancel()
	if err != nil {
		return "", surelyNot(err)
	}
	volume = storage + ":import/" + name
	sh, err := d.openShell(ctx, node)
	if err != nil {
		if d.ssh != nil {
			d.log.WarnContext(ctx, "uploading a disk through the API, because SSH is unavailable", "node", node, "error", err)
		}
		return volume, d.postDisk(ctx, node, storage, name, f)
	}
	defer sh.close()
	if err := drivers.MaySend(ctx); err != nil {
		return "", err
	}
	if err = sh.putFile(volume, f); err != nil {
		brief, cancel := d.bounded(ctx)
		defer cancel()
		_ = d.removeFile(brief, node, volume) // Otherwise the next upload or the delete removes it.
	}
	return volume, err
}

func (d *Driver) postDisk(ctx context.Context, node, storage, name string, f drivers.DiskFile) error {
	upid, err := d.upload(ctx, node, storage, "import", file{name: name, size: f.Size, content: io.NewSectionReader(f.Content, 0, f.Size),
		fields: [][2]string{{"checksum-algorithm", "sha256"}, {"checksum", f.SHA256()}}})
	if err == nil {
		err = d.await(ctx, upid)
	}
	if err != nil && strings.Contains(err.Error(), "checksum mismatch: got") {
		return drivers.ChecksumMismatch().WithCause(err)
	}
	return fail(err, opChange)
}

// hashedWrite creates the directory, which Proxmox removes with its last file, but not that of a storage that is not mounted.
// Without its option, tee would read the whole input after the storage has filled up.
const hashedWrite = `mkdir "${0%/*}" 2>/dev/null; tee --output-error=exit "$0" | sha256sum`

// putFile writes a file of a storage.
func (s *shell) putFile(volume string, f drivers.DiskFile) error {
	target, err := s.output(nil, "pvesm", "path", volume)
	if err != nil {
		return err
	}
	if !path.IsAbs(target) || path.Base(target) != path.Base(volume) {
		return unsupported.WithCause(fmt.Errorf("node %s locates %s at %q", s.node, volume, target))
	}
	content := io.NewSectionReader(f.Content, 0, f.Size)
	said, err := s.output(content, "bash", "-o", "pipefail", "-c", hashedWrite, target)
	if err != nil {
		return err
	}
	if sum, _, _ := strings.Cut(said, " "); sum == "" || !strings.EqualFold(sum, f.SHA256()) {
		return drivers.ChecksumMismatch().WithCause(fmt.Errorf("node %s received a file with the SHA-256 checksum %q", s.node, sum))
	}
	return nil
}
