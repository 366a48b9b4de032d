package manifest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/lotuscloud/hcp/internal/text/textfile/textfiletest"
)

func textOf(problems []Problem) string {
	var b strings.Builder
	for _, p := range problems {
		fmt.Fprintln(&b, p)
	}
	return b.String()
}

func TestAllThatIsWrongIsToldWithItsLine(t *testing.T) {
	docs, problems := Parse("a.yaml", []byte(`# a comment first
apiVersion: hcp/v1
kind: VM
metadata: {name: web-1, labels: {port: 8080}}
spec:
  image: debian
  flavour: small
  power: on
  description:
  volumes:
    - name: data
      size_gib: 10GB
    - size_gib: 0
      name: x
---
apiVersion: hcp/v2
kind: VM
---
apiVersion: hcp/v1
kind: Vm
--- [a, list]
---
apiVersion: hcp/v1
kind: Quota
metadata:
  name: demo
  labels: {a: b}
spec:
  scope: project
  limits: {vcpu: 1, vms: many}
---
apiVersion: hcp/v1
kind: VM
metadata: {name: a/b}
spec: {image: a, flavor: b}
`))
	want := `a.yaml:4: metadata.labels.port: expected a string, got a number; write it in quotes: "8080"
a.yaml:5: spec: flavor is required
a.yaml:9: spec.description: missing value; set one or omit the field
a.yaml:7: spec.flavour: unknown field; did you mean flavor?
a.yaml:8: spec.power: "on" is not one of running, stopped
a.yaml:12: spec.volumes.0.size_gib: "10GB" is not a number; GB can mean a power of 1000 or of 1024; write GiB
a.yaml:13: spec.volumes.1.size_gib: 0 is below the minimum of 1
a.yaml:16: apiVersion: expected hcp/v1, got "hcp/v2"
a.yaml:20: kind: unknown kind "Vm"; did you mean VM?
a.yaml:21: expected a map with apiVersion, kind, metadata and spec
a.yaml:27: metadata.labels: unknown field; valid fields are name, origin, server
a.yaml:30: spec.limits.vcpu: unknown field; did you mean vcpus?
a.yaml:30: spec.limits.vms: expected a non-negative integer or "unlimited", got "many"
a.yaml:32: the name is not valid: it contains one of / \ %
`
	if diff := cmp.Diff(want, textOf(problems)); diff != "" || len(docs) != 0 {
		t.Errorf("%d documents, problems (-want +got):\n%s", len(docs), diff)
	}
}

// The parser ended at an empty document and said nothing of those behind it: a prune
// would have deleted what they name.
func TestAnEmptyDocumentHidesNoneBehindIt(t *testing.T) {
	const org = "apiVersion: hcp/v1\nkind: Org\nmetadata: {name: %d}\n"
	for _, between := range []string{"---\n", "---\n---\n", "---\n# a word\n---\n", "---\n\n---   # more\n", "...\n---\n", "---\r\n---\r\n"} {
		text := strings.ReplaceAll(org, "%d", "a") + between + strings.ReplaceAll(org, "%d", "b")
		docs, problems := Parse("a.yaml", []byte(text))
		if len(docs) != 2 || len(problems) != 0 || docs[1].Line != 4+strings.Count(between, "\n") {
			t.Errorf("%q: %d documents %v %v", between, len(docs), docs, problems)
		}
	}
}

func TestAliasesAreKnownAndBounded(t *testing.T) {
	docs, problems := Parse("a.yaml", []byte("apiVersion: hcp/v1\nkind: VM\nmetadata: {name: x, labels: &l {a: b}}\nspec: {<<: {image: i, flavor: f}, flavor: g, place_labels: *l}\n"))
	if len(problems) > 0 || docs[0].Spec.(*VM).PlaceLabels["a"] != "b" || docs[0].Spec.(*VM).Flavor != "g" {
		t.Errorf("%v %+v", problems, docs)
	}
	bomb := "a: &a [x,x,x,x,x,x,x,x,x]\n"
	for c := 'b'; c <= 'k'; c++ {
		bomb += fmt.Sprintf("%c: &%c [%s*%c]\n", c, c, strings.Repeat(fmt.Sprintf("*%c,", c-1), 9), c-1)
	}
	if _, problems = Parse("a.yaml", []byte(bomb)); !strings.Contains(textOf(problems), "once its aliases are expanded") {
		t.Errorf("a document that fills any memory: %v", problems)
	}
}

