package fastjson

import (
	"strings"
	"testing"
)

func TestEncodeGivesWhatMarshalGives(t *testing.T) {
	for _, v := range []any{
		map[string]any{"b": "<&>", "a": []int(nil)}, 1, strings.Repeat("x", 2*maxPooled), nil, []any{1, func() {}}, struct{ A string }{"after"},
	} {
		var got string
		err := Encode(v, func(doc []byte) { got = string(doc) })
		if want, wantErr := Marshal(v); (err == nil) != (wantErr == nil) || err == nil && got != string(want) {
			t.Errorf("got %.80q and %v, want %.80q and %v", got, err, want, wantErr)
		}
	}
}
