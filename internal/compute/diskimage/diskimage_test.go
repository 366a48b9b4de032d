package diskimage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"testing/iotest"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
)

// folder has the file "raw", of 40 MiB and a sector, and what a script makes of it.
type folder struct {
	*testing.T
	dir string
}

func newFolder(t *testing.T, script string) folder {
	testenv.NeedTools(t, "qemu-img", "qemu-io")
	f := folder{t, t.TempDir()}
	f.run(`head -c 200000 /dev/urandom >raw; truncate -s 41943552 raw
		qemu-io -f raw -c 'write -P 1 9M 2100k' -c 'write -P 2 40M 512' raw;` + script)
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

func (f folder) open(name string) *os.File {
	file, err := os.OpenFile(filepath.Join(f.dir, name), os.O_RDWR|os.O_CREATE, 0o600)
	f.must(err)
	f.Cleanup(func() { _ = file.Close() })
	return file
}

func contentOf(parts drivers.DiskParts) (content []byte, _ error) {
	err := parts(func(offset int64, data []byte) error {
		if offset != int64(len(content)) {
			return errors.New("a part is out of place")
		}
		content = append(content, data...)
		return nil
	})
	return content, err
}

func decoding(format hcp.ImageFormat, file io.Reader) drivers.DiskParts {
	return func(visit func(int64, []byte) error) error {
		return Decode(drivers.DiskLayer{Format: format, Content: file}, visit)
	}
}

func ignore(int64, []byte) error { return nil }

const toVMDK = "qemu-img convert -O vmdk -o subformat=streamOptimized raw image"

// splitVMDK returns the tables of a file from QEMU, and its grains.
func splitVMDK(file []byte) (head []byte, grains [][]byte) {
	end := binary.LittleEndian.Uint64(file[64:]) * sectorBytes
	for rest := file[end:]; len(rest) > 0 && !isZero(rest[:markerBytes]); {
		n := divideUp(markerBytes+int64(binary.LittleEndian.Uint32(rest[8:])), sectorBytes) * sectorBytes
		grains, rest = append(grains, rest[:n]), rest[n:]
	}
	return slices.Clone(file[:end]), grains
}

// metadata returns a marker with the sectors that it announces.
func metadata(kind uint32, sectors int) []byte {
	marker := bytes.Repeat([]byte{7}, (1+sectors)*sectorBytes)
	clear(marker[:sectorBytes])
	binary.LittleEndian.PutUint64(marker, uint64(sectors))
	binary.LittleEndian.PutUint32(marker[markerBytes:], kind)
	return marker
}

func TestAVMDKIsReadInOnePass(t *testing.T) {
	f := newFolder(t, toVMDK)
	head, grains := splitVMDK(f.read("image"))
	// A host writes each table after its grains, and then the directory, a footer and the end of the stream.
	streamHead := slices.Clone(head)
	copy(streamHead[56:], bytes.Repeat([]byte{0xff}, 8))
	first, rest := slices.Concat(grains[:2]...), slices.Concat(grains[2:]...)
	stream := slices.Concat(streamHead, first, metadata(1, 4), rest, metadata(1, 4), metadata(2, 1), metadata(3, 1), metadata(0, 0))
	flipped := slices.Clone(stream)
	flipped[len(head)+100]++
	for name, c := range map[string]struct {
		file []byte
		want error
	}{
		"from QEMU":           {f.read("image"), nil},
		"from a host":         {stream, nil},
		"cut after a grain":   {slices.Concat(streamHead, first), io.ErrUnexpectedEOF},
		"cut in a grain":      {slices.Concat(head, first[:len(first)-sectorBytes]), io.ErrUnexpectedEOF},
		"cut in the header":   {head[:100], io.ErrUnexpectedEOF},
		"empty":               {nil, io.ErrUnexpectedEOF},
		"out of order":        {slices.Concat(head, rest, first), ErrUnsupported},
		"padded between them": {slices.Concat(head, first, metadata(0, 0), rest), ErrUnsupported},
		"with a wrong byte":   {flipped, ErrUnsupported},
	} {
		got, err := contentOf(decoding(hcp.FormatVMDK, bytes.NewReader(c.file)))
		if !errors.Is(err, c.want) || err == nil && !bytes.Equal(got, f.read("raw")) {
			t.Errorf("%s: %d bytes and the error %v", name, len(got), err)
		}
	}
}

func TestADownloadThatBreaksOffAfterALongGapIsNotStreamedAgain(t *testing.T) {
	f := newFolder(t, "truncate -s 6G raw; qemu-io -f raw -c 'write 5G 1' raw;"+toVMDK)
	head, grains := splitVMDK(f.read("image"))
	for count, isAfterGap := range map[int]bool{len(grains) - 1: false, len(grains): true} {
		file := io.MultiReader(bytes.NewReader(slices.Concat(head, slices.Concat(grains[:count]...))), iotest.ErrReader(os.ErrClosed))
		if err := decoding(hcp.FormatVMDK, file)(ignore); !errors.Is(err, os.ErrClosed) || errors.Is(err, ErrUnsupported) != isAfterGap {
			t.Errorf("after %d grains, the error is %v", count, err)
		}
	}
}

func TestAVHDXHasWhatQEMUReads(t *testing.T) {
	for options, holes := range map[string]int{"block_size=1M": 2, "block_size=32M": 0, "block_size=1M,subformat=fixed": 0} {
		f := newFolder(t, "qemu-img convert -O vhdx -o "+options+" raw image")
		disk, err := OpenVHDX(f.open("image"))
		f.must(err)
		if got, err := contentOf(disk.Read); err != nil || !bytes.Equal(got, f.read("raw")) || len(disk.Holes) != holes {
			t.Errorf("%s: %d bytes, the holes %v and the error %v", options, len(got), disk.Holes, err)
		}
	}
}

func TestAVHDXSkipsTheEntriesOfSectorBitmaps(t *testing.T) {
	f := newFolder(t, `qemu-img create -f vhdx -o block_size=1M image 9G; cp image blank
		qemu-io -c 'write -P 1 8G 1M' -c 'write -P 2 4095M 2M' image`)
	disk, err := OpenVHDX(f.open("image"))
	f.must(err)
	image, err := VHDX(f.open("blank"), int64(len(f.read("blank"))), disk)
	f.must(err)
	f.must(image.Write(f.open("copy")))
	if f.run("qemu-img compare image copy; qemu-img check copy"); int64(len(f.read("copy"))) != image.Size {
		t.Errorf("the copy does not have %d bytes", image.Size)
	}
}

func TestAVHDXThatLacksABlockIsRefused(t *testing.T) {
	f := newFolder(t, "qemu-img convert -O vhdx -o block_size=1M raw image; truncate -s 10M image")
	disk, err := OpenVHDX(f.open("image"))
	f.must(err)
	if err := disk.Read(ignore); !errors.Is(err, ErrUnsupported) {
		t.Errorf("the error is %v", err)
	}
}

func TestADamagedFileGivesNoPanic(t *testing.T) {
	f := newFolder(t, toVMDK+"; qemu-img convert -O vhdx -o block_size=1M raw image.vhdx")
	vmdk, vhdx := f.read("image"), f.read("image.vhdx")
	head, _ := splitVMDK(vmdk)
	random, refused := rand.New(rand.NewPCG(1, 2)), 0
	enough := errors.New("enough")
	start := func(offset int64, _ []byte) error {
		if offset > 1<<20 {
			return enough
		}
		return nil
	}
	damage := func(file []byte, places []int, read func() error) {
		at := places[random.IntN(len(places))] + random.IntN(96)
		was := file[at]
		file[at] = byte(random.Uint32())
		if errors.Is(read(), ErrUnsupported) {
			refused++
		}
		file[at] = was
	}
	for range 300 {
		damage(vmdk, []int{0, len(head)}, func() error { return decoding(hcp.FormatVMDK, bytes.NewReader(vmdk))(start) })
		damage(vhdx, []int{vhdxRegionTable, 2 << 20, 3 << 20, 3<<20 + vhdxTableBytes}, func() error {
			disk, err := OpenVHDX(bytes.NewReader(vhdx))
			if err != nil {
				return err
			}
			return disk.Read(start)
		})
	}
	if refused < 100 {
		t.Errorf("only %d files were refused", refused)
	}
}

func TestAVMDKIsNotFinishedIfItsDiskChanges(t *testing.T) {
	f := newFolder(t, "qemu-img create -f vmdk -o subformat=streamOptimized blank 41943552")
	raw := f.read("raw")
	image, err := VMDK(f.open("blank"), func(visit func(int64, []byte) error) error { return visit(0, raw) })
	f.must(err)
	f.must(image.Write(f.open("image")))
	f.run("qemu-img compare raw image")
	if got, err := contentOf(decoding(hcp.FormatVMDK, bytes.NewReader(f.read("image")))); err != nil || !bytes.Equal(got, raw) {
		t.Errorf("its markers give %d bytes: %v", len(got), err)
	}
	raw[5<<20] = 1
	if err := image.Write(io.Discard); !errors.Is(err, errChanged) {
		t.Errorf("the error is %v", err)
	}
}

func TestTheTablesOfALargeQCOW2AreValid(t *testing.T) {
	const size = 5<<40 + 512 // Its L1 table has two clusters, and its data needs three blocks of reference counts.
	f, used := newFolder(t, "true"), newClusterSet(size)
	for cluster := range int64(2 * refcountsInBlock) {
		used.add(cluster)
	}
	used.add(clustersIn(size) - 1)
	image, out := newQCOW2(size, used), f.open("image")
	f.must(image.write(out, func(func(int64, []byte) error) error { return nil }))
	f.must(out.Truncate(image.fileBytes()))
	f.run("qemu-img check image")
}
