package packjson

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
)

// The sizes of an ID in its three encodings.
const (
	idBytes  = 16
	idHex    = 32
	idBase64 = 22
)

// isHex is a table because a comparison would mispredict on random digits.
var isHex = [256]bool{'0': true, true, true, true, true, true, true, true, true, true, 'a': true, true, true, true, true, true}

// shortenHex appends doc to out, with each run of 32 lowercase hexadecimal digits in base64.
func shortenHex(out, doc []byte) []byte {
	for start := 0; start+idHex <= len(doc); {
		last := start + idHex - 1 // Searching backwards skips most of the text.
		for last >= start && isHex[doc[last]] {
			last--
		}
		if last >= start {
			start = last + 1
			continue
		}
		var id [idBytes]byte
		_, _ = hex.Decode(id[:], doc[start:start+idHex]) // The digits were checked above.
		out = base64.RawStdEncoding.AppendEncode(append(append(out, doc[:start]...), codeHex), id[:])
		doc, start = doc[start+idHex:], 0
	}
	return append(out, doc...)
}

// restoreHex reverses shortenHex, and appends the result to out.
func restoreHex(out, text []byte) ([]byte, error) {
	code := []byte{codeHex}
	for {
		before, after, found := bytes.Cut(text, code)
		if out = append(out, before...); !found {
			return out, nil
		}
		var id [idBytes]byte
		if n, err := base64.RawStdEncoding.Decode(id[:], after[:min(len(after), idBase64)]); err != nil || n != idBytes {
			return nil, ErrDamaged
		}
		out, text = hex.AppendEncode(out, id[:]), after[idBase64:]
	}
}