// A line of 50,000 brackets took all memory there is.
func TestDepthIsBounded(t *testing.T) {
	for _, level := range []string{"[", "{a: ", "- "} {
		if _, problems := Parse("f", []byte("a:\n "+strings.Repeat(level, 50_000))); textOf(problems) != "f:2: the document has more than 500 levels\n" {
			t.Errorf("%q: %v", level, textOf(problems))
		}
	}
}

// The page and the examples are what people copy.
func TestWhatTheDocumentationShowsIsRight(t *testing.T) {
	examples, err := filepath.Glob("../../deploy/examples/*.yaml")
	if err != nil || len(examples) == 0 {
		t.Fatal("there are no examples", err)
	}
	page, err := os.ReadFile("../../docs/users/apply.md")
	if err != nil {
		t.Fatal(err)
	}
	texts := map[string]string{}
	for i, block := range strings.Split(string(page), "```yaml\n")[1:] {
		texts[fmt.Sprintf("block %d of the page", i+1)], _, _ = strings.Cut(block, "```")
	}
	for _, name := range examples {
		b, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		texts[name] = string(b)
	}
	for name, text := range texts {
		if docs, problems := Parse(name, []byte(text)); len(docs) == 0 || len(problems) > 0 {
			t.Errorf("%s: %d documents %s", name, len(docs), textOf(problems))
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("apiVersion: hcp/v1\nkind: VM\nmetadata: {name: x, labels: &l {a: b}}\nspec: {image: a, flavor: *l}\n---\n[1, 2]")
	f.Add("? {a: 1}\n: - b\n--- !!binary x\n")
	f.Fuzz(func(t *testing.T, text string) {
		docs, problems := Parse("f", []byte(text))
		for _, d := range docs {
			if d.Spec == nil || d.Line < 1 {
				t.Errorf("a document without spec or line: %+v", d)
			}
		}
		for _, p := range problems {
			if p.Line < 1 || p.Line > strings.Count(text, "\n")+strings.Count(text, "\r")+1 { // both end a line
				t.Errorf("a problem outside of the text: %v", p)
			}
		}
	})
}

// The hint gave another value than the file has: 1.10 became "1.1", and 010 became "8".
func TestWhatToQuoteIsGivenAsItWasWritten(t *testing.T) {
	_, problems := Parse("a.yaml", []byte(`apiVersion: hcp/v1
kind: VM
metadata: {name: 0x1F, labels: {v: 1.10, n: 010, on: TRUE, big: 1_000, a: &a 7, l: [1]}}
spec: {image: a, flavor: b}
`))
	want := `a.yaml:3: metadata.labels.a: expected a string, got a number; write it in quotes: "7"
a.yaml:3: metadata.labels.big: expected a string, got a number; write it in quotes: "1_000"
a.yaml:3: metadata.labels.l: expected a string, got a list
a.yaml:3: metadata.labels.on: expected a string, got a boolean; write it in quotes: "TRUE"
a.yaml:3: metadata.labels.v: expected a string, got a number; write it in quotes: "1.10"
a.yaml:3: metadata.name: expected a string, got a number; write it in quotes: "0x1F"
`
	if diff := cmp.Diff(want, textOf(problems)); diff != "" {
		t.Error(diff)
	}
}

func TestASpellingMeansWhatItsFieldExpects(t *testing.T) {
	const vm = `{"apiVersion": "hcp/v1", "kind": "VM", "metadata": {"name": "010", "labels": {"rack": "08", "slot": "08_15"}},
		"spec": {"image": "a", "flavor": "b", "disk_gib": 1024, "deletion_protection": true}}`
	want, problems := Parse("f", []byte(vm))
	if len(want) != 1 {
		t.Fatal(problems)
	}
	for text, count := range map[string]int{
		"apiVersion: hcp/v1\nkind: VM\nmetadata: {name: 010, labels: {rack: 08, slot: 08_15}}\nspec: {image: a, flavor: b, disk_gib: 1TiB, deletion_protection: yes}": 1,
		"[" + vm + ",\n" + vm + "]": 2,
		vm + "\n" + vm:              2,
	} {
		for name, raw := range textfiletest.Variants(text) {
			got, problems := Parse("f", raw)
			if len(got) != count || len(problems) > 0 || !cmp.Equal(got[0], want[0]) {
				t.Errorf("%q as %s: %+v %v", text, name, got, problems)
			}
		}
	}
}
