package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"

	"github.com/lotuscloud/hcp/api"
	"github.com/lotuscloud/hcp/cli"
	"github.com/lotuscloud/hcp/cli/manifest"
	"github.com/lotuscloud/hcp/internal/dev/sdkgen"
	"github.com/lotuscloud/hcp/internal/services"
)

// generate returns every generated file by its path in the repository.
func generate(root string) (map[string][]byte, error) {
	document, err := api.OpenAPI()
	if err != nil {
		return nil, fmt.Errorf("generate the OpenAPI document: %w", err)
	}
	schema, err := json.MarshalIndent(manifest.FileSchema(), "", "  ")
	if err != nil {
		return nil, fmt.Errorf("generate the manifest schema: %w", err)
	}
	aliases, err := aliasFile(root)
	if err != nil {
		return nil, fmt.Errorf("generate the aliases of the domain: %w", err)
	}
	descriptors, err := json.MarshalIndent(services.All().Descriptors(), "", "  ")
	if err != nil {
		return nil, fmt.Errorf("generate the descriptors of the kinds: %w", err)
	}
	files := map[string][]byte{
		"hcp.go":              aliases,
		"api/v1/openapi.json": document,
		"api/v1/kinds.json":   append(descriptors, '\n'),
		"docs/errors.md":      errorsPage(),
		"docs/lifecycle.md":   lifecyclePage(),
		"docs/roles.md":       rolesPage(),

		"docs/operators/configuration.md": configurationPage(),
		"docs/users/apply.schema.json":    append(schema, '\n'),
		"docs/operators/metrics.md":       metricsPage(),
	}
	if files["docs/events.md"], err = eventsPage(); err != nil {
		return nil, fmt.Errorf("generate the event catalog: %w", err)
	}
	sdk, err := sdkgen.Files(services.All().Descriptors())
	if err != nil {
		return nil, err
	}
	maps.Copy(files, sdk)
	wired, err := serviceFiles(root)
	if err != nil {
		return nil, err
	}
	maps.Copy(files, wired)
	for _, d := range dashboards() {
		if files["deploy/observability/dashboards/"+d.uid+".json"], err = d.json(); err != nil {
			return nil, err
		}
	}
	for folder, tree := range map[string]func(string) error{"docs/man": cli.GenManTree, "docs/cli": cli.GenMarkdownTree} {
		if err := addTree(files, folder, tree); err != nil {
			return nil, err
		}
	}
	return files, nil
}

// addTree runs a generator that writes a folder, and takes what it wrote.
func addTree(files map[string][]byte, folder string, tree func(string) error) error {
	dir, err := os.MkdirTemp("", "hcpgen-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := tree(dir); err != nil {
		return fmt.Errorf("generate %s: %w", folder, err)
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		content, err := os.ReadFile(filepath.Join(dir, e.Name()))
		if err != nil {
			return err
		}
		files[folder+"/"+e.Name()] = content
	}
	return nil
}

// existing lists the generated files that stand in the folders which hold nothing else.
func existing(root string) (map[string]bool, error) {
	found := map[string]bool{}
	for _, pattern := range []string{"docs/man/hcpctl*.1", "docs/cli/hcpctl*.md", "deploy/observability/dashboards/*.json"} {
		paths, err := filepath.Glob(filepath.Join(root, pattern))
		if err != nil {
			return nil, err
		}
		for _, p := range paths {
			rel, err := filepath.Rel(root, p)
			if err != nil {
				return nil, err
			}
			found[filepath.ToSlash(rel)] = true
		}
	}
	return found, nil
}
