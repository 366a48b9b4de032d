package manual

import (
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

func sample(t *testing.T) *Manual {
	t.Helper()
	files := fstest.MapFS{"images/a.png": {Data: []byte("PNG")}}
	for name, text := range map[string]string{
		"README.md": "# Index\n\n[VMs](users/vms.md#limits), [an *example*](../deploy/a.yaml), [Go](https://go.dev) and [all](users).",
		"users/vms.md": "# VMs\n\nA VM can have backups. <script>alert(1)</script>\n\n## Limits\n\nIt fails with\n`no_room`.\n\n" +
			"## Limits\n\n| A | B |\n|---|--:|\n| left | right |",
		"users/backups.md": "# Backups\n\nThey outlive their source.\n\n## Policies\n\n```sh\nhcpctl backup verify <b>\n```",
		"cli/backup.md":    "## Backups\n\nThey outlive their source.\n\n### SEE ALSO\n\nUnrelated.",
	} {
		files[name] = &fstest.MapFile{Data: []byte(text)}
	}
	m, err := New(files)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func expect(t *testing.T, r Response, err error, present []string, absent ...string) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range slices.Concat(present, absent) {
		if want := slices.Contains(present, text); strings.Contains(string(r.Content), text) != want {
			t.Errorf("the presence of %q should be %v in:\n%s", text, want, r.Content)
		}
	}
}

func TestAPageHasAnchorsAndOnlyLinksThatWork(t *testing.T) {
	m := sample(t)
	r, err := m.Get("")
	expect(t, r, err, []string{
		`<a href="users/vms.md#limits">`, `<a href="https://go.dev">`, `href="./../docs"`,
		"an <em>example</em> (deploy/a.yaml in the source tree), ", "all (docs/users in the source tree)",
	})
	r, err = m.Get("users/vms.md")
	expect(t, r, err, []string{`<title>VMs`, `<h2 id="limits">`, `<h2 id="limits-1">`, `href="#limits-1"`, `action="./../search"`},
		"<script", "style=")
}

func TestOnlyFilesAreServed(t *testing.T) {
	m := sample(t)
	if r, err := m.Get("images/a.png"); err != nil || r.Type != "image/png" || string(r.Content) != "PNG" {
		t.Errorf("the image is %+v, %v", r, err)
	}
	for _, name := range []string{"users", "users/", "../README.md", "/README.md", "users/absent.md"} {
		if r, err := m.Get(name); err != nil || !r.IsAbsent {
			t.Errorf("%q is served: %v", name, err)
		}
	}
	r, err := m.Get("how-to/verify-backups.md")
	expect(t, r, err, []string{"There is no such page", `value="verify backups"`, `href="./../users/backups.md#policies"`})
}

func TestSearchRanksSections(t *testing.T) {
	m := sample(t)
	for query, want := range map[string]string{
		"BACKUP":                            "users/backups.md#backups cli/backup.md#backups users/vms.md#vms",
		`NO_CAPACITY (no_room): zone "eu1"`: "users/vms.md#limits",
		"how can I verify it":               "users/backups.md#policies",
		"verifying":                         "users/backups.md#policies",
		"room":                              "users/vms.md#limits",
		"policy":                            "users/backups.md#policies",
		"right":                             "users/vms.md#limits-1",
		"unrelated":                         "",
		"":                                  "",
	} {
		var got []string
		for _, r := range m.index.search(query) {
			got = append(got, r.Path+"#"+r.Anchor)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%q finds %q, want %q", query, got, want)
		}
	}
}

func TestAQueryStaysText(t *testing.T) {
	m := sample(t)
	r, err := m.Search(`verify "><script>` + "\xff")
	expect(t, r, err, []string{"hcpctl backup <mark>verify</mark> &lt;b&gt;", `value="verify &#34;&gt;&lt;script&gt; "`}, "<script")
	r, err = m.Search(strings.Repeat("é", 500) + " backup")
	expect(t, r, err, []string{"Nothing was found."})
}

func TestAnExcerptHasTheMostTerms(t *testing.T) {
	filler := strings.Repeat("filler ", 100)
	var matched []string
	for _, w := range excerpt("one "+filler+"one, two "+filler, []string{"one", "two"}) {
		if w.IsMatch {
			matched = append(matched, w.Text)
		}
	}
	if !slices.Equal(matched, []string{"one,", "two"}) {
		t.Errorf("the excerpt has %q", matched)
	}
}
