package yamlfile

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"unicode/utf16"

	"pgregory.net/rapid"

	"github.com/lotuscloud/hcp/internal/text/textfile/textfiletest"
	"github.com/lotuscloud/hcp/internal/text/yamltext"
)

func plain(n *Node) any {
	switch n.Kind {
	case Null:
		return nil
	case Bool:
		return strings.EqualFold(n.Text, "true")
	case Number:
		return n.Decimal()
	case List:
		list := []any{}
		for _, item := range n.Items {
			list = append(list, plain(item))
		}
		return list
	case Map:
		m := map[string]any{}
		for _, f := range n.Fields {
			m[f.Key] = plain(f.Value)
		}
		return m
	}
	return n.Text
}

// read prints each document as its line and JSON, and each error as it is.
func read(raw []byte) string {
	var out []string
	for n, err := range Documents(raw) {
		if err != nil {
			out = append(out, err.Error())
			continue
		}
		b, _ := json.Marshal(plain(n))
		out = append(out, fmt.Sprintf("%d %s", n.Line, b))
	}
	return strings.Join(out, " | ")
}

func TestValuesMeanWhatWasWritten(t *testing.T) {
	for text, want := range map[string]string{
		"[020, 08, 0x1F, 1_000, 1.50, 20.0]":                         `1 [20,8,31,1000,1.5,20]`,
		"[12e45, 2026-12-01, no, 1:30, 1.2.3, 99999999999999999999]": `1 ["12e45","2026-12-01","no","1:30","1.2.3","99999999999999999999"]`,
		"{010: a, 1.10: b, true: c}":                                 `1 {"010":"a","1.10":"b","true":"c"}`,
		"- &d {a: 1, b: 1}\n- a: 2\n  <<: *d\n  c: 2":                `1 [{"a":1,"b":1},{"a":2,"b":1,"c":2}]`,
		"- &x {a: 1}\n- &y {a: 2, b: 2}\n- {<<: [*x, *y], '<<x': 3}": `1 [{"a":1},{"a":2,"b":2},{"\u003c\u003cx":3,"a":1,"b":2}]`,
		"'<<': text":                           `1 {"\u003c\u003c":"text"}`,
		"a: \"one\n  line\"\nb: |\n  x\n  y\n": `1 {"a":"one line","b":"x\ny\n"}`,
		"[!!str 1, !!int '3', !!binary aGk=, !!timestamp 2026-01-01]":  `1 ["1",3,"hi","2026-01-01"]`,
		"{url: http://h:80/?a=b, k: a:b}":                              `1 {"k":"a:b","url":"http://h:80/?a=b"}`,
		`a: "“kept”"`:                                                  `1 {"a":"“kept”"}`,
		"a: |\n  \x1b[32m \u0085 \u2028 \\ud83d\\ude00 \U00100000\n":   `1 {"a":"\u001b[32m ` + "\u0085" + ` \u2028 \\ud83d\\ude00 ` + "\U00100000" + `\n"}`,
		`["\ud83d\ude00", "\\ud83d\\ude00", "a\/b", "\U00100000"]`:     `1 ["😀","\\ud83d\\ude00","a/b","` + "\U00100000" + `"]`,
		"\t{\n\t\"a\":\t1\n}":                                          `1 {"a":1}`,
		"%YAML 1.2\n---\na: 1\n...\n%YAML 1.1\n---\nb: 2\n...\nc: 3\n": `3 {"a":1} | 7 {"b":2} | 9 {"c":3}`,
		"---\n---\n# nothing\n--- ~\n---\na: |\n  ---\n---":            `6 {"a":"---\n"}`,
		"{\"a\": 1}\n{\n\"b\": 2}{\"c\": 3}\n":                         `1 {"a":1} | 2 {"b":2} | 3 {"c":3}`,
		"a: |\n  " + strings.Repeat("[", 600):                          `1 {"a":"` + strings.Repeat("[", 600) + `"}`,
	} {
		for name, raw := range textfiletest.Variants(text) {
			if got := read(raw); got != want {
				t.Errorf("%q as %s:\n got %s\nwant %s", text, name, got, want)
				break
			}
		}
	}
}

