// Package vmconnect reads and checks the RDP preconnection blob (MS-RDPEPS), with which a client tells a
// Hyper-V host which VM's console it wants. It must not know anything of the RDP session that follows.
//
// Start reading at Read.
package vmconnect

import (
	"encoding/binary"
	"encoding/json"
	"io"
	"slices"
	"strings"
	"unicode/utf16"

	"github.com/lotuscloud/hcp/domain/hcp"
)

const (
	// headerSize covers cbSize, Flags, Version, Id and cchPCB of RDP_PRECONNECTION_PDU_V2.
	headerSize = 18
	// maxSize has room for a GUID and its options several times over.
	maxSize = 512
	version = 2
)

// Blob is the text of a preconnection PDU: a VM's GUID and, after a semicolon, options.
type Blob string

// ReasonRefused is the reason of the error for a blob that is invalid or names another VM.
const ReasonRefused = "preconnection_blob"

func refusal(message string) error {
	return hcp.Errorf(hcp.CodeForbidden, ReasonRefused, "%s", message)
}

// Read reads one preconnection PDU and nothing after it. An invalid PDU is a FORBIDDEN error,
// and the errors of r are returned unchanged.
func Read(r io.Reader) (Blob, error) {
	invalid := refusal("the client sent no valid preconnection blob; use its Hyper-V (vmconnect) mode")
	pdu := make([]byte, maxSize)
	if _, err := io.ReadFull(r, pdu[:4]); err != nil {
		return "", err
	}
	size := binary.LittleEndian.Uint32(pdu)
	if size < headerSize || size > maxSize {
		return "", invalid
	}
	if _, err := io.ReadFull(r, pdu[4:size]); err != nil {
		return "", err
	}
	length := uint32(binary.LittleEndian.Uint16(pdu[16:]))
	if binary.LittleEndian.Uint32(pdu[8:]) != version || headerSize+2*length > size {
		return "", invalid
	}
	text := make([]uint16, length)
	for i := range text {
		text[i] = binary.LittleEndian.Uint16(pdu[headerSize+2*i:])
	}
	return Blob(strings.TrimRight(string(utf16.Decode(text)), "\x00")), nil
}

// Bytes returns the PDU for the blob.
func (b Blob) Bytes() []byte {
	text := utf16.Encode([]rune(b + "\x00"))
	pdu := make([]byte, headerSize)
	binary.LittleEndian.PutUint32(pdu, uint32(headerSize+2*len(text)))
	binary.LittleEndian.PutUint32(pdu[8:], version)
	binary.LittleEndian.PutUint16(pdu[16:], uint16(len(text)))
	for _, unit := range text {
		pdu = binary.LittleEndian.AppendUint16(pdu, unit)
	}
	return pdu
}

// Authorize checks that the blob names the VM by its Hyper-V ID or its alias, and returns the blob for
// the host. The result contains no text from the client, so the host cannot read another VM out of it.
func (b Blob) Authorize(id, alias string) (Blob, error) {
	named, options, _ := strings.Cut(strings.TrimSuffix(string(b), ";"), ";")
	named = strings.TrimSuffix(strings.TrimPrefix(named, "{"), "}")
	if named == "" || !strings.EqualFold(named, id) && !strings.EqualFold(named, alias) {
		return "", refusal("the preconnection blob does not name the VM that this console was opened for")
	}
	if options == "" {
		return Blob(id), nil
	}
	allowed := []string{"EnhancedMode=0", "EnhancedMode=1"}
	i := slices.IndexFunc(allowed, func(option string) bool { return strings.EqualFold(option, options) })
	if i < 0 {
		return "", refusal("the preconnection blob has an option other than EnhancedMode=0 or EnhancedMode=1")
	}
	return Blob(id + ";" + allowed[i]), nil
}

// WriteResult tells the API whether the driver has connected the client's blob to the host. The result
// precedes the host's bytes in the stream of an RDP console, and the API removes it.
func WriteResult(w io.Writer, failure error) error {
	var wire *hcp.WireError
	if failure != nil {
		wire = hcp.AsError(failure).Wire()
	}
	body, err := json.Marshal(wire)
	if err == nil {
		_, err = w.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...))
	}
	return err
}

// ReadResult returns the failure that was passed to WriteResult, or the error of r.
func ReadResult(r io.Reader) error {
	var size uint32
	if err := binary.Read(r, binary.BigEndian, &size); err != nil {
		return err
	}
	body, err := io.ReadAll(io.LimitReader(r, int64(min(size, 64<<10))))
	if err != nil {
		return err
	}
	var wire *hcp.WireError
	if err := json.Unmarshal(body, &wire); err != nil || wire == nil {
		return err
	}
	return wire.Error()
}
