// Package luks makes the LUKS1 header of an encrypted volume with qemu-img, and keeps a label in the unused bytes between
// the header's fields and its first key slot. It does no cryptography itself. Start reading at NewHeader.
package luks

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// HeadBytes is how much of a volume Label usually needs. The first key slot starts there.
const HeadBytes = 4096

const (
	magic           = "LUKS\xba\xbe\x00\x01" // It ends in the version.
	payloadOffsetAt = 104
	firstSlotAt     = 248 // The field that has the offset of the first key slot.
	labelAt         = 1024
	sectorBytes     = 512
	labelBytes      = HeadBytes - labelAt
	// spareLabelAt is behind the key slots, because cryptsetup erases the first label when it restores a header.
	spareLabelAt = hcp.EncryptionHeaderBytes - labelBytes

	// formatTries allows for QEMU's benchmark, which fails if its first round falls between two ticks of the CPU clock.
	formatTries = 10
)

// NewHeader returns hcp.EncryptionHeaderBytes with a new random data key that the passphrase opens.
func NewHeader(ctx context.Context, passphrase, label []byte) ([]byte, error) {
	if len(label) > labelBytes {
		return nil, fmt.Errorf("a label of %d bytes does not fit in a LUKS header", len(label))
	}
	made, err := format(ctx, passphrase)
	if err != nil {
		return nil, err
	}
	if len(made) < HeadBytes || len(made) > spareLabelAt || !bytes.HasPrefix(made, []byte(magic)) ||
		binary.BigEndian.Uint32(made[firstSlotAt:]) < HeadBytes/sectorBytes {
		return nil, errors.New("qemu-img made a LUKS header with an unknown layout")
	}
	header := make([]byte, hcp.EncryptionHeaderBytes)
	copy(header, made)
	copy(header[labelAt:], label)
	copy(header[spareLabelAt:], label)
	// QEMU starts the data right after the key slots. A fixed offset aligns it, and does not depend on QEMU's version.
	binary.BigEndian.PutUint32(header[payloadOffsetAt:], hcp.EncryptionHeaderBytes/sectorBytes)
	return header, nil
}

// format returns an image without data. The passphrase must be random, because its key derivation takes only 10 ms.
func format(ctx context.Context, passphrase []byte) ([]byte, error) {
	dir, err := os.MkdirTemp("", "hcp-luks-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	for try := 1; ; try++ {
		cmd := exec.CommandContext(ctx, "qemu-img", "create", "-q", "-f", "luks", "--object", "secret,id=passphrase,file=/dev/stdin",
			"-o", "key-secret=passphrase,cipher-alg=aes-256,cipher-mode=xts,ivgen-alg=plain64,hash-alg=sha256,iter-time=10", "header", "0")
		cmd.Dir, cmd.Env, cmd.Stdin = dir, []string{"LC_ALL=C"}, bytes.NewReader(passphrase)
		said, err := cmd.CombinedOutput()
		if err == nil {
			return os.ReadFile(filepath.Join(dir, "header"))
		}
		if try == formatTries || !bytes.Contains(said, []byte("Unable to get accurate CPU usage")) {
			return nil, fmt.Errorf("qemu-img create: %w: %s", err, bytes.TrimSpace(said))
		}
	}
}

// Label returns the label from the start of a volume, or nil if that is not a header with a label. Given the whole header, it
// falls back on the spare label.
func Label(head []byte) []byte {
	for _, at := range []int{labelAt, spareLabelAt} {
		if len(head) >= at+labelBytes && bytes.HasPrefix(head, []byte(magic)) && head[at] != 0 {
			label, _, _ := bytes.Cut(head[at:at+labelBytes], []byte{0})
			return label
		}
	}
	return nil
}
