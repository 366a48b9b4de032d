package images

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
)

func extractBytes(file []byte, limit int64) ([]byte, error) {
	var out bytes.Buffer
	_, err := extract(io.NewSectionReader(bytes.NewReader(file), 0, int64(len(file))), &out, limit)
	return out.Bytes(), err
}

const smallOVF = `<Envelope><References><File id="f" href="d.vmdk"/></References><DiskSection><Disk fileRef="f"/></DiskSection></Envelope>`

var smallDisk = strings.Repeat("a small disk ", 100)

// smallContainers returns an OVA, and the disk in each compression.
func smallContainers(t testing.TB) map[string][]byte {
	testenv.NeedImageTools(t)
	var ova bytes.Buffer
	w := tar.NewWriter(&ova)
	manifest := fmt.Sprintf("SHA256(d.vmdk)= %x\n", sha256.Sum256([]byte(smallDisk)))
	for _, member := range [][2]string{{"vm.ovf", smallOVF}, {"d.vmdk", smallDisk}, {"vm.mf", manifest}} {
		_ = w.WriteHeader(&tar.Header{Name: member[0], Size: int64(len(member[1]))})
		_, _ = w.Write([]byte(member[1]))
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	files := map[string][]byte{"tar": ova.Bytes()[:ova.Len()-sector]} // One end-of-archive block is enough.
	// Small windows keep the fuzzer fast, because a decoder allocates one for each input.
	for _, tool := range []string{"gzip", "bzip2 -1", "zstd --zstd=wlog=10", "xz -0 --block-size=500"} {
		cmd := exec.Command("sh", "-c", tool)
		cmd.Stdin = strings.NewReader(smallDisk)
		out, err := cmd.Output()
		if err != nil {
			t.Fatal(err)
		}
		files[tool] = out
	}
	return files
}

// Decoders tend to take the end of the input at a block boundary for the end of the data.
func TestAContainerIsRefusedWhereverItIsTruncated(t *testing.T) {
	for name, file := range smallContainers(t) {
		if disk, err := extractBytes(file, 1<<20); err != nil || string(disk) != smallDisk {
			t.Errorf("%s: %v", name, err)
		}
		for n := range len(file) {
			if !isContainer(bytes.NewReader(file[:n])) {
				continue
			}
			if _, err := extractBytes(file[:n], 1<<20); err == nil || !strings.Contains(err.Error(), "truncated") {
				t.Errorf("%s, %d of %d bytes: %v", name, n, len(file), err)
			}
		}
	}
}

func FuzzExtract(f *testing.F) {
	for _, file := range smallContainers(f) {
		f.Add(file)
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		const limit = 1 << 16
		disk, err := extractBytes(file, limit)
		if len(disk) > limit || err != nil && !hcp.IsCode(err, hcp.CodeInvalidRequest) && !hcp.IsCode(err, hcp.CodePayloadTooLarge) {
			t.Errorf("%d bytes, %v", len(disk), err)
		}
	})
}

func FuzzParseOVF(f *testing.F) {
	f.Add([]byte(smallOVF))
	f.Fuzz(func(t *testing.T, text []byte) {
		if _, err := parseOVF(text, "."); err != nil && !hcp.IsCode(err, hcp.CodeInvalidRequest) {
			t.Error(err)
		}
	})
}

func FuzzCheckTables(f *testing.F) {
	testenv.NeedImageTools(f)
	formats := []hcp.ImageFormat{hcp.FormatQCOW2, hcp.FormatVMDK, hcp.FormatVHDX, formatVHD, formatVDI, hcp.FormatRaw}
	// Large inputs slow the fuzzer down, so it only varies the start of a file's tables.
	start := map[hcp.ImageFormat]int{hcp.FormatVHDX: 192 << 10}
	for i, format := range formats {
		path := filepath.Join(f.TempDir(), "d")
		args := []string{"create", "-f", string(format), path, "64k"}
		if format == hcp.FormatQCOW2 {
			args = append(args, "-o", "cluster_size=512")
		}
		if out, err := exec.Command("qemu-img", args...).CombinedOutput(); err != nil {
			f.Fatalf("%v: %s", err, out)
		}
		file, err := os.ReadFile(path)
		if err != nil {
			f.Fatal(err)
		}
		if err := checkTables(bytes.NewReader(file), int64(len(file)), format); err != nil {
			f.Fatalf("an empty %s disk: %v", format, err)
		}
		f.Add(file[start[format]:min(len(file), start[format]+4096)], uint8(i))
	}
	f.Fuzz(func(t *testing.T, tables []byte, i uint8) {
		format := formats[int(i)%len(formats)]
		file := append(make([]byte, start[format]), tables...)
		err := checkTables(bytes.NewReader(file), int64(len(file)), format)
		if err != nil && !hcp.IsCode(err, hcp.CodeInvalidRequest) {
			t.Error(err)
		}
	})
}
