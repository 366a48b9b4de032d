package iac_test

import (
	"archive/zip"
	"bytes"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/selfservice"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlite"
	"github.com/lotuscloud/hcp/tests/harness"
)

// tests/compat/record.sh sets these flags.
var (
	recordFrom = flag.String("record-from", "", "source tree of the release to record")
	recordTo   = flag.String("record-to", "", "folder that receives the baseline")
)

// stateArchive is in a baseline. It has a configuration, the state that the release's provider wrote for it, and the
// data folder of the server.
const stateArchive = "terraform.zip"

// stateRecordedAt is the time on the clock of hcpd when a recording starts.
var stateRecordedAt = time.Date(2026, time.January, 5, 12, 0, 0, 0, time.UTC)

func TestTerraformStatesOfReleasesHaveAnEmptyPlan(t *testing.T) {
	if *recordTo != "" {
		recordState(t, *recordTo)
		checkState(t, *recordTo)
		return
	}
	t.Parallel()
	baselines, err := filepath.Glob("../compat/testdata/*")
	if err != nil || len(baselines) < 2 {
		t.Fatalf("the baselines are %v: %v", baselines, err)
	}
	for _, baseline := range baselines {
		if release := filepath.Base(baseline); release != "99396fb" { // The first release has no provider.
			t.Run(release, func(t *testing.T) { checkState(t, baseline) })
		}
	}
}

// openRecording starts hcpd on the data in dir, and returns a workspace with the configuration in dir.
func openRecording(t *testing.T, dir string, now time.Time) (ws *workspace, ready harness.Ready, stop func()) {
	harness.NeedTofu(t)
	ready, stop = harness.StartDevAt(t, filepath.Join(dir, "data"), now)
	ws = newWorkspace(t, []string{"HCP_SERVER=" + ready.URL, "HCP_PROJECT=" + ready.Project,
		"TF_VAR_tenant_token=" + ready.Token, "TF_VAR_operator_token=" + ready.OpsToken})
	ws.write(readText(t, dir, "main.tf"))
	return ws, ready, stop
}

func recordState(t *testing.T, baseline string) {
	dir := t.TempDir()
	requireNoError(t, os.WriteFile(filepath.Join(dir, "main.tf"), []byte(readText(t, "testdata/every_resource.tf")), 0o600))
	t.Chdir(filepath.Join(*recordFrom, "tests/iac")) // The provider is packaged from the source tree around the working directory.
	ws, ready, stop := openRecording(t, dir, stateRecordedAt)
	createSharedVolume(t, ready)
	ws.apply()
	stop()
	requireNoError(t, os.WriteFile(filepath.Join(dir, "terraform.tfstate"), ws.stateFile(), 0o600))
	for _, name := range []string{"admin.token", "hcp.db.lock", "events"} {
		requireNoError(t, os.RemoveAll(filepath.Join(dir, "data", name)))
	}

	var archive bytes.Buffer
	w := zip.NewWriter(&archive)
	requireNoError(t, w.AddFS(os.DirFS(dir)))
	requireNoError(t, w.Close())
	requireNoError(t, os.WriteFile(filepath.Join(baseline, stateArchive), archive.Bytes(), 0o644))
}

// createSharedVolume creates the source of the volume snapshot, because the provider has no independent volumes.
func createSharedVolume(t *testing.T, ready harness.Ready) {
	bin, err := harness.Bin()
	requireNoError(t, err)
	cmd := exec.Command(filepath.Join(bin, "hcpctl"), "volume", "create", "shared", "--size-gib", "1", "--zone", "local")
	cmd.Env = append(harness.CleanEnv(), "HCP_SERVER="+ready.URL, "HCP_TOKEN="+ready.Token, "HCP_PROJECT="+ready.Project,
		"XDG_CONFIG_HOME="+t.TempDir())
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
}

// vouchForCopy records that nothing was revoked after a recording. Its copy starts in observe mode without a revocation journal,
// which would withhold the tenant's role.
func vouchForCopy(t *testing.T, database string, now time.Time) {
	store, err := sqlite.Open(t.Context(), sqlite.Config{Path: database, Now: func() time.Time { return now }})
	requireNoError(t, err)
	defer func() { requireNoError(t, store.Close()) }()
	freeze, err := store.GetRecord(t.Context(), persistence.RecordFreeze, hcp.Freeze{Observe: true}.Key())
	requireNoError(t, err)
	coverage := selfservice.Coverage{Freeze: hcp.FreezeID(freeze.ID), IsCovered: true}
	coverage.Generation, err = store.Generation(t.Context())
	requireNoError(t, err)
	requireNoError(t, store.Commit(t.Context(), persistence.Commit{Records: []persistence.RecordChange{coverage.Change()}}))
}

func checkState(t *testing.T, baseline string) {
	archive, err := zip.OpenReader(filepath.Join(baseline, stateArchive))
	requireNoError(t, err)
	dir := t.TempDir()
	requireNoError(t, os.CopyFS(dir, archive))
	requireNoError(t, archive.Close())
	requireNoError(t, os.Chmod(filepath.Join(dir, "data/hcp.key"), 0o600))
	now := stateRecordedAt.Add(10 * time.Minute)
	vouchForCopy(t, filepath.Join(dir, "data/hcp.db"), now)

	ws, _, _ := openRecording(t, dir, now)
	ws.writeFile("terraform.tfstate", readText(t, dir, "terraform.tfstate"))
	recorded := ws.state()
	types := regexp.MustCompile(`(?m)^terraform-resource (\w+):`).FindAllStringSubmatch(readText(t, baseline, "names.txt"), -1)
	if len(types) == 0 {
		t.Fatal("the baseline names no resource types")
	}
	for _, m := range types {
		if address := "lotuscloud_" + m[1] + ".this"; recorded.id(address) == "" {
			t.Errorf("the state lacks %s; add it to testdata/every_resource.tf", address)
		}
	}

	ws.wantPlan(nil)

	// OpenTofu plans an update without any new value if an attribute has become sensitive, as a key's secret has.
	if plan := ws.run("plan", "-refresh=false"); regexp.MustCompile(`(?m)^ +[-+~] \w+ += |must be replaced`).MatchString(plan) {
		t.Errorf("a plan without a refresh changes values:\n%s", plan)
	}
}

func readText(t *testing.T, path ...string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(path...))
	requireNoError(t, err)
	return string(data)
}

func requireNoError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
