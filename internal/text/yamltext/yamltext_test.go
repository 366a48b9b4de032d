package yamltext

import (
	"encoding/json"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/parser"
	"github.com/google/go-cmp/cmp"
)

// nasty are texts that some writer or reader of YAML takes for something else.
var nasty = []string{"", " ", "a", "a\rb\r\n---\nkind: RoleBinding", "a\r\nb", "\r\r\r\n---\nx", "a\n", "\n", "\t", "a\tb", "---", "--- a", "...", ".inf", "-.Inf", ".nan",
	"? b", "- a", "-", "010", "0x1f", "0o7", "1e3", "1_000", "1:30", "~", "null", "no", "Yes", "on", "y", "true", "2026-01-02", "2026-01-02T03:04:05Z", "<<", "=", " a", "a ",
	"a: b", "a:", ":a", "a #b", "#", "&a", "*a", "!a", "!!str a", "%YAML", "@a", "`", "'", `"`, `\`, `\n`, "{a}", "[a]", "a, b", "|", ">", "|-\n  a", "ä", "👩‍🚀", "\ufeff", "\ufeffa",
	"\x00", "\x07\x08\x0b\x0c\x1b", "\x7f", "\u0085", "\u009b", "\u00a0", "\u2028---", "\u2029", "\u202eabc", "\ufffd", "\U0010ffff", "\U000e0001", strings.Repeat("long ", 60) + "."}

// A description with more CRs than LFs ended its document in an export, and what stood
// behind it was a document of its own: a tenant's role binding, in the hands of an operator.
func TestNoTextLeavesItsPlace(t *testing.T) {
	for _, s := range nasty {
		readsBack(t, s)
	}
}

func FuzzTextStaysText(f *testing.F) {
	for _, s := range nasty {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		if utf8.ValidString(s) { // JSON has no other
			readsBack(t, s)
		}
	})
}

// readsBack writes a text at every place that a text can have.
func readsBack(t *testing.T, s string) {
	t.Helper()
	values := []any{s, []any{s, s}, map[string]any{s: s}, map[string]any{"a": []any{[]any{s}, map[string]any{s: map[string]any{s: s}, "z": s}}, "b": s, "c": map[string]any{}, "d": []any{}}}
	for _, want := range values {
		raw, err := json.Marshal(want)
		if err != nil {
			t.Fatal(err)
		}
		out, err := FromJSON(raw)
		if err != nil {
			t.Fatalf("%q: %v", s, err)
		}
		for _, r := range string(out) {
			if r != '\n' && (r < ' ' || r >= 0x7f && r < 0xa0 || r == '\u2028' || r == '\u2029' || r == '\u202e' || r == '\ufeff') {
				t.Fatalf("%q is written with %U in it:\n%s", s, r, out)
			}
		}
		tree, err := parser.ParseBytes(out, 0)
		if err != nil || len(tree.Docs) != 1 {
			t.Fatalf("%q makes a text that is not one document: %v\n%s", s, err, out)
		}
		var got any
		if err := yaml.Unmarshal(out, &got); err != nil {
			t.Fatalf("%q: %v\n%s", s, err, out)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Fatalf("%q reads as something else:\n%s\n%s", s, out, diff)
		}
	}
}

func TestWhatIsPlainStaysPlain(t *testing.T) {
	out, err := FromJSON([]byte(`{"name":"web-1","n":1.50,"ok":true,"none":null,"created":"2026-01-02","labels":{"app":"shop: a"},"volumes":[{"name":"data","size_gib":10,"of":{"a":1}},[1,[2]]],"e":[]}`))
	want := `name: web-1
"n": 1.50
ok: true
none: null
created: "2026-01-02"
labels:
  app: "shop: a"
volumes:
- name: data
  size_gib: 10
  of:
    a: 1
- - 1
  - - 2
e: []
`
	if diff := cmp.Diff(want, string(out)); err != nil || diff != "" {
		t.Errorf("%v\n%s", err, diff)
	}
	if _, err := FromJSON([]byte(`{"a":`)); err == nil {
		t.Error("half a value was written")
	}
}
