package main

import (
	"io/fs"
	"os"
	"strings"
	"testing"
)

func TestThePagesAreCurrent(t *testing.T) {
	dir, want := os.DirFS("../../../../docs/terraform"), pages()
	for name, text := range want {
		if have, _ := fs.ReadFile(dir, name); string(have) != text {
			t.Errorf("docs/terraform/%s is stale; run make gen", name)
		}
		if strings.Contains(text, "```hcl\n\n") || strings.Contains(text, "|  |") || strings.Contains(text, "| . ") {
			t.Errorf("the declaration behind docs/terraform/%s lacks an example or a description, or has an unknown type", name)
		}
	}
	names, err := fs.Glob(dir, "*/*.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if want[name] == "" {
			t.Errorf("docs/terraform/%s describes nothing that exists; run make gen", name)
		}
	}
}
