package diskcopy

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/compute/diskfile"
)

const (
	qemuImg = "qemu-img"
	virtV2V = "virt-v2v"

	qemuImgMemory = 8 << 30
)

// checkHeader refuses a file that would make qemu-img open another one, which could be any file of this node. It
// also refuses a backing chain that differs from the headers, which would silently change the disk's content.
func checkHeader(f io.ReaderAt, format hcp.ImageFormat, isOverlay bool) error {
	head := make([]byte, 21*512) // QEMU looks for the parent of a VMDK in the 20 sectors after the header.
	if _, err := f.ReadAt(head, 0); err != nil && err != io.EOF {
		return scratchError(err)
	}
	switch format {
	case hcp.FormatRaw, hcp.FormatVHDX:
	case hcp.FormatQCOW2:
		const externalData = 1 << 2
		if binary.BigEndian.Uint32(head[4:]) != 2 && binary.BigEndian.Uint64(head[72:])&externalData != 0 {
			return invalidDisk("it keeps its data in another file")
		}
		if hasBackingFile := binary.BigEndian.Uint64(head[8:]) != 0 && binary.BigEndian.Uint32(head[16:]) != 0; hasBackingFile != isOverlay {
			return invalidDisk("its backing chain differs from what the hypervisor reports")
		}
	case hcp.FormatVMDK:
		if !bytes.HasPrefix(head, []byte("KDMV")) || binary.LittleEndian.Uint64(head[12:]) == 0 || bytes.Contains(head, []byte("parentFileNameHint")) {
			return invalidDisk("it keeps its data in another file")
		}
	default:
		return invalidDisk("its format is not supported")
	}
	return nil
}

// imageSpec names each layer with its format and its backing file, so that qemu-img takes neither from the content.
func imageSpec(layers []layer) string {
	var node map[string]any
	for _, l := range layers {
		above := map[string]any{"driver": l.format, "file": map[string]string{"driver": "file", "filename": l.name}}
		if l.format == hcp.FormatQCOW2 || l.format == hcp.FormatVMDK {
			above["backing"] = node
		}
		node = above
	}
	spec, _ := json.Marshal(node) // It has only strings and maps.
	return "json:" + string(spec)
}

// convert replaces the layers with one standalone file that has exactly the target's size.
func (t *transfer) convert(ctx context.Context, to layer) error {
	if len(t.layers) == 0 {
		return invalidDisk("the hypervisor sent no data")
	}
	if only := t.layers[0]; len(t.layers) == 1 && only.format == hcp.FormatRaw && to.format == hcp.FormatRaw {
		if info, err := os.Stat(filepath.Join(t.dir, only.name)); err == nil && info.Size() == t.size() {
			return nil
		}
	}
	if err := t.create(ctx, to); err != nil {
		return err
	}
	tool := diskfile.Tool{Path: qemuImg, Memory: qemuImgMemory, Stdout: conversionProgress{t.monitor}}
	if err := t.runTool(ctx, tool, invalidDisk("it is damaged, encrypted, or larger than its recorded size"),
		"convert", "-p", "-n", "--target-is-zero", "-O", string(to.format), imageSpec(t.layers), to.name); err != nil {
		return err
	}
	return t.replaceLayers(to)
}

// create writes an empty image that has the target's size.
func (t *transfer) create(ctx context.Context, l layer) error {
	args := []string{"create", "-q", "-f", string(l.format)}
	switch l.format {
	case hcp.FormatVMDK:
		args = append(args, "-o", "subformat=streamOptimized")
	case hcp.FormatVHDX: // With the default of 8 MiB or more, scattered data takes many times its size.
		args = append(args, "-o", "block_size=1M")
	}
	return t.runTool(ctx, diskfile.Tool{Path: qemuImg, Memory: qemuImgMemory}, invalidDisk("qemu-img cannot create the target"),
		append(args, l.name, fmt.Sprint(t.size()))...)
}

// convertGuest installs virtio drivers in the guest. virt-v2v reads the guest's file systems inside a VM of its own.
func (t *transfer) convertGuest(ctx context.Context) error {
	flat := layer{"flat", hcp.FormatQCOW2}
	if err := t.convert(ctx, flat); err != nil {
		return err
	}
	tool := diskfile.Tool{Path: virtV2V, Memory: 64 << 30,
		Env: []string{"PATH=" + os.Getenv("PATH"), "HOME=" + t.dir, "TMPDIR=" + t.dir, "VIRT_V2V_TMPDIR=" + t.dir, "LIBGUESTFS_BACKEND=direct"}}
	if drivers, isSet := os.LookupEnv("VIRTIO_WIN"); isSet {
		tool.Env = append(tool.Env, "VIRTIO_WIN="+drivers)
	}
	if err := t.runTool(ctx, tool, unconvertedGuest("virt-v2v cannot convert the guest"),
		"-i", "disk", "-if", "qcow2", flat.name, "--root", "first", "-o", "local", "-os", t.dir, "-of", "qcow2", "-on", "guest"); err != nil {
		return err
	}
	// Without drivers for the guest, virt-v2v still succeeds, and describes a domain with an IDE disk.
	var domain struct {
		Target struct {
			Bus string `xml:"bus,attr"`
		} `xml:"devices>disk>target"`
	}
	description, err := os.ReadFile(filepath.Join(t.dir, "guest.xml"))
	if err == nil {
		err = xml.Unmarshal(description, &domain)
	}
	if err != nil || domain.Target.Bus != "virtio" {
		return unconvertedGuest("virt-v2v installed no virtio driver in the guest").WithCause(err)
	}
	return t.replaceLayers(layer{"guest-sda", hcp.FormatQCOW2})
}

func unconvertedGuest(why string) *hcp.Error {
	return hcp.Errorf(hcp.CodeConflict, "guest_conversion", "%s", why).
		WithHint("an operator can check virt-v2v and virtio-win on the node, or install the drivers in the guest and pass --no-convert --drivers-installed")
}

func (t *transfer) replaceLayers(with layer) error {
	for _, l := range t.layers {
		if err := os.Remove(filepath.Join(t.dir, l.name)); err != nil {
			return scratchError(err)
		}
	}
	t.layers = []layer{with}
	return nil
}

// runTool runs a program in the transfer's directory. failure is the error if the program itself fails.
func (t *transfer) runTool(ctx context.Context, tool diskfile.Tool, failure *hcp.Error, args ...string) error {
	path, err := exec.LookPath(tool.Path)
	if err != nil {
		return hcp.Errorf(hcp.CodeFeatureNotSupported, "tool_missing", "converting a disk requires %s, which is not installed", tool.Path).
			WithHint("an operator can install it on every HCP node").WithCause(err)
	}
	tool.Path, tool.Dir, tool.Output, tool.Timeout = path, t.dir, max(t.fileLimit(), 8<<30), 48*time.Hour
	switch err := tool.Run(ctx, args...); {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return interrupted(ctx.Err())
	case errors.Is(err, syscall.ENOSPC):
		return scratchError(err)
	default:
		return failure.WithCause(err)
	}
}

// conversionProgress reads the lines of qemu-img convert -p, such as "    (12.50/100%)\r".
type conversionProgress struct{ monitor *monitor }

func (p conversionProgress) Write(lines []byte) (int, error) {
	var percent int64
	if _, err := fmt.Sscanf(string(lines[bytes.LastIndexByte(lines, '(')+1:]), "%d.", &percent); err == nil {
		p.monitor.report(converting, percent, 100)
	}
	return len(lines), nil
}
