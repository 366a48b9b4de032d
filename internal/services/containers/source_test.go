package containers

import (
	"archive/zip"
	"bytes"
	"encoding/base64"
	"fmt"
	"io/fs"
	"strings"
	"testing"
)

type file struct {
	name string
	mode fs.FileMode
	size int
}

func archiveOf(t *testing.T, files ...file) []byte {
	var content bytes.Buffer
	archive := zip.NewWriter(&content)
	for _, f := range files {
		header := &zip.FileHeader{Name: f.name, Method: zip.Deflate}
		header.SetMode(f.mode)
		w, err := archive.CreateHeader(header)
		if err == nil {
			_, err = w.Write(make([]byte, f.size))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := archive.Close(); err != nil {
		t.Fatal(err)
	}
	return content.Bytes()
}

func TestAnArchiveCannotLeaveItsFolder(t *testing.T) {
	example, _ := base64.StdEncoding.DecodeString(exampleArchive)
	damaged := bytes.Replace(example, []byte("hello"), []byte("jello"), 1)
	for _, c := range []struct {
		archive []byte
		want    string
	}{
		{example, "<nil>"},
		{archiveOf(t, file{name: "./", mode: fs.ModeDir}, file{name: "lib/", mode: fs.ModeDir}, file{name: "./lib/é b.py"}), "<nil>"},
		{archiveOf(t, file{name: "../main.py"}), "not a relative one"},
		{archiveOf(t, file{name: "lib/../../main.py"}), "not a relative one"},
		{archiveOf(t, file{name: "/etc/passwd"}), "not a relative one"},
		{archiveOf(t, file{name: `lib\main.py`}), "forward slashes"},
		{archiveOf(t, file{name: "../", mode: fs.ModeDir}), "not a relative one"},
		{archiveOf(t, file{name: strings.Repeat("x", 256)}), "not a relative one"},
		{archiveOf(t, file{name: "lib", mode: fs.ModeSymlink}, file{name: "lib/passwd"}), "a link or a device"},
		{archiveOf(t, file{name: "tty", mode: fs.ModeDevice}), "a link or a device"},
		{archiveOf(t, file{name: "a"}, file{name: "./a"}), "twice"},
		{archiveOf(t, file{name: "a/b/c"}, file{name: "a"}), "both as a file and as a folder"},
		{archiveOf(t, file{name: "a", size: 60 << 20}, file{name: "b", size: 41 << 20}), "more than 100 MiB"},
		{archiveOf(t), "no files"},
		{damaged, "damaged"},
		{example[:len(example)-10], "not a ZIP file"},
	} {
		if got := fmt.Sprint(checkArchive(c.archive)); !strings.Contains(got, c.want) {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}
