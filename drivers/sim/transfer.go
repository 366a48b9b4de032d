package sim

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

var (
	_ drivers.DiskReader = (*Driver)(nil)
	_ drivers.DiskWriter = (*Driver)(nil)
)

// maxDiskBytes bounds a compressed disk, because the simulator keeps disks in memory.
const maxDiskBytes = 2 << 20

const taskPollInterval = 20 * time.Millisecond

// SetRetired implements drivers.Retirer.
func (d *Driver) SetRetired(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, isRetired bool) (drivers.Task, error) {
	return d.volume(ctx, simapi.OpRetire, simapi.RetireRequest{Target: ours(tok, ref), Retired: isRetired}, simapi.CodeExists, drivers.NoteAlreadyThere)
}

// Hardware implements drivers.DiskReader.
func (d *Driver) Hardware(ctx context.Context, vm hcp.VMID, ref hcp.ProviderRef) (drivers.Hardware, error) {
	m, err := d.getMarked(ctx, vm, ref)
	if err != nil {
		return drivers.Hardware{}, err
	}
	h := drivers.Hardware{Firmware: hcp.FirmwareBIOS, Bus: drivers.BusVirtio, MACs: m.MACs, SecureBoot: m.SecureBoot, TPM: m.TPM}
	if m.Firmware != "" {
		h.Firmware = hcp.Firmware(m.Firmware)
	}
	return h, nil
}

// ReadDisk implements drivers.DiskReader. A disk that was never written has one sector of zeros.
func (d *Driver) ReadDisk(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, volume string, receive func(drivers.DiskLayer) error) error {
	return d.readContent(ctx, simapi.OpReadDisk, diskRequest(ctx, tok, ref, volume), receive)
}

func (d *Driver) readContent(ctx context.Context, op simapi.Op, request any, receive func(drivers.DiskLayer) error) error {
	var disk simapi.DiskContent
	if err := d.api.call(ctx, op, request, &disk); err != nil {
		return classifyVolume(op, err)
	}
	passphrase := drivers.WrappedPassphrase(disk.Header)
	if len(disk.Gzip) == 0 {
		zeros := strings.NewReader(strings.Repeat("\x00", 512))
		return receive(drivers.DiskLayer{Format: hcp.FormatRaw, Size: 512, Content: zeros, Passphrase: passphrase})
	}
	content, err := gzip.NewReader(bytes.NewReader(disk.Gzip))
	if err != nil {
		return hcp.AsError(err)
	}
	return receive(drivers.DiskLayer{Format: hcp.FormatQCOW2, Content: content, Passphrase: passphrase})
}

// CheckTarget implements drivers.DiskWriter.
func (d *Driver) CheckTarget(_ context.Context, spec drivers.Spec) (drivers.DiskTarget, error) {
	target := drivers.DiskTarget{Format: hcp.FormatQCOW2, Bus: drivers.BusVirtio}
	if err := drivers.RefuseOVN(spec.Networks...); err != nil && !d.hasOVN {
		target.Blockers = []string{hcp.AsError(err).Message}
	}
	return target, nil
}

// WriteDisk implements drivers.DiskWriter.
func (d *Driver) WriteDisk(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, volume string, file drivers.DiskFile) error {
	content, err := compress(file)
	if err != nil {
		return err
	}
	return d.writeContent(ctx, simapi.OpWriteDisk, simapi.WriteDiskRequest{DiskRequest: diskRequest(ctx, tok, ref, volume), DiskContent: content})
}

// compress reads a file into memory and verifies its checksum.
func compress(file drivers.DiskFile) (none simapi.DiskContent, _ error) {
	var packed bytes.Buffer
	zip, sum := gzip.NewWriter(&packed), sha256.New()
	for content := io.NewSectionReader(file.Content, 0, file.Size); packed.Len() <= maxDiskBytes; {
		if _, err := io.CopyN(io.MultiWriter(zip, sum), content, maxDiskBytes); err == io.EOF {
			break
		} else if err != nil {
			return none, hcp.AsError(err)
		}
	}
	_ = zip.Close() // It writes to memory.
	if packed.Len() > maxDiskBytes {
		return none, hcp.Errorf(hcp.CodeNoCapacity, "no_capacity", "the simulated hypervisor keeps at most %d MiB of compressed data per disk", maxDiskBytes>>20)
	}
	if hex.EncodeToString(sum.Sum(nil)) != file.SHA256() {
		return none, drivers.ChecksumMismatch()
	}
	return simapi.DiskContent{Gzip: packed.Bytes(), Header: simapi.VolumeHeader(file.Passphrase)}, nil
}

func (d *Driver) writeContent(ctx context.Context, op simapi.Op, request any) error {
	var a simapi.TaskAnswer
	if err := d.api.call(ctx, op, request, &a); err != nil {
		return classifyVolume(op, err)
	}
	task, err := taskOf(a.Task)
	for err == nil && !task.Done { // Only the delay control makes it a task.
		task.Done, err = d.awaitTask(ctx, task.Ref)
	}
	return err
}

// awaitTask pauses briefly, and reports whether the task has ended.
func (d *Driver) awaitTask(ctx context.Context, task hcp.TaskRef) (isOver bool, err error) {
	pause, cancel := context.WithTimeout(ctx, taskPollInterval)
	defer cancel()
	<-pause.Done()
	switch status, err := d.Poll(ctx, task); {
	case err != nil:
		return false, err
	case status.State == drivers.TaskFailed:
		return true, status.Err
	case status.State == drivers.TaskLost:
		return true, hcp.Errorf(hcp.CodeOutcomeUnknown, "task_lost", "the hypervisor no longer knows the task")
	default:
		return status.State == drivers.TaskDone, nil
	}
}

func diskRequest(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, volume string) simapi.DiskRequest {
	request := simapi.DiskRequest{Target: ours(tok, ref)}
	if volume != drivers.BootDisk {
		request.Volume = volumeID(ctx, tok.VM, volume)
	}
	return request
}
