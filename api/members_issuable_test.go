package api_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/api"
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// worldWithProviders has these identity providers, and like hcpd it issues tokens itself only for a few users.
func worldWithProviders(t *testing.T, names ...string) *world {
	return newWorld(t, func(d *api.Deps) {
		var providers []auth.Provider
		for _, name := range names { // No token names them, so they are never contacted.
			providers = append(providers, auth.Provider{Name: name, URL: "https://" + name + ".invalid", ClientID: "hcp"})
		}
		d.Providers = auth.NewProviders(t.Context(), providers, http.DefaultClient, d.Log, d.Clock.Now, 0)
		d.LocalUsers = []string{"alice", "admin@local"}
	}).allowSelfService()
}

// UI6: a subject without its provider's prefix got a role, although nobody could ever sign in as it.
func TestASubjectThatNoProviderCanIssueIsRefused(t *testing.T) {
	t.Parallel()
	w := worldWithProviders(t, "corp")
	for _, subject := range []string{"bob@example.com", "bob@local", "Corp:bob", "crop:bob", "corp:", "corp:e\u0301", "group:crop:staff"} {
		w.expectRefusal("unknown_provider", "/subject", "POST", membersPath, w.token, v1.AddMember{Subject: subject, Role: auth.ProjectOwner})
		w.expectRefusal("unknown_provider", "/subject", "POST", "/v1/ops/role-bindings", w.ops,
			v1.CreateBinding{Subject: subject, Role: auth.ProjectOwner, Project: "demo"})
	}
	refused := w.do("PUT", "/v1/ops/groups/night", w.ops, v1.PutGroup{Members: []string{"corp:bob", "carl"}}).problem(t)
	if refused.Reason != "unknown_provider" || !strings.Contains(refused.Detail, "carl") || !strings.Contains(refused.Hint, "is corp") {
		t.Errorf("a group with a member without a prefix is refused with %+v", refused)
	}

	w.projectAccount("deploy")
	for _, subject := range []string{"corp:bob", "group:corp:/staff", "sa:deploy", "alice"} {
		w.addMember(subject, auth.ProjectOperator, "")
	}
	w.grant(v1.CreateBinding{Subject: "group:night", Role: auth.ProjectViewer, Project: "demo"})
}

// UI6: only the form of a subject can be checked before the first provider is configured.
func TestRolesCanBePreparedForTheFirstProvider(t *testing.T) {
	t.Parallel()
	w := worldWithProviders(t)
	w.expectRefusal("unknown_provider", "/subject", "POST", membersPath, w.token, v1.AddMember{Subject: "bob", Role: auth.ProjectOwner})
	w.addMember("corp:bob", auth.ProjectOwner, "")
	w.expectRefusal("last_owner", "", "DELETE", membersPath+"/"+w.memberID("alice"), w.token, nil)
}

// UI6: a subject that could never sign in counted as the last owner, so the only real one could leave.
func TestAnOwnerWhoCannotSignInIsNotTheLastOwner(t *testing.T) {
	t.Parallel()
	w := worldWithProviders(t, "corp")
	for _, subject := range []string{"bob@example.com", "removed:bob", "admin@local", "group:night", "group:undefined"} {
		w.bind(subject, auth.ProjectOwner, "", w.project.ID)
	}
	night := hcp.Group{ID: w.ids.New(hcp.KindGroup), Name: "night", Members: []string{"carl"}}
	w.commit(persistence.Commit{Records: []persistence.RecordChange{w.record(persistence.RecordGroup, night.ID, night.Name, "", night)}})
	alice := membersPath + "/" + w.memberID("alice")
	w.expectRefusal("last_owner", "", "DELETE", alice, w.token, nil)
	w.expectRefusal("last_owner", "/role", "PATCH", alice, w.token, v1.UpdateMember{Role: auth.ProjectViewer})

	// What an earlier release has stored can be removed, and blocks no change.
	w.expectStatus(204, "DELETE", membersPath+"/"+w.memberID("bob@example.com"), w.token, nil)
	w.expectStatus(200, "PUT", "/v1/ops/groups/night", w.ops, v1.PutGroup{Members: []string{"carl", "corp:carl"}})
	w.expectStatus(204, "DELETE", alice, w.token, nil)
}

// UI6: disabling a user without the provider's prefix succeeded, and locked nobody out.
func TestARevocationThatWouldReachNobodyIsRefused(t *testing.T) {
	t.Parallel()
	w := worldWithProviders(t, "corp")
	for _, change := range []string{"disabled", "sign_out"} {
		body := map[string]any{"subject": "bob", change: true, "reason": "left"}
		w.expectRefusal("unknown_provider", "/subject", "POST", "/v1/ops/users", w.ops, body)
		body["subject"] = "corp:bob"
		w.expectStatus(200, "POST", "/v1/ops/users", w.ops, body)
	}
}
