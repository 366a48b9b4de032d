package keyvault_test

import (
	"encoding/base64"
	"encoding/json"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/keyvault"
)

// expectWarning updates the secret s. Its warnings must contain the text, and there must be none if that is empty.
func (w world) expectWarning(want string, in body) {
	w.t.Helper()
	raw, err := json.Marshal(in)
	w.must(err)
	// Submit does not return the warnings, so the kind is asked as in a dry run.
	k, current := keyvault.SecretKind(), w.stored("s")
	next, err := k.Resolve(current, raw, nil)
	w.must(err)
	env := kind.Env{Store: w.Store, Sealer: w.Sealer(), Now: current.UpdatedAt, Request: resource.Request{Body: raw}}
	next, err = k.Prepare(w.t.Context(), env, current, next)
	w.must(err)
	if got := strings.Join(next.Warnings, "; "); !strings.Contains(got, want) || want == "" && got != "" {
		w.t.Errorf("%q causes the warnings %q, want %q", in, got, want)
	}
	w.run("", "secret update s", in)
}

func (w world) stored(name string) resource.Resource {
	w.t.Helper()
	for _, r := range w.Settle() {
		if r.Name == name {
			return r
		}
	}
	w.t.Fatalf("there is no resource %s", name)
	return resource.Resource{}
}

// PF6: nothing told the writer of a value that its readers would get no fields, or three invisible bytes.
func TestTheWriterIsWarnedOfAValueThatWillBeMisread(t *testing.T) {
	w := newWorld(t)
	w.run("", "secret create", body{"name": "s"})
	for value, want := range map[string]string{
		"\ufeffhunter2":                     "byte order mark",
		"\xff\xfep\x00w\x00":                "byte order mark",
		`{"user":"app",}`:                   "no comma after the last item",
		"{\n// staging\n\"user\":\"app\"}":  "looks like a JSON object",
		"# staging\r\nUSER=app\r\nPW=x\r\n": "looks like a .env file",
		"\ufeff{\"user\":\"app\"}":          "",
		"{x9!fT}":                           "",
		"QUJDRA==":                          "",
		"password\r\n":                      "",
		"\xff\x00\xfe":                      "",
	} {
		w.expectWarning(want, body{"value_base64": base64.StdEncoding.EncodeToString([]byte(value))})
		w.expectValue("s", 0, value)
	}
}
