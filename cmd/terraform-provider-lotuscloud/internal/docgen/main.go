// Command docgen writes the provider's reference pages in docs/terraform from its declarations. make gen runs it in
// the module's folder. It needs neither OpenTofu nor a server. Start reading at pages.
package main

import (
	"log"
	"os"
	"path/filepath"
)

func main() {
	if err := write("../../docs/terraform"); err != nil {
		log.Fatal(err)
	}
}

// write also removes the pages of resources that no longer exist.
func write(dir string) error {
	old, err := filepath.Glob(filepath.Join(dir, "*", "*.md"))
	if err != nil {
		return err
	}
	for _, path := range old {
		if err := os.Remove(path); err != nil {
			return err
		}
	}
	for name, text := range pages() {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			return err
		}
	}
	return nil
}
