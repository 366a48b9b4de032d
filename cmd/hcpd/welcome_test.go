package main

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlite"
)

// The new admin.token of a restart did not help whoever was locked out: the admin
// stayed disabled. What was signed out must not come back with the new one.
func TestARestartLetsTheAdminInAgain(t *testing.T) {
	data := filepath.Join(t.TempDir(), "data")
	first, stop := start(t, data)
	if err := stop(); err != nil {
		t.Fatal(err)
	}
	store, err := sqlite.Open(t.Context(), sqlite.Config{Path: filepath.Join(data, "hcp.db")})
	if err != nil {
		t.Fatal(err)
	}
	now := clock.Real().Now()
	admin, err := record(persistence.RecordSubject, "sub_1", adminSubject, "", hcp.Subject{ID: "sub_1", Name: adminSubject, Kind: hcp.SubjectUser, Disabled: true, TokensFrom: now.Add(auth.MaxLeeway)})
	if err != nil {
		t.Fatal(err)
	}
	if err := store.Commit(t.Context(), persistence.Commit{Records: []persistence.RecordChange{{Record: admin}}}); err != nil {
		t.Fatal(err)
	}
	// A binding with an end stood in the way of the one that each start makes.
	bindings, err := store.ListRecords(t.Context(), persistence.RecordBinding, adminSubject)
	if err != nil || len(bindings) == 0 {
		t.Fatal(bindings, err)
	}
	for _, r := range bindings {
		var b hcp.RoleBinding
		if err := json.Unmarshal(r.Body, &b); err != nil {
			t.Fatal(err)
		}
		b.ExpiresAt = &now
		if r.Body, err = json.Marshal(b); err != nil {
			t.Fatal(err)
		}
		if err := store.Commit(t.Context(), persistence.Commit{Records: []persistence.RecordChange{{Record: r}}}); err != nil {
			t.Fatal(err)
		}
	}
	if err := store.Close(); err != nil {
		t.Fatal(err)
	}
	second, _ := start(t, data)
	for token, want := range map[string]int{first.OpsToken: http.StatusUnauthorized, second.OpsToken: http.StatusOK} {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, second.URL+"/v1/ops/clusters", strings.NewReader(""))
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Authorization", "Bearer "+token)
		res, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		res.Body.Close()
		if res.StatusCode != want {
			t.Errorf("the token answered %d, not %d", res.StatusCode, want)
		}
	}
}

// The greeting of a node that listens everywhere named https://[::]:8443, where no certificate is good.
func TestTheGreetingNamesAnAddressThatCanBeCalled(t *testing.T) {
	name, err := os.Hostname()
	if err != nil {
		t.Skip(err)
	}
	for address, want := range map[string]string{"[::]:8443": name + ":8443", "0.0.0.0:1": name + ":1", "127.0.0.1:8080": "127.0.0.1:8080", "[::1]:8080": "[::1]:8080"} {
		if got := reachable(address); got != want {
			t.Errorf("%s: %s, want %s", address, got, want)
		}
	}
}
