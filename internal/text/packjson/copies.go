package packjson

import (
	"bytes"
	_ "embed"
	"encoding/binary"
	"math/bits"
	"strings"
	"sync"
	"unicode/utf8"
)

// phrases are the fixed parts of common rows, with # for an ID. They are part of the stored format and must never
// change. Other phrases need a new version.
//
//go:embed dictionary.txt
var phrases string

const (
	base        = 127 // A digit is a byte from 1 to 127.
	maxCopy     = maxShortCopy + base - 1
	maxDistance = base*base - 1

	dictionaryBits = 13
	documentBits   = 10
	// maxCandidates bounds the positions in the dictionary that are compared for one copy.
	maxCandidates = 16
)

// index finds the positions in the dictionary that begin with the same bytes. Position 0 ends a chain.
type index struct {
	text  []byte
	first [1 << dictionaryBits]uint16
	next  []uint16
}

var dictionary = sync.OnceValue(func() *index {
	text := []byte(" " + strings.NewReplacer("\r", "", "\n", "", "#", string(rune(codeHex))).Replace(phrases))
	d := &index{text: text, next: make([]uint16, len(text))}
	for i := 1; i+8 <= len(text); i++ {
		h := hash(text[i:], dictionaryBits)
		d.next[i], d.first[h] = d.first[h], uint16(i)
	}
	return d
})

// hash reads eight bytes and hashes the first six.
func hash(text []byte, width int) uint64 {
	return binary.LittleEndian.Uint64(text) << 16 * 0x9e3779b185ebca87 >> (64 - width)
}

// compress appends the LZ77 encoding of the document that follows the dictionary in window.
func (d *index) compress(out, window []byte) []byte {
	var recent [1 << documentBits]int32
	at := len(d.text)
	for at+8 <= len(window) {
		rest := window[at:min(at+maxCopy, len(window))]
		key, isID := rest, window[at-1] == codeHex
		if isID { // IDs begin with their creation time, so only the end tells them apart.
			key = rest[idBase64-8:]
		}
		slot := &recent[hash(key, documentBits)]
		from, length := int(*slot), 0
		if *slot = int32(at); from > 0 && at-from <= maxDistance {
			length = commonASCII(window[from:at], rest)
		}
		c := int(d.first[hash(rest, dictionaryBits)])
		for tries := maxCandidates; c > 0 && tries > 0 && at-c <= maxDistance; c, tries = int(d.next[c]), tries-1 {
			if n := commonASCII(window[c:at], rest); n > length {
				from, length = c, n
			}
		}
		switch {
		case isID && length < idBase64: // Nothing in a new ID is worth searching for.
			out, at = append(out, rest[:idBase64]...), at+idBase64
		case length < minCopy:
			out, at = append(out, rest[0]), at+1
		default:
			// A copy that ends within an ID would keep the next occurrence of that ID from being found.
			if id := bytes.LastIndexByte(rest[:length], codeHex) + 1; id >= minCopy && length < id+idBase64 {
				length = id
			}
			out, at = appendCopy(out, length, at-from), at+length
		}
	}
	return append(out, window[at:]...)
}

// commonASCII returns the length of the common prefix. It stops at other characters, so that no copy splits one.
func commonASCII(a, b []byte) (n int) {
	end := min(len(a), len(b))
	for ; n+8 <= end; n += 8 {
		x, y := binary.LittleEndian.Uint64(a[n:]), binary.LittleEndian.Uint64(b[n:])
		if stop := x ^ y | x&0x8080808080808080; stop != 0 {
			return n + bits.TrailingZeros64(stop)/8
		}
	}
	for n < end && a[n] == b[n] && a[n] < utf8.RuneSelf {
		n++
	}
	return n
}

func appendCopy(out []byte, length, distance int) []byte {
	if length > maxShortCopy {
		out, length = append(out, codeLongCopy), length-maxShortCopy+1
	}
	return append(out, byte(length), byte(distance/base+1), byte(distance%base+1))
}

// expand reverses compress, and appends the document to the dictionary in window.
func expand(window, packed []byte) ([]byte, error) {
	for len(packed) > 0 && packed[0] != codeEnd {
		length := int(packed[0])
		if length > maxShortCopy || length == codeHex {
			n := 1
			for n < len(packed) && packed[n] > maxShortCopy {
				n++
			}
			window, packed = append(window, packed[:n]...), packed[n:]
			continue
		}
		if length == codeLongCopy && len(packed) > 1 {
			length, packed = maxShortCopy+int(packed[1])-1, packed[1:]
		}
		if len(packed) < 3 {
			return window, ErrDamaged
		}
		distance := (int(packed[1])-1)*base + int(packed[2]) - 1
		if length < minCopy || distance < length || distance > len(window) {
			return window, ErrDamaged
		}
		window, packed = append(window, window[len(window)-distance:][:length]...), packed[3:]
	}
	return window, nil
}
