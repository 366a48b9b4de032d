package sqlstore

import (
	"bytes"

	"github.com/lotuscloud/hcp/internal/text/packjson"
)

// searchedInVMs lists everything that queries search the bodies of VMs for: a prefix, and the number of quotation
// marks up to which the text after it matters. Stored rows have only these terms, so a new search needs a column.
var searchedInVMs = []struct {
	prefix []byte
	quotes int
}{
	{[]byte(`"image":{"id":"`), 1},
	{[]byte(`iso":{"id":"`), 1},
	{[]byte(`{"network":"`), 4},  // The key "on" follows the ID.
	{[]byte(`"ref":{"id":"`), 5}, // The host follows the ID.
	{[]byte(`vol_`), 1},
	{[]byte(`"counterpart":{`), 0},
	{[]byte(`"user_data":`), 0},
}

// packVM keeps the searched parts readable, so that the same queries work on both encodings.
func (e encoding) packVM(doc []byte) string {
	if e == plainRows {
		return string(doc)
	}
	var terms [][]byte
	for _, s := range searchedInVMs {
		rest := doc
		for start := bytes.Index(rest, s.prefix); start >= 0; start = bytes.Index(rest, s.prefix) {
			end := afterQuotes(rest, start+len(s.prefix), s.quotes)
			terms, rest = append(terms, rest[start:end]), rest[end:]
		}
	}
	return packjson.Pack(doc, terms...)
}

// afterQuotes returns the index after the next n quotation marks that are not escaped.
func afterQuotes(doc []byte, i, n int) int {
	for ; n > 0 && i < len(doc); i++ {
		switch doc[i] {
		case '\\':
			i++
		case '"':
			n--
		}
	}
	return min(i, len(doc))
}
