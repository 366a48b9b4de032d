package api

import (
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/oasdiff/oasdiff/checker"
	"github.com/oasdiff/oasdiff/diff"
	"github.com/oasdiff/oasdiff/load"
)

// TestOpenAPI reads the committed document, which the tests of internal/dev/hcpgen compare with the code.
func TestOpenAPI(t *testing.T) {
	t.Parallel()
	forEachBaseline(t, func(t *testing.T, baseline fs.FS) {
		for _, change := range breakingChanges(t, readFile(t, baseline), readFile(t, os.DirFS(repository))) {
			t.Errorf("incompatible OpenAPI change: %s %s: %s [%s]", change.GetOperation(), change.GetPath(),
				change.GetUncolorizedText(checker.NewDefaultLocalizer()), change.GetId())
		}
	})
}

// TestOpenAPIRules pins the severities that differ from the defaults of oasdiff.
func TestOpenAPIRules(t *testing.T) {
	const document = `{"openapi": "3.1.0", "info": {"title": "test", "version": "1"}, "paths": {"/vms": {"get": {
		"parameters": [{"name": "zone", "in": "query", "deprecated": true, "schema": {"type": "string"}}],
		"responses": {"200": {"description": "", "content": {"application/json": {"schema": {"type": "object",
			"properties": {"note": {"type": "string"}, "power": {"type": "string", "enum": ["on", "off"]}}}}}}}}}}}`
	for _, c := range []struct {
		name, from, to string
		breaking       bool
	}{
		{"route removed", `/vms`, `/machines`, true},
		{"deprecated parameter removed", `"zone"`, `"region"`, true},
		{"optional response field removed", `"note": {"type": "string"},`, ``, true},
		{"response enum value removed", `, "off"`, ``, true},
		{"response enum value added", `"off"`, `"off", "paused"`, false},
		{"response field added", `"note":`, `"size": {"type": "integer"}, "note":`, false},
	} {
		changes := breakingChanges(t, document, strings.Replace(document, c.from, c.to, 1))
		if (len(changes) > 0) != c.breaking {
			t.Errorf("%s: got changes %v, want breaking = %t", c.name, changes, c.breaking)
		}
	}
}

func readFile(t *testing.T, root fs.FS) string {
	data, err := fs.ReadFile(root, openAPIPath)
	must(t, err)
	return string(data)
}

func breakingChanges(t *testing.T, before, after string) checker.Changes {
	parse := func(document string) *load.SpecInfo {
		spec, err := load.NewSpecInfoFromData(openapi3.NewLoader(), []byte(document), openAPIPath)
		must(t, err)
		return spec
	}
	report, sources, err := diff.GetWithOperationsSourcesMap(diff.NewConfig(), parse(before), parse(after))
	must(t, err)
	config := checker.NewConfig(checker.GetAllChecks(), checker.WithSeverityLevels(severities()))
	return checker.CheckBackwardCompatibility(config, report, sources)
}

// severities makes removals errors even where oasdiff only notes them, and lets response enums
// grow, because releases add job kinds, states and error codes.
func severities() map[string]checker.Level {
	removals := []string{"property-removed", "enum-value-removed", "header-removed", "removed-with-deprecation"}
	levels := map[string]checker.Level{}
	for _, id := range checker.GetAllRuleIds() {
		if slices.ContainsFunc(removals, func(suffix string) bool { return strings.HasSuffix(id, suffix) }) {
			levels[id] = checker.ERR
		} else if strings.HasSuffix(id, "enum-value-added") {
			levels[id] = checker.INFO
		}
	}
	return levels
}