// Files that the previous release read as their writers meant were refused.
func TestCommonDeviationsFromYAMLAreRead(t *testing.T) {
	for text, want := range map[string]string{
		"ä: \"ü\"# one\nb: ['x'#two\n  ,y]#three\nc: x\"#y\nd: |\n  \"z\"#": `1 {"b":["x","y"],"c":"x\"#y","d":"\"z\"#","ä":"ü"}`,
		"ä: [tar, -f, -, -]\nb: {c: -}":                                     `1 {"b":{"c":"-"},"ä":["tar","-f","-","-"]}`,
		"{app:web, size:10, v:\"1.10\", url:http://h:80}":                   `1 {"app":"web","size":10,"url":"http://h:80","v":"1.10"}`,
		"a:b:\nc: {d:e: f, 'g:h', i:j: ~, k:l: ''}":                         `1 {"a:b":null,"c":{"d:e":"f","g:h":null,"i:j":null,"k:l":""}}`,
		"a: &größe 1\nb: &grüße 2\nc: *größe":                               `1 {"a":1,"b":2,"c":1}`,
		"a: “blue” or “green”":                                              `1 {"a":"“blue” or “green”"}`,
	} {
		if got := read([]byte(text)); got != want {
			t.Errorf("%q:\n got %s\nwant %s", text, got, want)
		}
	}
}

func TestErrorsNameTheLineAndTheCause(t *testing.T) {
	for text, want := range map[string]string{
		"<<: {a: 1}\n<<: {b: 1}":       "line 2: the merge key << is already used on line 1; list the maps in one",
		"a: ‘it’s’":                    "line 1: the value is in typographic quotes",
		"a: 1\nb: !include x":          "line 2: the tag !include is not supported",
		"a: !vault {b: c}":             "line 1: the tag !vault is not supported",
		"a: !!int x":                   "line 1: the tag !!int needs a number, got a string",
		"a: !!binary /w==":             "line 1: a !!binary value must be base64 of UTF-8 text",
		"a: 1\nb: 2\n'a': 3":           `line 3: the key "a" is already defined on line 1`,
		"a:\n  b: {{ name }}":          "line 2: a map is used as a key",
		"a: 1\nb: “web”":               "line 2: the value is in typographic quotes",
		"a:\n\u00a0\u00a0b: 1":         "line 2: the line has a no-break space",
		"a:\u00a01\nb: 2":              "line 1: invalid YAML: mapping values are not allowed", // AU13
		"a: 1\nb:\u00a02\nc: 3":        "line 2: invalid YAML: could not find expected ':'; the line has a no-break space",
		"a:\n\tb: 1":                   "line 2: invalid YAML: the line is indented with a tab",
		"```yaml\na: 1":                "line 1: invalid YAML: the line is a Markdown code fence",
		"# x\na: \"open\nb: 1\nc: 2\n": "line 4: invalid YAML: found unexpected end of stream while scanning a quoted scalar that starts on line 2",
		"a: &a [*a]":                   "line 1: the alias *a is inside the value",
		"a: 1\nb: *none":               "line 2: invalid YAML: unknown anchor",
		"a: 1\n<<: text":               "line 2: the merge key << needs a map",
		"{a: 1}\nb: 2":                 "line 2: invalid YAML",
		"a: 1\n---\nb: [\n---\nc: 3":   `1 {"a":1} | line 3: invalid YAML`,
	} {
		for name, raw := range textfiletest.Variants(text) {
			if got := read(raw); !strings.HasPrefix(got, want) {
				t.Errorf("%q as %s:\n got %s\nwant %s", text, name, got, want)
				break
			}
		}
	}
}

func TestLimits(t *testing.T) {
	chain := "- &a0 []\n"
	for i := range maxDepth {
		chain += fmt.Sprintf("- &a%d [[*a%d]]\n", i+1, i)
	}
	fanOut := "a: &a [x,x,x,x,x,x,x,x,x]\nb: &b [*a,*a,*a,*a,*a,*a,*a,*a,*a]\nc: &c [*b,*b,*b,*b,*b,*b,*b,*b,*b]\nd: &d [*c,*c,*c,*c,*c,*c,*c,*c,*c]\n" +
		"e: &e [*d,*d,*d,*d,*d,*d,*d,*d,*d]\n"
	for name, c := range map[string]struct{ text, want string }{
		"brackets":        {"a: 1\nb: " + strings.Repeat("[", 50_000) + strings.Repeat("]", 50_000), "line 2: the document has more than 500 levels"},
		"dashes":          {strings.Repeat("- ", 50_000), "line 1: the document has more than 500 levels"},
		"alias chain":     {chain, "more than 500 levels"},
		"aliases":         {fanOut + "f: [*e,*e,*e,*e]", "line 6: the document has more than 200000 values once its aliases are expanded"},
		"aliased text":    {"- &a " + strings.Repeat("x", 100_000) + strings.Repeat("\n- *a", 1000), "the file is larger than 64 MiB once its aliases are expanded"},
		"many expansions": {strings.Repeat(fanOut+"---\n", 100), "the file is larger than 64 MiB once its aliases are expanded"},
		"dense":           {"[" + strings.Repeat("?,", 500_000) + "]", "line 1: the document has more than 200000 values or separators"},
		"one large":       {"a: " + strings.Repeat("x", maxDocumentSize), "line 1: the document is larger than 1 MiB"},
		"many documents":  {strings.Repeat("---\n", maxDocuments+1), "the file has more than 100000 documents"},
	} {
		var last *Error
		for _, err := range Documents([]byte(c.text + "\n---\nafter: 1")) {
			last = err
		}
		if last == nil || last.Class != OverLimit || !strings.Contains(last.Error(), c.want) {
			t.Errorf("%s: got %v, want %s", name, last, c.want)
		}
	}
}

