package iac_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Each example becomes a module, so that one run of OpenTofu validates all of them separately.
func TestTerraformReferenceExamplesAreValidAndFormatted(t *testing.T) {
	t.Parallel()
	pages, err := filepath.Glob("../../docs/terraform/*/*.md")
	if err != nil || len(pages) == 0 {
		t.Fatalf("found no reference pages: %v", err)
	}
	ws, modules := newWorkspace(t, nil), ""
	for _, page := range pages {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		example := regexp.MustCompile("(?s)```hcl\n(.+?)```").FindSubmatch(text)
		if example == nil {
			t.Fatalf("%s has no example", page)
		}
		name := filepath.Base(filepath.Dir(page)) + "-" + strings.TrimSuffix(filepath.Base(page), ".md")
		if err := os.Mkdir(filepath.Join(ws.dir, name), 0o755); err != nil {
			t.Fatal(err)
		}
		ws.writeFile(name+"/main.tf", string(example[1]))
		ws.writeFile(name+"/providers.tf", requiredProviders)
		modules += fmt.Sprintf("module %q {\n  source = \"./%s\"\n", name, name)
		for _, variable := range regexp.MustCompile(`(?m)^variable "(\w+)"`).FindAllSubmatch(example[1], -1) {
			modules += fmt.Sprintf("\n  %s = var.unknown\n", variable[1])
		}
		modules += "}\n"
	}
	ws.write(modules + "variable \"unknown\" {}\n")
	ws.run("get")
	ws.run("validate")
	ws.run("fmt", "-check", "-diff", "-recursive")
}
