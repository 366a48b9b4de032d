package qcow2

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/dev/testenv"
)

// folder has the file a.raw, with 3 MiB and a sector, and what a script makes of it.
type folder struct {
	*testing.T
	dir string
}

func newFolder(t *testing.T, script string) folder {
	testenv.NeedTools(t, "qemu-img", "qemu-io")
	f := folder{t, t.TempDir()}
	content := make([]byte, 3<<20+512)
	for i := range 1 << 20 { // It compresses, and no two clusters are the same.
		content[i], content[len(content)-1-i] = byte(rand.N(4)), byte(rand.N(4))
	}
	f.must(os.WriteFile(filepath.Join(f.dir, "a.raw"), content, 0o600))
	f.run(script)
	return f
}

func (f folder) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f folder) run(script string) {
	f.Helper()
	cmd := exec.CommandContext(f.Context(), "sh", "-ec", script)
	cmd.Dir = f.dir
	if out, err := cmd.CombinedOutput(); err != nil {
		f.Fatalf("%s: %v: %s", script, err, out)
	}
}

func (f folder) read(name string) []byte {
	content, err := os.ReadFile(filepath.Join(f.dir, name))
	f.must(err)
	return content
}

func (f folder) open(name string) *Image {
	f.Helper()
	file := bytes.NewReader(f.read(name))
	if strings.HasSuffix(name, ".raw") {
		return Raw(file, file.Size())
	}
	img, err := Open(file)
	f.must(err)
	return img
}

const (
	compress = "qemu-img convert -c -O qcow2 a.raw a.qcow2;"
	overlay  = "qemu-img create -f qcow2 -F qcow2 -b "
	change   = ";qemu-io -c 'write -P 3 7M 513k' -c 'write -z 64k 64k' -c 'write -P 4 4k 512' "
)

func TestAChainHasWhatQEMUReads(t *testing.T) {
	for name, c := range map[string]struct{ script, files string }{
		"raw":                    {"true", "a.raw"},
		"version 2":              {"qemu-img convert -O qcow2 -o compat=0.10 a.raw a.qcow2", "a.qcow2"},
		"small clusters":         {"qemu-img convert -c -O qcow2 -o cluster_size=512 a.raw a.qcow2", "a.qcow2"},
		"large clusters":         {"qemu-img convert -c -O qcow2 -o cluster_size=2M a.raw a.qcow2", "a.qcow2"},
		"zstd":                   {"qemu-img convert -c -O qcow2 -o compression_type=zstd a.raw a.qcow2", "a.qcow2"},
		"preallocated":           {"qemu-img create -f qcow2 -o preallocation=metadata a.qcow2 8M" + change + "a.qcow2", "a.qcow2"},
		"on a raw image":         {"qemu-img create -f qcow2 -F raw -b a.raw b.qcow2 20M" + change + "b.qcow2", "a.raw b.qcow2"},
		"on a compressed image":  {compress + overlay + "a.qcow2 -o cluster_size=4k b.qcow2 20M" + change + "b.qcow2", "a.qcow2 b.qcow2"},
		"smaller than its image": {compress + overlay + "a.qcow2 b.qcow2 2M", "a.qcow2 b.qcow2"},
		"three layers and a snapshot": {compress + overlay + "a.qcow2 b.qcow2 2560k;" + overlay + "b.qcow2 c.qcow2 8M;" +
			"qemu-io -c 'write 0 256k' c.qcow2;qemu-img snapshot -c old c.qcow2" + change + "c.qcow2", "a.qcow2 b.qcow2 c.qcow2"},
	} {
		t.Run(name, func(t *testing.T) {
			files := strings.Fields(c.files)
			f := newFolder(t, c.script+";qemu-img convert -O raw "+files[len(files)-1]+" want")
			var chain Chain
			for _, name := range files {
				chain = append(chain, f.open(name))
			}
			want := f.read("want")
			for _, ranges := range [][]Range{{{0, int64(len(want))}}, {{1, 70_000}, {130_000, 3}, {1<<20 - 5, 1 << 19}}} {
				var got, expected []byte
				for _, r := range ranges {
					expected = append(expected, want[r.Offset:r.end()]...)
				}
				f.must(chain.Read(ranges, func(offset int64, data []byte) error {
					if !bytes.Equal(data, want[offset:][:len(data)]) {
						t.Errorf("the %d bytes at %d differ", len(data), offset)
					}
					got = append(got, data...)
					return nil
				}))
				if !bytes.Equal(got, expected) {
					t.Errorf("the ranges %v give %d bytes instead of %d", ranges, len(got), len(expected))
				}
			}
			refusal := errors.New("refused")
			if err := chain.Read([]Range{{0, int64(len(want))}}, func(int64, []byte) error { return refusal }); !errors.Is(err, refusal) {
				t.Errorf("a visit that fails gives %v", err)
			}
		})
	}
}

