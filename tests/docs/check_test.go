package docs

import (
	"slices"
	"strings"
	"testing"
)

func TestCheckReportsEachKindOfProblem(t *testing.T) {
	t.Parallel()
	files := map[string][]byte{
		"README.md": []byte(strings.Join([]string{
			"[ok](docs/a.md#1-the-vm_id-flag--more) [ok](docs/a.md#größe-1) [ok](docs/a.md#manual) [ok](docs/adr/)",
			"[ok](https://example.com/x.md) [ok](/main.go#L1) [ok](docs/with%20space.md) `[code](no.md)`",
			"[file](docs/gone.md) ![image](gone.png)",
			"[anchor](docs/a.md#größe-2) [own](#nothing)",
			`[reference][r] <img src="logo.svg"> [outside](../README.md)`,
			"",
			"[r]: docs/A.md",
		}, "\n")),
		"docs/a.md":          []byte("# 1. The `vm_id` *flag* &amp; more\n## Größe\n## Größe\n<a id=\"manual\"></a>\n```\n# Größe\n```\n"),
		"docs/with space.md": []byte("| a |\n|---|\n| [table](b.md) |\n"),
		"docs/adr/1.md":      nil,
		"docs/island.md":     []byte("[self](island.md)"),
		"main.go":            []byte("\"see docs/a.md#manual, https://example.com/docs/x.md\"\n\"see\\ndocs/old.md.\""),
		"alerts.yaml":        []byte("runbook: docs/a.md#old"),
	}
	want := []string{
		"README.md:3: docs/gone.md does not exist or is not tracked",
		"README.md:3: gone.png does not exist or is not tracked",
		"README.md:4: docs/a.md has no anchor #größe-2",
		"README.md:4: README.md has no anchor #nothing",
		"README.md:5: docs/A.md does not exist or is not tracked",
		"README.md:5: logo.svg does not exist or is not tracked",
		"README.md:5: ../README.md does not exist or is not tracked",
		"alerts.yaml:1: docs/a.md has no anchor #old",
		"docs/island.md: not reachable from README.md",
		"docs/with space.md:3: docs/b.md does not exist or is not tracked",
		"main.go:2: docs/old.md does not exist or is not tracked",
	}
	if got := check(files); !slices.Equal(got, want) {
		t.Errorf("got:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