// Any strings survive being written as HCP's YAML, as JSON, or as ASCII-only JSON, and saved in any encoding.
func TestEncodingAndNotationDoNotChangeAValue(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := map[string]any{}
		for k, v := range rapid.MapOf(rapid.String(), rapid.String()).Draw(t, "fields") {
			want[k] = v
		}
		asJSON, _ := json.MarshalIndent(want, "", "\t")
		asYAML, _ := yamltext.FromJSON(asJSON)
		var ascii strings.Builder
		for _, unit := range utf16.Encode([]rune(string(asJSON))) {
			if unit < 0x80 {
				ascii.WriteByte(byte(unit))
			} else {
				fmt.Fprintf(&ascii, `\u%04x`, unit)
			}
		}
		for _, text := range []string{string(asJSON), string(asYAML), ascii.String()} {
			for name, raw := range textfiletest.Variants(text) {
				if n, err := One(raw); err != nil || !reflect.DeepEqual(plain(n), want) {
					t.Fatalf("%q as %s: got %s", text, name, read(raw))
				}
			}
		}
	})
}

func TestUnmarshal(t *testing.T) {
	type entry struct {
		Name string `yaml:"name"`
		On   bool   `yaml:"on,omitempty"`
	}
	type file struct {
		Entries []entry `yaml:"entries"`
	}
	var got file
	if err := Unmarshal([]byte("entries:\n- &e {name: 010, on: yes}\n- {name: 1.10, <<: *e}\n- name:\n"), &got); err != nil ||
		!reflect.DeepEqual(got.Entries, []entry{{"010", true}, {"1.10", true}, {}}) {
		t.Errorf("got %v, %v", got, err)
	}
	for text, want := range map[string]string{
		"entries:\n- nmae: a":         `line 2: unknown key "nmae"; did you mean name?`,
		"entries:\n- on: SECRET":      "line 2: on: expected true or false",
		"entries: SECRET":             "line 1: entries: expected a list, got a string",
		"entries: []\n---\nentries: ": "line 3: a second YAML document starts here, but the file may hold only one; remove the --- before it",
	} {
		if err := Unmarshal([]byte(text), new(file)); err == nil || err.Error() != want {
			t.Errorf("%q: got %v", text, err)
		}
	}
}

func FuzzDocuments(f *testing.F) {
	f.Add([]byte("%YAML 1.2\n---\na: &a {b: [1, \"\\ud83d\\ude00\"]}\nc: {<<: *a, d: !!binary aGk=}\n...\n{\"a\": 1}{}"))
	f.Add(textfiletest.Variants("? {a: 1}\n: - |\n   \x1b\n")["utf16le-crlf"])
	f.Fuzz(func(t *testing.T, raw []byte) {
		for n, err := range Documents(raw) {
			if err != nil && (err.Line < 1 || err.Line > len(raw)+1) {
				t.Errorf("an error outside the text: %v", err)
			} else if err == nil {
				if _, err := json.Marshal(plain(n)); err != nil {
					t.Error(err)
				}
			}
		}
	})
}

// Each repair parses a document again, so many small documents must not get a budget each.
func TestRepairsAreLimitedPerFile(t *testing.T) {
	got := read([]byte(strings.Repeat("---\n["+strings.Repeat(" ", repairBudget/10)+"]#\n", 10)))
	if strings.Count(got, "[]") != 9 || !strings.HasSuffix(got, "line 20: invalid YAML: found a comment without preceding whitespace") {
		t.Errorf("got %s", got)
	}
}
