package libvirt

import (
	"bytes"
	"encoding/binary"
	"io"
	"slices"
	"testing"
	"testing/iotest"
)

func TestTheReplyToADownloadComesBeforeItsData(t *testing.T) {
	frame := func(procedure, kind, status uint32, payload string) []byte {
		raw, err := binary.Append(nil, binary.BigEndian, rpcHeader{uint32(frameHeader + len(payload)), 7, 1, procedure, kind, 5, status})
		if err != nil {
			t.Fatal(err)
		}
		return append(raw, payload...)
	}
	other, reply := frame(1, frameReply, 0, "open"), frame(procVolumeDownload, frameReply, 0, "")
	data, end := frame(procVolumeDownload, frameStream, 2, "data"), frame(procVolumeDownload, frameStream, 2, "")
	for position := range 4 {
		sent := slices.Concat(slices.Insert([][]byte{other, data, data, end}, 1+position, reply)...)
		got, err := io.ReadAll(&replyFirst{Conn: &script{Reader: iotest.HalfReader(bytes.NewReader(sent))}})
		if want := slices.Concat(other, reply, data, data, end); err != nil || !bytes.Equal(got, want) {
			t.Errorf("with the reply after %d stream frames, the library reads %x, %v; want %x", position, got, err, want)
		}
		var content bytes.Buffer
		got, err = io.ReadAll(&replyFirst{Conn: &script{Reader: iotest.HalfReader(bytes.NewReader(sent))}, data: &content})
		if want := slices.Concat(other, reply, end); err != nil || !bytes.Equal(got, want) || content.String() != "datadata" {
			t.Errorf("with the reply after %d diverted frames, the library reads %x, %v; want %x; the content is %q", position, got, err, want, &content)
		}
	}
}

func TestAReplyThatArrivesDuringTheNextDownloadIsDropped(t *testing.T) {
	frame := func(kind, serial, status uint32) []byte {
		raw, _ := binary.Append(nil, binary.BigEndian, rpcHeader{frameHeader, 7, 1, procVolumeDownload, kind, serial, status})
		return raw
	}
	reply := func(serial uint32) []byte { return frame(frameReply, serial, 0) }
	end := func(serial uint32) []byte { return frame(frameStream, serial, statusContinue) }
	sent := slices.Concat(end(5), reply(6), reply(5), end(6))
	got, err := io.ReadAll(&replyFirst{Conn: &script{Reader: bytes.NewReader(sent)}})
	if want := slices.Concat(reply(5), end(5), reply(6), end(6)); err != nil || !bytes.Equal(got, want) {
		t.Errorf("the library reads %x, %v; want %x", got, err, want)
	}
}
