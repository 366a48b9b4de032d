package compat

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// addEventNames adds the event types with their audience and data fields, and the fields of an event with their types.
func addEventNames(t *testing.T, n names, source string) {
	page := strings.NewReplacer("`", "", ",", "").Replace(readFile(t, source, "docs/events.md"))
	types := matches(`^\| (\w+\.[\w.]+) \| (project|operators) \| .* \| (.*?) ?\|$`, page)
	for _, row := range types {
		n["event "+row[1]] = strings.Fields("to=" + row[2] + " " + row[3])
	}
	_, table, _ := strings.Cut(page, "\n## Fields\n")
	fields := matches(`^\| ([a-z_.]+) \| (.*?) \| (yes)? ?\|`, table)
	for _, row := range fields {
		n["event-field "+row[1]] = strings.Fields(typeProperty(row[2]) + " " + strings.Replace(row[3], "yes", "always", 1))
	}
	if len(types) == 0 || len(fields) == 0 {
		t.Fatalf("docs/events.md has %d types and %d fields", len(types), len(fields))
	}
}

func typeProperty(name string) string { return "type=" + strings.ReplaceAll(name, " ", "-") }

// addInterfaceNames adds the pages of the Terraform and Ansible references, and the rows of their tables.
func addInterfaceNames(t *testing.T, n names, source string) {
	for prefix, pattern := range map[string]string{
		"terraform-provider": "docs/terraform/README.md",
		"terraform-resource": "docs/terraform/resources/*.md",
		"terraform-data":     "docs/terraform/data-sources/*.md",
		"ansible":            "docs/ansible/*.md",
	} {
		pages, err := filepath.Glob(filepath.Join(source, pattern))
		must(t, err)
		if len(pages) == 0 {
			t.Fatalf("no page matches %s", pattern)
		}
		for _, page := range pages {
			name := strings.TrimSuffix(prefix+" "+strings.TrimSuffix(filepath.Base(page), ".md"), " README")
			addPageNames(t, n, name, readFile(t, page))
		}
	}
}

// addPageNames gives each argument the property "input", and "optional" unless it is required. So an argument may become
// optional and an attribute may become an argument, but not the reverse.
func addPageNames(t *testing.T, n names, name, page string) {
	before := len(n)
	for section := range strings.SplitSeq(page, "\n## ") {
		title, _, _ := strings.Cut(section, "\n")
		isInput := regexp.MustCompile(`(?i)(arguments|options)$`).MatchString(title)
		if !isInput && title != "Attributes" && title != "Results" {
			continue
		}
		for _, row := range matches("^\\| `([^`]+)` \\| `?([^|,`]*?)`?(, [^|]*)? \\|", section) {
			key, properties := name+" "+row[1], []string{typeProperty(row[2])}
			if title == "Results" {
				key = name + " result " + row[1]
			}
			if isInput {
				properties = append(properties, "input")
			}
			if strings.Contains(row[3], "sensitive") {
				properties = append(properties, "sensitive")
			}
			if isInput && !strings.Contains(row[3], "required") {
				properties = append(properties, "optional")
			}
			n[key] = properties
		}
	}
	if len(n) == before {
		t.Fatalf("the page of %s has no arguments", name)
	}
	n[name] = nil
}
