package compat

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/tests/harness"
)

func TestStores(t *testing.T) {
	t.Parallel()
	program := clockProgram(t)
	forEachBaseline(t, func(t *testing.T, dir string) {
		recordStore(t, program, "sqlite", dir)
		recordStore(t, program, "postgres", dir)
	}, func(t *testing.T, baseline string) {
		paths := collections(t, baseline)
		for _, c := range []struct {
			name, from, to string
			backup         bool
			// repository restores a VM backup, which takes seconds. It is set once for each recorded repository.
			repository bool
		}{
			{"SQLite store", "sqlite", "sqlite", false, true},
			{"PostgreSQL store", "postgres", "postgres", false, false},
			{"SQLite backup", "sqlite", "sqlite", true, false},
			{"PostgreSQL backup", "postgres", "postgres", true, true},
			{"SQLite backup into PostgreSQL", "sqlite", "postgres", true, false},
		} {
			t.Run(c.name, func(t *testing.T) {
				t.Parallel()
				dir, r := extractStore(t, baseline, c.from)
				s := newSite(t, program, dir, c.to, recordedAt.Add(checkDelay))
				if c.backup {
					s.restoreBackup()
				} else if c.to == "postgres" {
					s.loadDump()
				}
				s.open(r)
				s.checkResponses(r)
				s.checkAccess(r)
				s.checkWrites(r)
				if filepath.Base(baseline) != firstRelease {
					checkCoverage(t, slices.Clone(paths), r)
					s.checkKinds(r)
					s.checkResourceWrites()
					if c.repository {
						s.checkRepository()
					}
				}
				if slices.Contains(r.Kinds, "keys") {
					s.checkKeys(r.Keys)
					s.checkSecrets()
				}
				if slices.Contains(r.Kinds, "queues") {
					// A backup of these releases has no messages, so they remain only where it is restored beside their file.
					if !c.backup || c.to == "sqlite" {
						s.checkMessages(r.Messages)
					}
					s.checkTopic()
				}
				s.checkQuota()
				s.checkAuditChain()
			})
		}
	})
}

func (s *site) restoreBackup() {
	must(s.t, os.RemoveAll(s.path("data/hcp.db")))
	output(s.t, s.hcpd("backup", "verify", s.path("store.backup")))
	output(s.t, s.hcpd("backup", "restore", s.path("store.backup")))
}

func (s *site) loadDump() {
	database, err := url.Parse(s.store)
	must(s.t, err)
	must(s.t, postgres.Server(s.t).Do(s.t.Context(), database.Path[1:], readFile(s.t, s.path("dump.sql"))))
}

// open starts hcpd and connects it to the hypervisor, which needs the sealed credentials. All
// requests use the tokens that the recorded release issued.
func (s *site) open(r recording) {
	s.startSim()
	s.startServer()
	s.opsToken, s.tenantToken = r.OpsToken, r.TenantToken
	s.call("POST /v1/ops/system/resume", `{"reason": "the store is a copy"}`)
	s.confirmAccess()
	s.call("PATCH "+cluster, fmt.Sprintf(`{"endpoint": %q}`, s.simURL))
	s.await(cluster, "reachability.reachable", "true")
}

// confirmAccess applies the roles and keys that are withheld because the copy has no revocation journal.
func (s *site) confirmAccess() {
	var ids []string
	for _, item := range items(s.call("GET /v1/ops/system/withheld", "")) {
		kinds := []string{"role-binding", "access-key", "event-consumer", "ssh-key", "subscription", "operator-subscription"}
		if slices.Contains(kinds, text(item, "kind")) {
			ids = append(ids, fmt.Sprintf("%q", text(item, "id")))
		}
	}
	if len(ids) > 0 {
		s.call("POST /v1/ops/system/withheld/apply", `{"reason": "nothing was revoked", "resources": [`+strings.Join(ids, ",")+`]}`)
	}
	s.call("POST /v1/ops/restored-keys/acknowledge", "")
}

func (s *site) checkResponses(r recording) {
	if len(r.Responses) == 0 {
		s.t.Fatal("the baseline has no responses")
	}
	// Managed services and providers need a moment to notice that the hypervisor is back, so a path is read until it matches.
	pending := maps.Clone(r.Responses)
	harness.Eventually(s.t, timeout, "the API returns what the release returned", func() string {
		var found []string
		for _, path := range slices.Sorted(maps.Keys(pending)) {
			different := differences(path, pending[path], s.readPages(path))
			if len(different) == 0 {
				delete(pending, path)
			}
			found = append(found, different...)
		}
		return strings.Join(found, "\n")
	})
}

// readPages returns a response. If a list has outgrown its page since the recording, it has the items of all pages.
func (s *site) readPages(path string) any {
	page := s.call("GET "+path, "")
	all := items(page)
	for strings.HasSuffix(path, fullPage) {
		token, _ := field(page, "next_page_token").(string)
		if token == "" {
			page.(map[string]any)["items"] = all
			break
		}
		page = s.call("GET "+path+"&page_token="+url.QueryEscape(token), "")
		all = append(all, items(page)...)
	}
	return page
}

func (s *site) checkAccess(r recording) {
	if status, _ := s.send("GET /v1/whoami", "", "Authorization: Bearer "+r.RevokedToken); status != http.StatusUnauthorized {
		s.t.Errorf("a revoked token got status %d, want 401", status)
	}
	s.signIn(r.AccessKey)
}

func (s *site) checkWrites(r recording) {
	const vms = project + "/vms"
	for _, difference := range differences("idempotent replay", r.Replay, s.call("POST "+vms, createWeb, createWebKey)) {
		s.t.Error(difference)
	}

	s.call("DELETE /v1/ops/freezes/"+r.Freeze, "")
	s.await(r.UnfinishedJob, "state", "succeeded")
	s.await(vms+"/unfinished", "state", "running")

	if _, body := s.send("POST "+vms, newVM("test")); !strings.Contains(string(body), "POLICY_DENIED") {
		s.t.Errorf("the stored policy was not enforced: %s", body)
	}
	s.runJob("POST "+vms, newVM("new"))
	s.runJob("POST "+vms+"/stopped/volumes/spare/attach", "")
	s.runJob("POST "+vms+"/stopped/start", "")
	s.runJob("POST "+vms+"/web/snapshots/before-upgrade/revert", "")
	s.runJob("DELETE "+vms+"/paused?now=true", "")
}

func (s *site) checkQuota() {
	if drift := s.call("GET "+project+"/quota/verify", ""); text(drift, "drift") != "0" {
		s.t.Errorf("quota counters do not match the VMs: %v", drift)
	}
}

// checkAuditChain verifies the recorded seals together with those that the writes added.
func (s *site) checkAuditChain() {
	s.await("/v1/ops/audit/chain", "unsealed", "<nil>")
	verify := command(s.t, "hcpctl", "audit", "verify", "--server", s.url, "--heads", s.path("data/audit-heads.jsonl"))
	verify.Env = append(verify.Env, "HCP_TOKEN="+s.opsToken, "XDG_CONFIG_HOME="+s.t.TempDir())
	output(s.t, verify)
}
