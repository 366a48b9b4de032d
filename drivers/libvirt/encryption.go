package libvirt

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strings"

	golibvirt "github.com/digitalocean/go-libvirt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/libvirt/internal/luks"
)

// An encrypted volume is a raw LUKS image, as a file or on RBD, whose header also has the wrapped passphrase. Its name
// says that it is encrypted, and never its content, which the guest controls in a plain raw volume.

const (
	encryptedExt = ".luks"
	// unknownKey stands for the key of a volume with a damaged header, which must not be taken for a plain one.
	unknownKey = "unknown"
)

var errDamagedHeader = hcp.Errorf(hcp.CodeConflict, "encryption_header_damaged", "the header of an encrypted volume is damaged").
	WithHint("copy its data if a running VM has it, or stop that VM and restore the volume from a backup or a snapshot")

func isEncrypted(file string) bool { return strings.HasSuffix(file, encryptedExt) }

func (b block) isEncrypted() bool { return isEncrypted(b.file) }

func encryptedFile(vm hcp.VMID, name string) string {
	return string(vm) + "-data-" + name + encryptedExt
}

// volumeFormat is the format of a data volume's file.
func volumeFormat(file string) string {
	if isEncrypted(file) {
		return "raw"
	}
	return "qcow2"
}

// guestBytes is the size that a guest sees of a disk. libvirt reports an encrypted file with or without its header,
// depending on whether the pool has been refreshed. HCP's sizes are whole GiB, so rounding down covers both.
func guestBytes(file string, reported uint64) uint64 {
	if isEncrypted(file) {
		return reported >> 30 << 30
	}
	return reported
}

// imageBytes is the size of the raw image for a disk of a size.
func imageBytes(file string, guest uint64) uint64 {
	if isEncrypted(file) {
		return guest + hcp.EncryptionHeaderBytes
	}
	return guest
}

// newHeader returns the header of a volume with a new passphrase.
func newHeader(ctx context.Context, keyID string) ([]byte, error) {
	passphrase, wrapped, err := drivers.NewPassphrase(ctx, keyID)
	if err != nil {
		return nil, err
	}
	defer clear(passphrase)
	label, _ := json.Marshal(wrapped) // Strings always encode.
	switch header, err := luks.NewHeader(ctx, passphrase, label); {
	case err == nil:
		return header, nil
	case ctx.Err() != nil:
		return nil, busy.WithCause(err)
	case errors.Is(err, exec.ErrNotFound):
		return nil, hcp.Errorf(hcp.CodeFeatureNotSupported, "tool_missing", "encrypting a volume requires qemu-img, which is not installed").
			WithHint("an operator can install it on every HCP node").WithCause(err)
	default:
		return nil, hcp.Errorf(hcp.CodeInternal, "encryption_failed", "HCP could not create the header of the encrypted volume").
			WithHint("ask the operator to check qemu-img and the temporary directory on the HCP nodes").WithCause(err)
	}
}

func parseHeader(file string, head []byte) (wrapped drivers.WrappedPassphrase, _ error) {
	if json.Unmarshal(luks.Label(head), &wrapped) != nil || wrapped.Key == "" {
		return wrapped, errDamagedHeader.WithCause(fmt.Errorf("%s does not start with a LUKS header that HCP made", file))
	}
	return wrapped, nil
}

// head returns the first bytes of the layer, which may be in use.
func (l diskLayer) head(ctx context.Context, size int) ([]byte, error) {
	if l.rbd != nil {
		return l.rbd.Head(ctx, l.vol.Name, size)
	}
	var head bytes.Buffer
	if err := l.host.streamTo(ctx, &head, func(lv *golibvirt.Libvirt) error {
		return lv.StorageVolDownload(l.vol, io.Discard, 0, uint64(size), 0)
	}); err != nil {
		return nil, surelyNot(fail(err, opRead))
	}
	return head.Bytes(), nil
}

func (l diskLayer) wrappedPassphrase(ctx context.Context) (drivers.WrappedPassphrase, error) {
	head, err := l.head(ctx, luks.HeadBytes)
	if err == nil && luks.Label(head) == nil {
		head, err = l.head(ctx, hcp.EncryptionHeaderBytes)
	}
	if err != nil {
		return drivers.WrappedPassphrase{}, err
	}
	return parseHeader(l.vol.Name, head)
}

// label is wrappedPassphrase for any layer. It is zero for a plain one, and opens nothing if the header is damaged.
func (l diskLayer) label(ctx context.Context) (none drivers.WrappedPassphrase, _ error) {
	name := l.vol.Name
	if l.rbd != nil {
		name, _, _ = strings.Cut(name, "@") // That of a snapshot follows.
	}
	if !isEncrypted(name) {
		return none, nil
	}
	wrapped, err := l.wrappedPassphrase(ctx)
	if err != nil && hcp.AsError(err).Reason == errDamagedHeader.Reason {
		return drivers.WrappedPassphrase{Key: unknownKey, Ciphertext: unknownKey}, nil
	}
	return wrapped, err
}

// key returns the ID of the layer's key, or "" for a plain layer.
func (l diskLayer) key(ctx context.Context) (id string, isLost bool, _ error) {
	wrapped, err := l.label(ctx)
	if err == nil {
		isLost, err = wrapped.IsLost(ctx)
	}
	return wrapped.Key, isLost, err
}

// checkEncrypted keeps anything but an encrypted volume from being written to one.
func checkEncrypted(file drivers.DiskFile) error {
	head := make([]byte, hcp.EncryptionHeaderBytes)
	if _, err := file.Content.ReadAt(head, 0); err != nil && err != io.EOF {
		return err
	}
	_, err := parseHeader("the new content", head)
	return err
}

// layer returns the volume for reading its header.
func (s stored) layer() diskLayer {
	if s.rbd != nil {
		return diskLayer{rbd: s.rbd, vol: golibvirt.StorageVol{Name: rbdName(s.path)}}
	}
	return diskLayer{host: s.host, vol: s.vol}
}

// copyName returns the name of a file that is encrypted if this volume is.
func (s stored) copyName(home hcp.VMID, name string) string {
	if isEncrypted(s.path) {
		return encryptedFile(home, name)
	}
	return volumeFile(home, name)
}
