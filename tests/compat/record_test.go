package compat

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// recording is what a release issued and answered while it wrote a store.
type recording struct {
	AccessKey, TenantToken, OpsToken, RevokedToken string

	UnfinishedJob, Bulk string         // API paths
	Freeze              string         // ID of the freeze that holds the unfinished job
	Replay              any            // response to a repeated createWeb
	Responses           map[string]any // by API path
	Kinds               []string       // collections of the kinds in GET /v1/kinds

	Keys     keyMaterial
	Messages map[string][]any // those that wait, by queue
}

// recordStore populates a store and writes it to ENGINE.zip with its backup, its key, the state of
// the simulated hypervisor, the repository of its VM backups and the recording.
func recordStore(t *testing.T, program, engine, target string) {
	s := newSite(t, program, t.TempDir(), engine, recordedAt)
	stopSim := s.startSim()
	s.simulateServices()

	// Leaving observe mode once is the only way to store the record of that decision.
	s.startServer()()
	output(t, s.hcpd("restore"))
	stopServer := s.startServer()
	s.call("POST /v1/ops/system/resume", `{"reason": "new store"}`)
	s.removeSamples()

	var r recording
	s.populate(&r)
	s.await("/v1/ops/policies/count-stops/report", "items.0.count", "1")
	s.await("/v1/ops/audit/chain", "unsealed", "<nil>")
	r.Kinds = s.kinds()
	r.Responses = s.readAll(&r, collections(t, target))
	// Nothing can listen on port 0, so whoever opens the store connects to no other process.
	s.call("PATCH "+cluster, `{"endpoint": "http://127.0.0.1:0", "unchecked": true}`)
	stopServer()
	stopSim()

	output(t, s.hcpd("backup", "create", s.path("store.backup")))
	if engine == "postgres" {
		dump := output(t, exec.Command("pg_dump", "--inserts", "--no-owner", "--no-privileges", s.store))
		writeFile(t, regexp.MustCompile(`(?m)^\\(un)?restrict .*`).ReplaceAllString(dump, ""), s.path("dump.sql"))
	}
	data, err := json.Marshal(r)
	must(t, err)
	writeFile(t, string(data), s.path("recording.json"))
	for _, name := range []string{"data/admin.token", "data/hcp.db.lock"} {
		must(t, os.RemoveAll(s.path(name)))
	}

	var archive bytes.Buffer
	w := zip.NewWriter(&archive)
	must(t, w.AddFS(os.DirFS(s.dir)))
	must(t, w.Close())
	writeFile(t, archive.String(), target, engine+".zip")
}

// extractStore unpacks what recordStore wrote into a temporary folder.
func extractStore(t *testing.T, baseline, engine string) (dir string, r recording) {
	archive, err := zip.OpenReader(filepath.Join(baseline, engine+".zip"))
	must(t, err)
	dir = t.TempDir()
	must(t, os.CopyFS(dir, archive))
	must(t, archive.Close())
	must(t, os.Chmod(filepath.Join(dir, "data/hcp.key"), 0o600))
	must(t, json.Unmarshal([]byte(readFile(t, dir, "recording.json")), &r))
	return dir, r
}

// readAll returns the responses of the routes that show stored records, by path.
func (s *site) readAll(r *recording, collections []string) map[string]any {
	responses := map[string]any{}
	read := func(path string) any {
		responses[path] = s.call("GET "+path, "")
		if next := field(responses[path], "next_page_token"); next != nil && next != "" {
			s.t.Fatalf("%s does not fit on one page", path)
		}
		return responses[path]
	}
	// Each list is read, and for each of its items the paths beside it, where * is the item's ID.
	for list, perItem := range map[string][]string{
		"/v1/ops/orgs":             {"/v1/ops/quotas/org/*"},
		"/v1/ops/projects":         {"/v1/ops/quotas/project/*"},
		"/v1/ops/policies":         {"/v1/ops/policies/*/report"},
		"/v1/ops/networks":         {"/v1/ops/networks/*/addresses"},
		"/v1/ops/vms":              {"/v1/ops/vms/*"},
		"/v1/ops/vms?deleted=true": {"/v1/ops/vms/*"},
		"/v1/ops/jobs" + fullPage:  {"/v1/ops/jobs/*"},
		"/v1/ops/gpu-pools":        {"/v1/ops/gpu-pools/*"},
		"/v1/ops/ip-pools":         {"/v1/ops/ip-pools/*/addresses"},
		project + "/subscriptions": {project + "/subscriptions/*/secret", project + "/subscriptions/*/deliveries"},
		project + "/vms":           {project + "/vms/*/snapshots", project + "/vms/*/volumes"},
		project + "/keys":          {keys + "*/versions"},
	} {
		for _, item := range items(read(list)) {
			for _, path := range perItem {
				read(strings.Replace(path, "*", text(item, "id"), 1))
			}
		}
	}
	for _, path := range collections {
		if strings.HasSuffix(path, "/jobs") {
			path += fullPage
		}
		read(path)
	}
	for _, path := range []string{"system/data-keys", "hosts", "usage/intervals" + fullPage, "history" + fullPage, "audit" + fullPage} {
		read("/v1/ops/" + path)
	}
	for _, path := range []string{"quota", "graph", "backup-key", "deleted-keys", "deleted-secrets"} {
		read(project + "/" + path)
	}
	read("/v1/whoami")
	read(r.Bulk)
	return responses
}

const fullPage = "?page_size=1000"
