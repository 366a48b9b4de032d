package image

import "testing"

// Files that the previous release imported got another default name.
func TestTheDefaultImageName(t *testing.T) {
	for file, want := range map[string]string{
		"os.qcow2": "os", "os.qcow2.xz": "os", "os.raw.tar.gz": "os", "os-1.2.ova": "os-1.2",
		"os.vhd": "os.vhd", "os.vhd.xz": "os.vhd", "os.qcow2.img": "os.qcow2", "OS.IMG": "OS.IMG",
	} {
		if got := nameOfFile(file); got != want {
			t.Errorf("%s is named %q, want %q", file, got, want)
		}
	}
}
