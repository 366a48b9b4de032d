// Package packjson compresses the small JSON documents that HCP stores. The result is valid UTF-8 without NUL, so it
// fits the text columns of both database engines, and it unpacks to the same bytes, so hashes of a document still match.
//
// Start reading at Pack. docs/adr/0045-compact-rows.md explains why this is not a general-purpose compressor.
package packjson

import (
	"bytes"
	"encoding/binary"
	"errors"
	"sync"
	"unicode/utf8"
)

// Compact JSON has no control characters, so the format uses them as its codes. Any other byte stands for itself.
const (
	// version is the first byte of a packed document. It also identifies the dictionary.
	version = 0x01
	// codeHex is followed by 22 base64 digits, which stand for 32 hexadecimal digits.
	codeHex = 0x01
	// codeLongCopy is followed by one digit for the length beyond maxShortCopy, and two digits for the distance.
	codeLongCopy = 0x02
	// codeEnd ends the document. Search terms follow it.
	codeEnd = 0x03
	// A code from minCopy to maxShortCopy is itself a length, and is followed by two digits for the distance.
	minCopy, maxShortCopy = 0x04, 0x1f
)

// maxSize bounds the time and the memory of a call. Larger documents are mostly ciphertext, which does not compress.
const maxSize = 16 << 10

// ErrDamaged is the error for a document that Pack cannot have written.
var ErrDamaged = errors.New("the compressed JSON is damaged")

type buffers struct{ window, packed, doc []byte }

// pool keeps buffers whose window begins with the dictionary.
var pool = sync.Pool{New: func() any { return &buffers{window: bytes.Clone(dictionary().text)} }}

// Pack compresses a JSON object in two passes: it shortens IDs, and then replaces text that occurs in the dictionary
// or earlier in the document. It returns any other input unchanged. A substring search of the result finds the
// terms, which must be parts of the document.
func Pack(doc []byte, terms ...[]byte) string {
	if len(doc) == 0 || len(doc) > maxSize || doc[0] != '{' || hasControl(doc) || !utf8.Valid(doc) {
		return string(doc)
	}
	b := pool.Get().(*buffers)
	defer pool.Put(b)
	d := dictionary()
	b.window = shortenHex(b.window[:len(d.text)], doc)
	b.packed = d.compress(append(b.packed[:0], version), b.window)
	for _, term := range terms {
		b.packed = append(append(b.packed, codeEnd), bytes.ToValidUTF8(term, nil)...)
	}
	return string(b.packed)
}

// Unpack reverses Pack. It returns a document that is not packed unchanged.
func Unpack(stored []byte) (doc []byte, err error) {
	err = Read(stored, func(unpacked []byte) error {
		doc = bytes.Clone(unpacked)
		return nil
	})
	return doc, err
}

// Read is Unpack without a copy. The document is valid only until use returns.
func Read(stored []byte, use func(doc []byte) error) (err error) {
	if len(stored) == 0 || stored[0] != version {
		return use(stored)
	}
	b := pool.Get().(*buffers)
	defer pool.Put(b)
	start := len(dictionary().text)
	if b.window, err = expand(b.window[:start], stored[1:]); err != nil {
		return err
	}
	if b.doc, err = restoreHex(b.doc[:0], b.window[start:]); err != nil {
		return err
	}
	return use(b.doc)
}

func hasControl(doc []byte) bool {
	const ones = 0x0101010101010101
	for ; len(doc) >= 8; doc = doc[8:] {
		if x := binary.LittleEndian.Uint64(doc); (x-' '*ones)&^x&(0x80*ones) != 0 {
			return true
		}
	}
	for _, c := range doc {
		if c < ' ' {
			return true
		}
	}
	return false
}
