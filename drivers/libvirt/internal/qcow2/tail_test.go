package qcow2

import (
	"fmt"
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
	io := func(commands ...string) string {
		return "qemu-io -c '" + strings.Join(commands, "' -c '") + "' d.qcow2\n"
	}
	var apart []string
	for i := range tailExtents {
		apart = append(apart, fmt.Sprintf("write %dk 64k", 48<<10+128*i))
	}
	low, end, scattered := io("write 1M 1M", "write 30M 1M"), io("write 56M 8M"), io(apart...)
	fill := low + end
	for name, c := range map[string]struct {
		before, change string
		want           bool
	}{
		"nothing":                   {plain + fill, ":", false},
		"an empty image":            {plain, fill, false},
		"compressed clusters":       {"qemu-img convert -c -O qcow2 a.raw d.qcow2\n", io("write 3M 512"), false},
		"writes":                    {overlay + fill, io("write 20M 8M", "write 62M 2M"), false},
		"a snapshot":                {overlay + fill, "qemu-img snapshot -c s d.qcow2\n" + end, false},
		"a discard of all":          {overlay + fill, io("discard 0 64M"), false},
		"a discard of the end":      {overlay + fill, io("discard 40M 24M"), false},
		"writes to most extents":    {plain + low + scattered, io(apart[1:]...), false},
		"writes to all extents":     {plain + low + scattered, scattered, true},
		"a shrink and a grow":       {plain + fill, shrink + "60M" + regrow, true},
		"a preallocated grow":       {plain + end + low, shrink + "60M\nqemu-img resize --preallocation=falloc d.qcow2 64M", true},
		"a new end":                 {plain + fill, shrink + "20M" + regrow + end, true},
		"a new end of many extents": {plain + low + scattered, shrink + "20M" + regrow + scattered, true},
		"a new end of an overlay":   {overlay + fill, shrink + "20M" + regrow + end, true},
		"a cut of only the base":    {overlay + io("write 0 1M"), shrink + "2M" + regrow, true},
		"a cut of zeros too":        {overlay + fill + io("discard 40M 24M"), shrink + "20M" + regrow, true},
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
			if got, err := img.MayHaveShrunk(tail, dirty); got != c.want || err != nil {
				t.Errorf("got %t and %v, want %t", got, err, c.want)
			}
		})
	}
}

func TestAnInvalidTailProvesNothing(t *testing.T) {
	img := newFolder(t, "qemu-img create -f qcow2 d.qcow2 1M").open("d.qcow2")
	for _, tail := range []Tail{"", "15 -14", "10:1:0", "f:2:0", "-1:1:0", "1:7fffffffffffffff:0"} {
		if got, err := img.MayHaveShrunk(tail, nil); !got || err != nil {
			t.Errorf("%q gives %t and %v", tail, got, err)
		}
	}
}
