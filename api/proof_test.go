package api_test

import (
	"testing"

	"github.com/lotuscloud/hcp/api"
	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// Whoever guessed keys from an address shut out all who had a good one behind it.
func TestAGoodKeyIsHeardBehindAFloodOfGuesses(t *testing.T) {
	t.Parallel()
	w := newWorld(t, func(d *api.Deps) { d.Limits.StrangerRate, d.Limits.StrangerBurst = 0.001, 3 })
	for range 5 {
		w.exchange("hcpkey.x")
	}
	if r := w.do("POST", "/v1/token", "", `{"no":"key"}`); r.status != 429 {
		t.Errorf("rubbish answered %d", r.status)
	}
	r, token := w.exchange(w.accessKey)
	if r.status != 201 || w.do("GET", "/v1/projects/demo/vms", token, nil).status != 200 {
		t.Errorf("a good key answered %d: %s", r.status, r.body)
	}
	w.do("DELETE", "/v1/ops/service-accounts/ci/keys/"+w.keyID, w.ops, nil)
	if r, _ := w.exchange(w.accessKey); r.status != 429 {
		t.Errorf("a revoked one answered %d: %s", r.status, r.body)
	}
}

// The log said "token" of everybody: of people, programs, the admin of the machine and
// of who had broken the glass.
func TestTheLogSaysHowTheCallerProvedIt(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	r, token := w.exchange(w.accessKey)
	proof := func(r reply) string {
		rows := w.auditOf(r)
		if len(rows) != 1 {
			t.Fatalf("%d rows tell of %d %s", len(rows), r.status, r.body)
		}
		return rows[0].Auth
	}
	w.bind("rita", auth.BreakGlass, "", "")
	rita := w.issue("rita", hcp.ScopeOps)
	w.do("POST", "/v1/ops/break-glass", rita, `{"reason":"all is down"}`)
	for what, c := range map[string]struct{ got, want string }{
		"a key that is exchanged": {proof(r), "access_key"},
		"a program":               {proof(w.do("DELETE", "/v1/projects/demo/vms/web", token, nil, "If-Match", "*")), "access_key"},
		"a token of HCP's own":    {proof(w.do("POST", "/v1/ops/orgs", w.ops, `{"name":"new"}`)), "local"},
		"an emergency":            {proof(w.do("POST", "/v1/ops/orgs", rita, `{"name":"newer"}`)), "local+break_glass"},
		"a forged token":          {proof(w.do("GET", "/v1/projects/demo/vms", "x.y.z", nil)), "token"},
		"nothing":                 {proof(w.do("GET", "/v1/projects/demo/vms", "", nil)), "none"},
	} {
		if c.got != c.want {
			t.Errorf("%s: %q, want %q", what, c.got, c.want)
		}
	}
}
