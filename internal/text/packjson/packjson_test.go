package packjson

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"unicode/utf8"
)

func rows(t testing.TB) [][]byte {
	t.Helper()
	raw, err := os.ReadFile("testdata/rows.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	return bytes.Split(bytes.TrimSpace(raw), []byte("\n"))
}

const id = "0123456789abcdef0123456789abcdef"

func FuzzRoundTrip(f *testing.F) {
	for _, row := range rows(f) {
		f.Add(string(row))
	}
	for _, doc := range []string{"", "{}", "[1]", "{\n}", "{\"a\":\"\xff\"}", `{"` + id, `{"` + id + id + id[1:] + `"}`, `{"` + strings.ToUpper(id) + `"}`,
		`{"a":"abcdefgä","b":"abcdefgö","c":"日本語日本誤"}`, "{" + strings.Repeat("x", maxSize-1), "{" + strings.Repeat("x", maxSize),
		`{"far":"a distant phrase` + strings.Repeat("é", maxDistance/2) + `a distant phrase","project":"prj_` + id + `"}`} {
		f.Add(doc)
	}
	f.Fuzz(func(t *testing.T, doc string) {
		_, _ = Unpack(append([]byte{version}, doc...)) // Arbitrary input must not panic.
		if doc != "" && doc[0] == version {
			return // No JSON begins like this.
		}
		term := doc[len(doc)/2:]
		packed := Pack([]byte(doc), []byte(term))
		if packed != doc && (!utf8.ValidString(packed) || strings.ContainsRune(packed, 0)) {
			t.Errorf("a text column cannot hold %q", packed)
		}
		if utf8.ValidString(term) && !strings.Contains(packed, term) {
			t.Errorf("%q lacks the term %q", packed, term)
		}
		if got, err := Unpack([]byte(packed)); err != nil || string(got) != doc {
			t.Errorf("got %q, %v; want %q", got, err, doc)
		}
	})
}

func TestTypicalRowsShrinkToAboutAThird(t *testing.T) {
	var plain, packed int
	for _, row := range rows(t) {
		plain, packed = plain+len(row), packed+len(Pack(row))
	}
	if packed*100 > plain*34 {
		t.Errorf("%d bytes became %d", plain, packed)
	}
}

func TestStoredRowsStayReadable(t *testing.T) {
	if sum := fmt.Sprintf("%x", sha256.Sum256(dictionary().text)); sum != "5d57b9a4fdd5d6601b37a7ca6a27376c607bd9451c80bec4b959b84222e6e8af" {
		t.Errorf("the dictionary has changed to %s", sum)
	}
	const stored = "\x01\a\x02\x11evt_\x01ASNFZ4mrze8BI0VniavN7w\x02\x1a$pzürich\x0e(z\x17\x01d}\x03vm.started"
	if got, err := Unpack([]byte(stored)); err != nil || string(got) != `{"id":"evt_`+id+`","type":"vm.started","subject":"lrn:lotuscloud:compute:zürich","job":"job_`+id+`"}` {
		t.Errorf("got %s, %v", got, err)
	}
}

func TestDamageIsAnError(t *testing.T) {
	for name, stored := range map[string]string{
		"truncated copy": "\x01{\x08\x02", "truncated long copy": "\x01{\x02", "copy from before the start": "\x01{\x08\x7f\x7f",
		"copy from the future": "\x01{\x08\x01\x01", "truncated ID": "\x01{\x01abc", "invalid ID": "\x01{\x01" + strings.Repeat("!", idBase64),
	} {
		if got, err := Unpack([]byte(stored)); !errors.Is(err, ErrDamaged) {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
}
