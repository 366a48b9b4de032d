package qcow2

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"
)

func TestTheTailRevealsAShrinkThatWasUndone(t *testing.T) {
	const (
		plain   = "qemu-img create -f qcow2 d.qcow2 64M\n"
		overlay = "qemu-img create -f qcow2 -F raw -b a.raw d.qcow2 64M\n"
		regrow  = "\nqemu-img resize d.qcow2 64M\n"
		shrink  = "qemu-img resize --shrink d.qcow2 "
	)
	use := func(commands ...string) string {
		return "qemu-io -c '" + strings.Join(commands, "' -c '") + "' d.qcow2\n"
	}
	var apart []string
	for i := range tailExtents {
		apart = append(apart, fmt.Sprintf("write %dk 64k", 48<<10+128*i))
	}
	low, end, scattered := use("write 1M 1M", "write 30M 1M"), use("write 56M 8M"), use(apart...)
	fill := low + end
	for name, c := range map[string]struct {
		before, change string
		want           bool
	}{
		"nothing":                   {plain + fill, ":", false},
		"an empty image":            {plain, fill, false},
		"compressed clusters":       {"qemu-img convert -c -O qcow2 a.raw d.qcow2\n", use("write 3M 512"), false},
		"writes":                    {overlay + fill, use("write 20M 8M", "write 62M 2M"), false},
		"a snapshot":                {overlay + fill, "qemu-img snapshot -c s d.qcow2\n" + end, false},
		"a discard of all":          {overlay + fill, use("discard 0 64M"), false},
		"a discard of the end":      {overlay + fill, use("discard 40M 24M"), false},
		"writes to most extents":    {plain + low + scattered, use(apart[1:]...), false},
		"writes to all extents":     {plain + low + scattered, scattered, true},
		"a shrink and a grow":       {plain + fill, shrink + "60M" + regrow, true},
		"a preallocated grow":       {plain + end + low, shrink + "60M\nqemu-img resize --preallocation=falloc d.qcow2 64M", true},
		"a new end":                 {plain + fill, shrink + "20M" + regrow + end, true},
		"a new end of many extents": {plain + low + scattered, shrink + "20M" + regrow + scattered, true},
		"a new end of an overlay":   {overlay + fill, shrink + "20M" + regrow + end, true},
		"a cut of only the base":    {overlay + use("write 0 1M"), shrink + "2M" + regrow, true},
		"a cut of zeros too":        {overlay + fill + use("discard 40M 24M"), shrink + "20M" + regrow, true},
		"a cut of unused space":     {plain + low, shrink + "40M" + regrow, false},
		"a cut of what is new":      {plain + low, end + shrink + "40M" + regrow, false},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFolder(t, c.before+"qemu-img bitmap --add d.qcow2 point")
			tail, err := f.open("d.qcow2").Tail()
			f.must(err)
			f.run(c.change)
			img := f.open("d.qcow2")
			bitmaps, err := img.Bitmaps()
			f.must(err)
			dirty, err := img.Dirty(bitmaps[0])
			f.must(err)
			if got, err := img.MayHaveShrunk(tail, ChangesIn(dirty)); got != c.want || err != nil {
				t.Errorf("got %t and %v, want %t", got, err, c.want)
			}
		})
	}
}

func TestAnInvalidTailProvesNothing(t *testing.T) {
	img := newFolder(t, "qemu-img create -f qcow2 d.qcow2 1M").open("d.qcow2")
	for _, tail := range []Tail{"", "15 -14", "10:1:0", "f:2:0", "-1:1:0", "1:7fffffffffffffff:0"} {
		if got, err := img.MayHaveShrunk(tail, ChangesIn(nil)); !got || err != nil {
			t.Errorf("%q gives %t and %v", tail, got, err)
		}
	}
}

type countedFile struct {
	io.ReaderAt
	reads *int
}

func (f countedFile) ReadAt(p []byte, offset int64) (int, error) {
	*f.reads++
	return f.ReaderAt.ReadAt(p, offset)
}

// Each read is a request to the host, and all of them must fit into the timeout of one call.
func TestTheTailOfATrimmedDiskNeedsFewReads(t *testing.T) {
	const create = "qemu-img create -f qcow2 -o cluster_size=4k " // A table covers 2 MiB.
	f := newFolder(t, create+`-F raw -b a.raw empty.qcow2 2G
		cp empty.qcow2 trimmed.qcow2
		qemu-io -c 'write -z -u 0 1G' -c 'write -z -u 1G 1G' trimmed.qcow2`)
	for _, name := range []string{"empty.qcow2", "trimmed.qcow2"} {
		var reads int
		open := func(name string) *Image {
			img, err := Open(countedFile{bytes.NewReader(f.read(name)), &reads})
			f.must(err)
			return img
		}
		img, changes := open(name), open("trimmed.qcow2")
		tail, err := img.Tail()
		f.must(err)
		if got, err := img.MayHaveShrunk(tail, changes.HasWritten); got || err != nil || reads > tailTables+10 {
			t.Errorf("%s gives %t and %v after %d reads", name, got, err, reads)
		}
	}
}

func TestACopyOfChangesKnowsWhatWasWritten(t *testing.T) {
	img := newFolder(t, `qemu-img create -f qcow2 -o cluster_size=4k d.qcow2 1M
		qemu-io -c 'write 72k 4k' -c 'write -z 256k 4k' d.qcow2`).open("d.qcow2")
	for kib, want := range map[int64]bool{0: false, 64: true, 128: false, 256: true, 1 << 20: false} {
		if got, err := img.HasWritten(Range{kib << 10, 64 << 10}); got != want || err != nil {
			t.Errorf("at %d KiB, got %t and %v", kib, got, err)
		}
	}
}
