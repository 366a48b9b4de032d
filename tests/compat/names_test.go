package compat

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// names maps a command, setting, error code, metric, alert, event or argument to the properties it must keep.
// A baseline stores one "name: property property" line for each.
type names map[string][]string

func (n names) String() string {
	var text strings.Builder
	for _, name := range slices.Sorted(maps.Keys(n)) {
		text.WriteString(strings.Join(append([]string{name + ":"}, n[name]...), " ") + "\n")
	}
	return text.String()
}

func parseNames(t *testing.T, text string) names {
	n := names{}
	for line := range strings.Lines(text) {
		name, properties, _ := strings.Cut(line, ":")
		n[name] = strings.Fields(properties)
	}
	if len(n) == 0 {
		t.Fatal("the baseline has no names")
	}
	return n
}

// checkNames reports every name and property of the baseline that current lacks.
func checkNames(t *testing.T, baseline, current names) {
	for _, name := range slices.Sorted(maps.Keys(baseline)) {
		properties, exists := current[name]
		if !exists {
			t.Errorf("%s was removed", name)
			continue
		}
		for _, property := range baseline[name] {
			if !slices.Contains(properties, property) {
				t.Errorf("%s: %s was removed or changed", name, property)
			}
		}
	}
}

// matches returns all matches of a multi-line pattern, each with its groups.
func matches(pattern, text string) [][]string {
	return regexp.MustCompile("(?m)"+pattern).FindAllStringSubmatch(text, -1)
}

// TestDocumentedNames reads generated pages, which the tests of internal/dev/hcpgen compare with the code.
func TestDocumentedNames(t *testing.T) {
	t.Parallel()
	forEachBaseline(t, func(t *testing.T, dir string) {
		writeFile(t, documentedNames(t, *recordFrom).String(), dir, "names.txt")
	}, func(t *testing.T, dir string) {
		checkNames(t, parseNames(t, readFile(t, dir, "names.txt")), documentedNames(t, "../.."))
	})
}

func documentedNames(t *testing.T, source string) names {
	n := names{}
	for _, page := range []struct{ kind, path, pattern, properties string }{
		{"setting", "docs/operators/configuration.md", `^\| (\S+) \| (--\S+) \| (?:none|(\S+)) \|`, "$2 $3"},
		{"error", "docs/errors.md", `^\| ([A-Z_]+) \| (\d*).*? \| \w+ \| (\d+) \|`, "status=$2 exit=$3"},
		{"metric", "docs/operators/metrics.md", `^\| (hcp_\w+) \| (\w+) \| (.*?) \|`, "type=$2 $3"},
		{"alert", "deploy/observability/alerts.yaml", `- alert: (\w+)`, ""},
	} {
		text := strings.NewReplacer("`", "", ",", "").Replace(readFile(t, source, page.path))
		pattern := regexp.MustCompile("(?m)" + page.pattern)
		rows := pattern.FindAllStringSubmatch(text, -1)
		if len(rows) == 0 {
			t.Fatalf("%s has no line that matches %s", page.path, pattern)
		}
		for _, row := range rows {
			n[page.kind+" "+row[1]] = strings.Fields(pattern.ReplaceAllString(row[0], page.properties))
		}
	}
	addEventNames(t, n, source)
	addInterfaceNames(t, n, source)
	return n
}
