package libvirt

import (
	"encoding/xml"
	"testing"
)

func TestABitmapIsTrustedOnlyWithATail(t *testing.T) {
	const stored = `<bitmaps>
		<bitmap name="old" file="/a.qcow2" host="h" size="1024"/>
		<bitmap name="new" file="/a.qcow2" host="h" size="1024" tail="0:0:0"/>
	</bitmaps>`
	var element bitmapsElement
	if err := xml.Unmarshal([]byte(stored), &element); err != nil {
		t.Fatal(err)
	}
	isTrusted := func(notes bitmapNotes, name string) bool {
		return notes.find(bitmapNote{Name: name, File: "/a.qcow2", Host: "h", Size: 1024}) != nil
	}
	if isTrusted(element.Notes, "old") {
		t.Error("a note of 0.3.0, which has no tail, is trusted")
	}
	if !isTrusted(element.Notes, "new") {
		t.Error("a note with a tail is not trusted")
	}
	if isTrusted(element.Notes.distrusted(), "new") {
		t.Error("a distrusted note is trusted")
	}
}
