package proxmox

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/internal/rawread"
)

// overlayForm matches a linked clone on file storage: STORAGE:VMID/BASE/VMID/NAME.
var overlayForm = regexp.MustCompile(`^[^:]+:((\d+)/base-[^/]+)/\d+/[^/]+$`)

// image is a volume as its node describes it.
type image struct {
	volume string
	Path   string          `json:"path"`
	Format hcp.ImageFormat `json:"format"`
	Size   word            `json:"size"`
}

func (d *Driver) describe(ctx context.Context, node, volume string) (image, error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	i := image{volume: volume}
	err := d.api.get(ctx, apiPath("nodes", node, "storage", storageOf(volume), "content", volume), nil, &i)
	return i, surelyNot(err)
}

// formatOf returns the format in a volume's name. Every storage plugin derives it from there.
func formatOf(volume string) hcp.ImageFormat {
	if ext := path.Ext(volume); ext == ".qcow2" || ext == ".vmdk" {
		return hcp.ImageFormat(ext[1:])
	}
	return hcp.FormatRaw
}

// stopped returns the VM's machine if it is stopped and not locked. It holds nothing that would
// delay other calls during a transfer.
func (d *Driver) stopped(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (found *machine, err error) {
	_, err = d.switching(ctx, tok, ref, func(_ context.Context, m *machine, s state) (drivers.Task, error) {
		if found = m; s.power() != hcp.PowerStopped {
			return drivers.Task{}, notStopped
		}
		return drivers.Task{}, m.mustRest()
	})
	return found, err
}

// ReadDisk streams the disk over SSH, because the API has no export.
func (d *Driver) ReadDisk(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string, receive func(drivers.DiskLayer) error) error {
	return rawread.Deliver(ctx, receive, func(receive rawread.Receiver) error { return d.readDisk(ctx, tok, ref, name, receive) })
}

func (d *Driver) readDisk(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string, receive rawread.Receiver) error {
	m, err := d.stopped(ctx, tok, ref)
	if err != nil {
		return err
	}
	node, layers, err := d.layersOf(ctx, m, tok.VM, name)
	if err != nil {
		return err
	}
	kinds, err := d.storageKinds(ctx, node)
	if err != nil {
		return err
	}
	top := layers[len(layers)-1]
	if err := kinds.checkTransfer(top); err != nil {
		return err
	}
	// Without snapshots, an image on LVM is complete, and is sent as it is.
	if err := d.exportLayers(ctx, node, layers, kinds.isChain(top) && (!isLVMImage(top) || m.conf["parent"] != ""), receive); err != nil {
		return err
	}
	_, err = d.stopped(ctx, tok, ref) // The copy is inconsistent if an administrator has started the VM.
	return err
}

// exportLayers passes each volume to receive. The parts of a snapshot chain are not listed as volumes, so the node
// reads such a disk through its newest part. It does the same with every qcow2 image for a drivers.RawRead.
func (d *Driver) exportLayers(ctx context.Context, node string, layers []string, isChain bool, receive func(drivers.DiskLayer) error) error {
	sh, err := d.openShell(ctx, node)
	if err != nil {
		return err
	}
	defer sh.close()
	_, wantsRaw := drivers.RawReadOf(ctx)
	flattens := isChain || wantsRaw && formatOf(layers[len(layers)-1]) == hcp.FormatQCOW2
	if flattens {
		layers = layers[len(layers)-1:]
	}
	for _, volume := range layers {
		if err := sh.withActive(volume, func() error { return d.export(ctx, sh, volume, flattens, receive) }); err != nil {
			return err
		}
	}
	return nil
}

// layersOf returns the volumes that make up a disk, the base first, and a node that can read them.
func (d *Driver) layersOf(ctx context.Context, m *machine, vm hcp.VMID, name string) (node string, layers []string, err error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	one, isAttached, err := m.conf.diskNamed(ctx, vm, name)
	if err != nil {
		return "", nil, err
	}
	node, volume := m.node, one.volume
	if !isAttached {
		v, err := d.findVolume(ctx, vm, m, name)
		if v == nil {
			return "", nil, cmp.Or(err, error(hcp.NotFound("volume")))
		}
		node, volume = v.node, v.volume
	}
	for {
		layers = slices.Insert(layers, 0, volume)
		base := overlayForm.FindStringSubmatch(volume)
		if base == nil {
			return node, layers, nil
		}
		// Only the listing has the full name of a base that is itself a linked clone.
		list, err := d.content(ctx, node, storageOf(volume), url.Values{"content": {"images"}, "vmid": {base[2]}})
		i := slices.IndexFunc(list, func(e storageEntry) bool {
			return strings.HasSuffix(e.Volume, ":"+base[1]) || strings.HasSuffix(e.Volume, "/"+base[1])
		})
		if i < 0 || slices.Contains(layers, list[i].Volume) {
			return "", nil, cmp.Or(err, error(lacking.WithCause(fmt.Errorf("the base image of %s is not visible to the account", volume))))
		}
		volume = list[i].Volume
	}
}

// diskNamed returns the boot disk or an attached data volume.
func (c config) diskNamed(ctx context.Context, vm hcp.VMID, name string) (one disk, isAttached bool, err error) {
	if name != drivers.BootDisk {
		return c.plugged(ctx, vm, name)
	}
	one, err = c.diskToGrow()
	return one, err == nil, err
}

// isLVMImage reports whether the volume is a logical volume that holds a qcow2 image.
func isLVMImage(volume string) bool {
	return formatOf(volume) == hcp.FormatQCOW2 && !strings.Contains(volume, "/")
}

// export passes one volume to receive.
func (d *Driver) export(ctx context.Context, sh *shell, volume string, flattens bool, receive func(drivers.DiskLayer) error) error {
	i, err := d.describe(ctx, sh.node, volume)
	if err != nil {
		return err
	}
	if flattens {
		return sh.sendFlattened(i, receive)
	}
	command, hasHeader := i.exportCommand()
	return sh.sendDisk(formatOf(volume), i.Size.number(), hasHeader, receive, command...)
}

// sendDisk passes the output of a command to receive. A header replaces the given size.
func (s *shell) sendDisk(format hcp.ImageFormat, size int64, hasHeader bool, receive func(drivers.DiskLayer) error, command ...string) error {
	layer := drivers.DiskLayer{Format: format}
	return s.stream(func(r io.Reader) error {
		if hasHeader {
			if err := binary.Read(r, binary.LittleEndian, &size); err != nil {
				return fail(err, opRead)
			}
		}
		if layer.Content = r; layer.Format == hcp.FormatRaw { // Otherwise it is the virtual size, not that of the stream.
			layer.Size, layer.Content = size, &exactReader{r, size}
		}
		if err := receive(layer); err != nil {
			return err
		}
		_, err := io.Copy(io.Discard, layer.Content)
		return err
	}, command...)
}

// exportCommand returns the command that writes the volume's bytes to its standard output, and
// whether eight bytes with a size come first.
func (i image) exportCommand() (command []string, hasHeader bool) {
	format := formatOf(i.volume)
	switch {
	case strings.HasPrefix(i.Path, "/dev/zvol/"): // pvesm offers only a replication stream, which only ZFS can read.
		return []string{"dd", "if=" + i.Path, "bs=1M", "status=none"}, false
	case strings.HasPrefix(i.Path, "rbd:"), strings.HasPrefix(i.Path, "/dev/rbd"): // rbd would take a clone's base for a pool.
		_, name, _ := strings.Cut(i.volume, ":")
		return []string{"pvesm", "export", storageOf(i.volume) + ":" + path.Base(name), "raw+size", "-"}, true
	case format == hcp.FormatRaw, isLVMImage(i.volume):
		return []string{"pvesm", "export", i.volume, "raw+size", "-"}, true
	}
	// For raw+size, pvesm would convert the file with qemu-img, which cannot write to a pipe.
	return []string{"pvesm", "export", i.volume, string(format) + "+size", "-", "--with-snapshots", "1"}, true
}

// exactReader fails unless its source has the announced length.
type exactReader struct {
	source io.Reader
	left   int64
}

func (r *exactReader) Read(p []byte) (int, error) {
	n, err := r.source.Read(p)
	if r.left -= int64(n); r.left < 0 || r.left > 0 && errors.Is(err, io.EOF) {
		return n, away.WithCause(errors.New("the exported disk does not have the announced size"))
	}
	return n, err
}
