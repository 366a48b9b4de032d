package compat

import (
	"archive/zip"
	"io/fs"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// firstRelease is the baseline that predates GET /v1/kinds, providers and VM backups.
const firstRelease = "99396fb"

// collections returns the path of every list in a baseline's API whose items have a route of their own.
func collections(t *testing.T, baseline string) (paths []string) {
	archive, err := zip.OpenReader(filepath.Join(baseline, "api.zip"))
	must(t, err)
	document, err := fs.ReadFile(archive, "api/v1/openapi.json")
	must(t, err)
	must(t, archive.Close())
	routes, _ := field(decode(t, document), "paths").(map[string]any)
	itemRoute := regexp.MustCompile(`^(/v1/(?:ops|projects/\{project\})/[\w-]+)/\{\w+\}$`)
	for _, route := range slices.Sorted(maps.Keys(routes)) {
		m := itemRoute.FindStringSubmatch(route)
		// A console session ends with its connection, so a store at rest has none.
		if m != nil && field(routes[m[1]], "get") != nil && !strings.HasSuffix(m[1], "/consoles") {
			paths = append(paths, strings.Replace(m[1], "/v1/projects/{project}", project, 1))
		}
	}
	return paths
}

// checkCoverage fails if a recorded store lacks a kind of its release, or has nothing in one of the collections at paths.
func checkCoverage(t *testing.T, paths []string, r recording) {
	if len(paths) == 0 || len(r.Kinds) == 0 {
		t.Fatalf("the baseline has %d collections and %d kinds", len(paths), len(r.Kinds))
	}
	for _, plural := range r.Kinds {
		if !slices.Contains(paths, "/v1/ops/"+plural) { // Otherwise it may be a kind of operators, and is checked there.
			paths = append(paths, project+"/"+plural)
		}
	}
	slices.Sort(paths)
	for _, path := range slices.Compact(append(paths, "/v1/ops/usage/intervals")) {
		if len(items(r.Responses[path])) == 0 && len(items(r.Responses[path+fullPage])) == 0 {
			t.Errorf("the baseline has nothing in %s; create an item in populate", path)
		}
	}
}

// kinds returns the collections of the kinds that hcpd serves.
func (s *site) kinds() (plurals []string) {
	for _, kind := range items(s.call("GET /v1/kinds", "")) {
		plurals = append(plurals, text(kind, "plural"))
	}
	return plurals
}

func (s *site) checkKinds(r recording) {
	current := s.kinds()
	for _, plural := range r.Kinds {
		if !slices.Contains(current, plural) {
			s.t.Errorf("GET /v1/kinds no longer lists %s", plural)
		}
	}
}