func TestWhatOnlyQEMUReadsIsRefused(t *testing.T) {
	for _, options := range []string{"extended_l2=on", "data_file=data"} {
		f := newFolder(t, "qemu-img create -f qcow2 -o "+options+" a.qcow2 8M")
		if _, err := Open(bytes.NewReader(f.read("a.qcow2"))); !errors.Is(err, ErrUnsupported) {
			t.Errorf("%s gives %v", options, err)
		}
	}
}

func TestABitmapHasTheWritesUntilQEMUCrashes(t *testing.T) {
	f := newFolder(t, "qemu-img create -f qcow2 a.qcow2 40G; qemu-img bitmap --add a.qcow2 one;"+
		"qemu-img bitmap --add --disable a.qcow2 disabled"+change+"-c 'write 39G 1' a.qcow2")
	img := f.open("a.qcow2")
	bitmaps, err := img.Bitmaps()
	f.must(err)
	slices.SortFunc(bitmaps, func(a, b Bitmap) int { return strings.Compare(b.Name, a.Name) })
	if len(bitmaps) != 2 || !bitmaps[0].IsComplete() || bitmaps[1].IsComplete() {
		t.Fatalf("the bitmaps are %+v", bitmaps)
	}
	want := []Range{{0, 128 << 10}, {7 << 20, 576 << 10}, {39 << 30, 64 << 10}}
	if dirty, err := img.Dirty(bitmaps[0]); err != nil || !slices.Equal(dirty, want) {
		t.Errorf("the dirty ranges are %v: %v", dirty, err)
	}
	if written, err := img.Written(); err != nil || !slices.Equal(written, want) {
		t.Errorf("the written ranges are %v: %v", written, err)
	}

	f.run("qemu-io -c 'write 1G 1' -c flush -c 'sigraise 9' a.qcow2 || true")
	img = f.open("a.qcow2")
	bitmaps, err = img.Bitmaps()
	if err != nil || len(bitmaps) != 2 {
		t.Fatalf("after the crash, the bitmaps are %+v: %v", bitmaps, err)
	}
	for _, b := range bitmaps {
		if _, err := img.Dirty(b); !errors.Is(err, ErrUnsupported) {
			t.Errorf("after the crash, %s gives %v", b.Name, err)
		}
	}
}

func TestADamagedImageGivesNoPanic(t *testing.T) {
	whole := newFolder(t, compress+"qemu-img bitmap --add a.qcow2 one; qemu-io -c 'write 0 1' a.qcow2").read("a.qcow2")
	random, refused := rand.New(rand.NewPCG(1, 2)), 0
	for range 400 {
		content := slices.Clone(whole)
		cluster := random.IntN(len(content)>>16) << 16 * random.IntN(2)
		content[cluster+random.IntN(160)] = byte(random.Uint32())
		img, err := Open(bytes.NewReader(content))
		if err == nil {
			err = Chain{img}.Read([]Range{{0, min(img.DiskBytes(), 128<<10)}}, func(int64, []byte) error { return nil })
			bitmaps, _ := img.Bitmaps()
			for _, b := range bitmaps {
				_, _ = img.Dirty(b)
			}
		}
		if errors.Is(err, ErrUnsupported) {
			refused++
		} else if err != nil {
			t.Errorf("the error is %v", err)
		}
	}
	if refused == 0 {
		t.Error("no damage was noticed")
	}
}
