// Package textfiletest saves a text in every encoding and line ending that HCP reads. It is for tests only.
package textfiletest

import (
	"encoding/binary"
	"strings"
	"unicode/utf16"
)

// Variants returns the forms of a text that has LF line endings, by a name that is also a valid file name.
func Variants(text string) map[string][]byte {
	variants := map[string][]byte{}
	for name, ending := range map[string]string{"lf": "\n", "crlf": "\r\n", "cr": "\r"} {
		s := strings.ReplaceAll(text, "\n", ending)
		variants["utf8-"+name] = []byte(s)
		variants["bom-"+name] = []byte("\ufeff" + s)
		variants["utf16le-"+name] = toUTF16(s, binary.LittleEndian)
		variants["utf16be-"+name] = toUTF16(s, binary.BigEndian)
	}
	return variants
}

func toUTF16(s string, order binary.AppendByteOrder) (raw []byte) {
	for _, unit := range utf16.Encode([]rune("\ufeff" + s)) {
		raw = order.AppendUint16(raw, unit)
	}
	return raw
}
