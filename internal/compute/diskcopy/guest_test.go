package diskcopy

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// fakeV2V follows the manual of virt-v2v: it writes NAME-sda and NAME.xml to the output directory. The test chooses the
// bus through VIRTIO_WIN, because the real program falls back to IDE if it finds no drivers there.
const fakeV2V = `#!/bin/sh -eu
test -d "$VIRT_V2V_TMPDIR"
test -z "${HCP_SECRET-}"
while [ $# -gt 0 ]; do
	case $1 in
	-i) test "$2" = disk ;;
	-o) test "$2" = local ;;
	--root) test "$2" = first ;;
	-if) from=$2 ;;
	-of) to=$2 ;;
	-os) dir=$2 ;;
	-on) name=$2 ;;
	-*) exit 1 ;;
	*) disk=$1; shift; continue ;;
	esac
	shift 2
done
test "$VIRTIO_WIN" != unsupported
qemu-img convert -f "$from" -O "$to" "$disk" "$dir/$name-sda"
qemu-io -f "$to" -c 'write -P 9 0 4k' "$dir/$name-sda"
echo "<domain><devices><disk device='disk'><target bus='$VIRTIO_WIN'/></disk></devices></domain>" >"$dir/$name.xml"
`

func TestGuestConversionSucceedsOnlyWithVirtioDrivers(t *testing.T) {
	w := newWorkshop(t)
	if err := os.WriteFile(filepath.Join(w.dir, virtV2V), []byte(fakeV2V), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", w.dir+":"+os.Getenv("PATH"))
	t.Setenv("HCP_SECRET", "secret")
	t.Chdir(w.dir)
	w.run("qemu-img create -f vmdk disk 1M")
	from := source{layers: func(context.Context) []drivers.DiskLayer { return []drivers.DiskLayer{w.layer("disk", hcp.FormatVMDK)} }}
	for bus, want := range map[string]string{"virtio": "", "ide": "no virtio driver", "unsupported": "cannot convert the guest"} {
		t.Setenv("VIRTIO_WIN", bus)
		_, err := New("relative").Copy(t.Context(), Request{From: from, To: target{path: "out"}, SizeGiB: 1, Format: hcp.FormatVHDX, ConvertGuest: true}, func(int) {})
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Fatalf("%s: got %v, want %q", bus, err, want)
		}
	}
	w.run("qemu-io -f vhdx -c read__-P__9__0__4k out")
}
