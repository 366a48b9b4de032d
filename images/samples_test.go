package images_test

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
)

// sourceDisk has an MBR, data at both ends and a hole between. No CHS geometry has its size.
func sourceDisk() []byte {
	disk := make([]byte, 5<<20+3*512)
	random := rand.NewChaCha8([32]byte{})
	_, _ = random.Read(disk[512 : 200<<10])
	copy(disk[200<<10:], bytes.Repeat([]byte("compressible "), 20_000))
	_, _ = random.Read(disk[len(disk)-100<<10:])
	disk[446+4], disk[510], disk[511] = 0x83, 0x55, 0xaa
	binary.LittleEndian.PutUint32(disk[446+8:], 1)
	binary.LittleEndian.PutUint32(disk[446+12:], uint32(len(disk)/512-1))
	return disk
}

// samplePrelude defines shell functions for the recipes of sample.
const samplePrelude = `set -e
to() { format=$1; shift; qemu-img convert -f raw -O "$format" "$@" disk.raw d; }
vmdk() { qemu-img convert -f raw -O vmdk -o subformat=streamOptimized disk.raw "${1:-d.vmdk}"; }
twice() { { head -c 300000 disk.raw | "$@"; tail -c +300001 disk.raw | "$@"; } > d; }
poke() { printf "$2" | dd of="${3:-d}" bs=1 seek="$1" conv=notrunc status=none; }
ovf() { cat > vm.ovf <<END
<?xml version="1.0" encoding="UTF-8"?>
<Envelope xmlns="http://schemas.dmtf.org/ovf/envelope/1" xmlns:ovf="http://schemas.dmtf.org/ovf/envelope/1" xmlns:vmw="urn:vmw" xmlns:vbox="urn:vbox">
<References><File ovf:id="f1" ovf:href="$1"/></References>
<DiskSection><Disk ovf:diskId="d1" ovf:fileRef="f1"/>$3</DiskSection>
<VirtualSystem ovf:id="vm">$2</VirtualSystem></Envelope>
END
}
`

// sample runs a shell recipe that turns disk.raw into the file d, and returns that file.
func sample(t *testing.T, disk []byte, recipe string) []byte {
	t.Helper()
	testenv.NeedImageTools(t)
	cmd := exec.Command("sh", "-c", samplePrelude+recipe)
	cmd.Dir = t.TempDir()
	if err := os.WriteFile(filepath.Join(cmd.Dir, "disk.raw"), disk, 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", recipe, err, out)
	}
	file, err := os.ReadFile(filepath.Join(cmd.Dir, "d"))
	if err != nil {
		t.Fatal(err)
	}
	return file
}

func detectFormat(i *hcp.Image) {
	i.File.Format, i.File.DetectFirmware, i.Firmware = "", true, hcp.FirmwareBIOS
}

// upload imports a file, and waits until the import has failed or the cluster has the image.
func (b *bench) upload(file []byte, changes ...func(*hcp.Image)) hcp.Image {
	b.t.Helper()
	i := b.expect(file, "", append(changes, detectFormat)...)
	_ = b.Append(b.t.Context(), i.ID, 0, int64(len(file)), bytes.NewReader(file)) // The record has the error, too.
	return b.awaitEnd(i.ID)
}

func (b *bench) awaitEnd(id hcp.ImageID) hcp.Image {
	b.t.Helper()
	return b.until(id, "failed or copied", func(i hcp.Image) bool {
		return i.State == hcp.ImageFailed || i.Copies[b.cluster].State == hcp.CopyReady || i.Copies[b.cluster].State == hcp.CopyFailed
	})
}

// awaitFiles waits until the image directory has exactly n files, and returns them.
func (b *bench) awaitFiles(id hcp.ImageID, n int) (files []string) {
	b.t.Helper()
	b.until(id, "cleaned up", func(hcp.Image) bool {
		files, _ = filepath.Glob(filepath.Join(b.dir, "images", "*"))
		return len(files) == n
	})
	return files
}

func named(name string) func(*hcp.Image) { return func(i *hcp.Image) { i.Name = name } }
