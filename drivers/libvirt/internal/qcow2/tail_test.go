package qcow2

import "testing"

func TestTheTailRevealsAShrinkThatWasUndone(t *testing.T) {
	const (
		plain   = "qemu-img create -f qcow2 d.qcow2 1G\n"
		overlay = "qemu-img create -f qcow2 -F raw -b a.raw d.qcow2 1G\n"
		fill    = "qemu-io -c 'write 1M 1M' -c 'write 700M 8M' -c 'write 1023M 1M' d.qcow2\n"
		regrow  = "\nqemu-img resize d.qcow2 1G\n"
		shrink  = "qemu-img resize --shrink d.qcow2 "
	)
	for name, c := range map[string]struct {
		before, change string
		want           bool
	}{
		"nothing":               {plain + fill, ":", false},
		"an empty image":        {plain, fill, false},
		"writes":                {overlay + fill, "qemu-io -c 'write 600M 8M' -c 'write 1022M 2M' d.qcow2", false},
		"a snapshot":            {overlay + fill, "qemu-img snapshot -c s d.qcow2\n" + fill + "qemu-img snapshot -d s d.qcow2", false},
		"a discard of all":      {plain + fill, "qemu-io -c 'discard 0 1G' d.qcow2", false},
		"a discard of a part":   {overlay + fill, "qemu-io -c 'discard 707M 1M' d.qcow2", false},
		"a shrink":              {plain + fill, shrink + "800M", true},
		"a shrink and a grow":   {plain + fill, shrink + "800M" + regrow, true},
		"a new end":             {overlay + fill, shrink + "600M" + regrow + "qemu-io -c 'write 1023M 1M' d.qcow2", true},
		"a cut of the base":     {overlay + fill, shrink + "1M" + regrow, true},
		"a cut of zeros too":    {overlay + fill + "qemu-io -c 'discard 800M 224M' d.qcow2", shrink + "600M" + regrow, true},
		"a cut of unused space": {plain + "qemu-io -c 'write 1M 1M' d.qcow2", shrink + "600M" + regrow, false},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFolder(t, c.before)
			tail, err := f.open("d.qcow2").Tail()
			f.must(err)
			f.run(c.change)
			if got, err := f.open("d.qcow2").MayHaveShrunk(tail); got != c.want || err != nil {
				t.Errorf("got %t and %v, want %t", got, err, c.want)
			}
		})
	}
}
