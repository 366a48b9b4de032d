package archtest

import (
	"go/ast"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/services"
)

// core are the folders that must not know any single service. They may import the registration, internal/services.
var core = []string{
	"internal/engine", "actors/internal", "internal/rest", "internal/providers", "api", "cli", "internal/clients", "domain", "persistence",
}

// maxExceptions is the number of files in service_exceptions.txt. Lower it with every entry that goes, and never raise it.
const maxExceptions = 35

// homonyms are the strings of the core that could be the name of a kind, but mean something else in their file.
var homonyms = map[string][]string{
	"domain/hcp/freeze.go":         {"queue"},    // why a job waits
	"internal/rest/serve.go":       {"route"},    // a field of a log line
	"persistence/postgres/open.go": {"database"}, // a field of a log line

	"cli/manifest/plan_independent_volume.go": {"key"}, // a field of a volume
	"internal/clients/costrows/costrows.go":   {"key"}, // a CSV column

	"cli/internal/system/system_backup.go": {"backup"}, // of HCP itself

	"api/client/certificate.go": {"certificate"}, // a word in TLS alerts

	// Access keys, idempotency keys and HCP's own keys, and what the store seals.
	"api/internal/access/accounts.go":  {"key"},
	"api/internal/system/keyring.go":   {"key"},
	"cli/internal/cluster/provider.go": {"key"},
	"domain/hcp/access.go":             {"key"},
	"internal/engine/kind/field.go":    {"secret"},
	"persistence/seal.go":              {"secret"},
	"persistence/secrets/move.go":      {"key"},
	"persistence/sqlstore/infra.go":    {"secret"},
	"persistence/sqlstore/keys.go":     {"key"},
	"persistence/sqlstore/locks.go":    {"key", "secret"},
}

// routeID captures the collection in an ID such as ops.buckets.adopt.
var routeID = regexp.MustCompile(`^(?:ops\.)?([a-z0-9_]+)\.[a-z_]+$`)

// namesKind reports whether a string is a kind's name, has it as an SQL literal, or is the ID of one of its routes.
func namesKind(text string, k v1.Kind) bool {
	route := routeID.FindStringSubmatch(text)
	return text == k.Name || strings.Contains(text, "'"+k.Name+"'") || route != nil && route[1] == strings.ReplaceAll(k.Plural, "-", "_")
}

// serviceUses returns the services that a file of the core imports, and the kinds of services that its strings name.
func serviceUses(s source, kinds []v1.Kind) (uses []string) {
	if isTestCode(s.path) || ast.IsGenerated(s.file) || !slices.ContainsFunc(core, func(f string) bool { return within(s.dir, f) }) {
		return nil
	}
	for _, i := range s.file.Imports {
		if below, isService := strings.CutPrefix(importPath(i), module+"/internal/services/"); isService {
			folder, _, _ := strings.Cut(below, "/")
			uses = append(uses, folder+"/")
		}
	}
	for node := range ast.Preorder(s.file) {
		if literal, ok := node.(*ast.BasicLit); ok {
			text, _ := strconv.Unquote(literal.Value)
			for _, k := range kinds {
				if namesKind(text, k) && !slices.Contains(homonyms[s.path], text) {
					uses = append(uses, k.Name)
				}
			}
		}
	}
	slices.Sort(uses)
	return slices.Compact(uses)
}

// readExceptions returns the permitted uses by file.
func readExceptions(t *testing.T) map[string][]string {
	raw, err := os.ReadFile("service_exceptions.txt")
	if err != nil {
		t.Fatal(err)
	}
	exceptions := map[string][]string{}
	for line := range strings.Lines(string(raw)) {
		if fields := strings.Fields(line); len(fields) > 0 && !strings.HasPrefix(line, "#") {
			exceptions[fields[0]] = append(exceptions[fields[0]], fields[1:]...)
		}
	}
	return exceptions
}

// AR3: a service changes no file outside its folder.
func TestTheCoreNamesNoService(t *testing.T) {
	kinds := []v1.Kind{{Name: "queue", Plural: "queues"}, {Name: "database", Plural: "databases"}} // The how-tos add these.
	for _, s := range services.List() {
		for _, k := range s.Kinds {
			kinds = append(kinds, k.Kind)
		}
	}
	sources, _, err := readSources(os.DirFS("../../.."))
	if err != nil {
		t.Fatal(err)
	}
	exceptions := readExceptions(t)
	if len(exceptions) != maxExceptions {
		t.Errorf("service_exceptions.txt has %d files and maxExceptions is %d; both may only shrink", len(exceptions), maxExceptions)
	}
	for _, s := range sources {
		uses, permitted := serviceUses(s, kinds), exceptions[s.path]
		for _, use := range uses {
			if !slices.Contains(permitted, use) {
				t.Errorf("%s names %s; use a field of the kind's descriptor or a hook of the service, or add the string to "+
					"homonyms if it means something else", s.path, use)
			}
		}
		for _, use := range permitted {
			if !slices.Contains(uses, use) {
				t.Errorf("%s no longer names %s; remove it from service_exceptions.txt", s.path, use)
			}
		}
		if len(permitted) > 0 {
			delete(exceptions, s.path)
		}
	}
	for _, path := range slices.Sorted(maps.Keys(exceptions)) {
		t.Errorf("%s needs no exception; remove it from service_exceptions.txt", path)
	}
}

func TestServiceUsesAreFound(t *testing.T) {
	const code = `package a; import (_ "` + module + `/internal/services"; _ "` + module + `/internal/services/buckets/rgw"); ` +
		`const a, b = "bucket", "a bucket"`
	for _, c := range []struct{ path, header, want string }{
		{path: "internal/engine/kind/a.go", want: "bucket buckets/"},
		{path: "api/a.go", header: "// Code generated by x. DO NOT EDIT.\n\n"},
		{path: "api/a_test.go"},
		{path: "internal/services/backups/a.go"},
	} {
		sources, _, err := readSources(fstest.MapFS{c.path: {Data: []byte(c.header + code)}})
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(serviceUses(sources[0], []v1.Kind{{Name: "bucket", Plural: "buckets"}}), " "); got != c.want {
			t.Errorf("%s: got %q, want %q", c.path, got, c.want)
		}
	}
}

func TestKindsAreFoundInSQLAndRouteIDs(t *testing.T) {
	for text, want := range map[string]bool{
		"select id from resources where kind in ('vpc', 'storage-key')": true,
		"storage_keys.create":     true,
		"ops.storage_keys.rotate": true,
		"kind = 'storage-keys'":   false,
		"storage_keys.":           false,
		"vms.storage_keys":        false,
	} {
		if got := namesKind(text, v1.Kind{Name: "storage-key", Plural: "storage-keys"}); got != want {
			t.Errorf("%q: got %t, want %t", text, got, want)
		}
	}
}
