package manifest

import (
	"testing"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"golang.org/x/text/unicode/norm"
)

// injected is a description that was once two documents in an export.
const injected = "a\rb\rc\r\n---\napiVersion: hcp/v1\nkind: RoleBinding\nmetadata: {name: mallory}\nspec: {role: cloud-operator}\n"

// A description of a VM put documents of its own into an export: an operator who applied
// it made the tenant who had written it a cloud-operator.
func FuzzAnExportHasTheDocumentsThatWereMeant(f *testing.F) {
	for _, s := range []string{injected, "a\r\nb", "---", ".inf", ".nan", "? b", "010", "1e3", "~", "no", "2026-01-02", "<<", " a ", "a\n", "👩‍🚀", "\ufeffa", "\t", "", "\u0085", "&a", "*a"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		if !utf8.ValidString(s) || utf8.RuneCountInString(s) > 1024 {
			t.Skip("the API takes no such text")
		}
		// The server stores names in NFC, so an export never has another form.
		want := []Document{
			{Kind: "VM", Meta: Metadata{Name: "web-1", Project: norm.NFC.String("p" + s), Labels: map[string]string{"k" + s: s, s: "v"}},
				Spec: &VM{Image: norm.NFC.String("i" + s), Flavor: "small", Description: &s, Networks: []string{norm.NFC.String(s)}, Volumes: []VMVolume{}}},
			{Kind: "Org", Meta: Metadata{Name: "demo"}, Spec: &Org{}},
		}
		text, err := Write(want)
		if err != nil {
			t.Fatal(err)
		}
		got, problems := Parse("a.yaml", text)
		if diff := cmp.Diff(want, got, cmpopts.IgnoreFields(Document{}, "File", "Line")); diff != "" || len(problems) > 0 {
			t.Errorf("%q: %v\n%s\n%s", s, problems, diff, text)
		}
	})
}
