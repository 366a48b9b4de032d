package e2e

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/text/textfile/textfiletest"
	"github.com/lotuscloud/hcp/tests/harness"
)

// shell runs bash commands in a copy of testdata/inputs, whose files must not be saved again by an editor.
type shell struct {
	t   *testing.T
	w   *harness.World
	dir string
}

func newShell(t *testing.T, w *harness.World) shell {
	s := shell{t, w, t.TempDir()}
	ok(t, os.CopyFS(s.dir, os.DirFS("testdata/inputs")))
	return s
}

const shellFunctions = `set -eo pipefail
new() { hcpctl vm create "$@" --image tiny --flavor tiny; }
ops() { HCP_TOKEN=$OPS_TOKEN hcpctl "$@"; }
`

func (s shell) run(script string) (failed bool, stdout, stderr string) {
	s.t.Helper()
	bin, err := harness.Bin()
	ok(s.t, err)
	cmd := exec.Command("bash", "-c", shellFunctions+script)
	cmd.Dir, cmd.Env = s.dir, append(command(s.t, s.w, s.w.Ready.Token).Env,
		"OPS_TOKEN="+s.w.Ready.OpsToken, "PATH="+bin+string(os.PathListSeparator)+os.Getenv("PATH"))
	var out, errOut bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errOut
	return cmd.Run() != nil, out.String(), errOut.String()
}

// prints expects success, the text on stdout, and no warning.
func (s shell) prints(script, want string) string {
	s.t.Helper()
	failed, out, errOut := s.run(script)
	if failed || !strings.Contains(out, want) || strings.Contains(errOut, "Warning:") {
		s.t.Errorf("%s: failed %v, want %q in:\n%s%s", script, failed, want, out, errOut)
	}
	return out
}

func (s shell) refuses(script, want string) string {
	s.t.Helper()
	failed, out, errOut := s.run(script)
	if !failed || !strings.Contains(errOut, want) {
		s.t.Errorf("%s: failed %v, want an error with %q:\n%s%.2000s", script, failed, want, out, errOut)
	}
	return errOut
}

func (s shell) warns(script, want string) {
	s.t.Helper()
	failed, _, errOut := s.run(script)
	if _, warning, _ := strings.Cut(errOut, "Warning: "); failed || !strings.Contains(warning, want) {
		s.t.Errorf("%s: failed %v, want a warning with %q:\n%s", script, failed, want, errOut)
	}
}

func (s shell) write(name string, content []byte) {
	ok(s.t, os.WriteFile(filepath.Join(s.dir, name), content, 0o600))
}

func (s shell) read(name string) string {
	b, err := os.ReadFile(filepath.Join(s.dir, name))
	ok(s.t, err)
	return string(b)
}

const vmManifest = "apiVersion: hcp/v1\nkind: VM\nmetadata: {name: %s}\nspec:\n  image: tiny\n  flavor: tiny\n"

func TestInputMeansWhatWasWritten(t *testing.T) {
	t.Parallel()
	s := newShell(t, system(t, harness.Options{}))
	s.prints(`new prod -l env=prod; new test -l env=test`, "")
	if out := s.prints(`hcpctl vm delete --filter "labels.env != 'prod'" --dry-run -o name`, "test"); strings.Contains(out, "prod") {
		t.Errorf("the filter selected the prod VM:\n%s", out)
	}
	s.prints(`ops flavor create z --vcpus 1 --memory-mib 0512 --disk-gib 010 --jq '"\(.memory_mib) \(.disk_gib)."'`, "512 10.")
	s.prints(`hcpctl apply -f vm-leading-zero.yaml; hcpctl export vm/zero`, "disk_gib: 20\n")
	s.prints(`hcpctl apply -f vm-merge-last.yaml; hcpctl export vm/merge`, "name: data\n    size_gib: 50\n")
	s.refuses(`hcpctl apply -f vm-unknown-tag.yaml`, "vm-unknown-tag.yaml:8: the tag !include is not supported")
	s.prints(`hcpd config print --config hcpd-node-010.yaml`, "\nnode: \"010\"\n")
	s.refuses(`hcpd config print --config hcpd-two-documents.yaml`, "hcpd-two-documents.yaml is not valid: line 3: a second YAML document")
	s.warns(`new “web” --dry-run`, "the quotes in an argument are part of the value")
	s.warns(`new web --dry-run -l "env='prod'"`, "the quotes in --label are part of the value")
}

func TestInputSavedOnWindows(t *testing.T) {
	t.Parallel()
	s := newShell(t, system(t, harness.Options{}))
	s.prints(`hcpctl apply -f vm-utf16.yaml; hcpctl vm get wide --jq .state`, "running")
	s.refuses(`hcpctl apply -f vm-latin1.yaml`, "vm-latin1.yaml:8: the text is not UTF-8")
	s.prints(`hcpctl apply -f vm-crlf-quoted.yaml; hcpctl export vm/quoted`, "description: one line\n")
	s.refuses(`hcpctl apply -f vm-crlf-line.yaml`, "vm-crlf-line.yaml:11: spec.power")
	s.prints(`hcpd config print --config hcpd-bom.yaml`, "\nnode: \"a\"\n")

	s.prints(`ops audit export >audit.jsonl`, "")
	for _, c := range []struct{ text, script, want string }{
		{s.w.Ready.Token + "\n", `HCP_TOKEN= hcpctl vm list -o name --token-file file`, "wide"},
		{s.w.Ready.Token + "\n", `unset HCP_TOKEN; export HCP_CONFIG=$PWD/login.yaml; hcpctl login --token-stdin <file; hcpctl vm list -o name`, "wide"},
		{"current: 010\ncontexts:\n- name: 010\n  server: http://127.0.0.1:1\n", `hcpctl context list --config file -o name`, "010\n"},
		{"{\"name\": \"büro\",\n\"image\": \"tiny\", \"flavor\": \"tiny\"}\n", `hcpctl query -X POST '/v1/projects/{project}/vms?dry_run=true' -d @file`, "ro"},
		{"providers:\n- name: 010\n  url: https://id.example\n  client_id: 1.10\n", `hcpd config check --identity-providers file`, "valid"},
		{s.read("audit.jsonl"), `hcpctl audit verify --file file`, ""},
	} {
		for _, name := range []string{"bom-crlf", "utf16le-crlf"} {
			s.write("file", textfiletest.Variants(c.text)[name])
			s.prints(c.script+" # "+name, c.want)
		}
	}
}

// The forms of an endpoint and of credentials are tried on a cluster that checks them.
func TestInputForProxmox(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{OnProxmox: true})
	s := newShell(t, w)
	endpoint, _, _ := strings.Cut(strings.TrimSpace(s.prints(`ops cluster get pve --jq .endpoint`, "https://")), ",")
	_, secret, _ := strings.Cut(w.PVE.Token, "=")
	credentials, err := json.MarshalIndent(w.Credentials(secret), "", "  ")
	ok(t, err)
	s.write("real.json", textfiletest.Variants(string(credentials))["bom-crlf"])
	for i, form := range []string{endpoint, endpoint + "/api2/json", endpoint + "/#v1:0:=node%2Fpve1:4:5", strings.TrimPrefix(endpoint, "https://")} {
		s.prints(fmt.Sprintf(`ops cluster register c%d --driver proxmox --endpoint '%s' --credentials-file real.json -o name`, i, form), fmt.Sprint("c", i))
	}
	// These files pin another certificate, which only a client that has read them can find out.
	register := `ops cluster register other --driver proxmox --endpoint ` + endpoint + ` --credentials-file `
	for _, file := range []string{"pve.json", "pve-bom.json", "pve-openssl.json"} {
		s.refuses(register+file, "pinned")
	}
	if got := s.refuses(register+"pve-comma.json", "pve-comma.json, line 4: JSON allows no comma"); strings.Contains(got, "made-up") {
		t.Errorf("the error shows the secret: %s", got)
	}
}

func TestInputSSHKeys(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	s := newShell(t, w)
	wantOneKey := func(name string) {
		t.Helper()
		list, err := w.Sim.List(t.Context())
		ok(t, err)
		id, keys := string(w.P.VM(t, name).ID), 0
		for _, m := range list.Machines {
			if m.Marker == id {
				keys = m.SSHKeys
			}
		}
		if keys != 1 {
			t.Errorf("%s has %d keys, want 1", name, keys)
		}
	}
	s.prints(`hcpctl apply -f vm-key-block.yaml`, "")
	wantOneKey("block")
	for file, refusal := range map[string]string{
		"key-bom.pub": "", "key-nbsp.pub": "", "key-rfc4716.pub": "",
		"key-cut.pub": "the key is truncated", "keys-glued.pub": "two keys are on one line",
		"keys-options.pub": "key 2, line 2: the key has options", "key-made-up.ppk": "is a private key",
	} {
		text, _ := json.Marshal(s.read(file))
		s.write("vm.yaml", fmt.Appendf(nil, vmManifest+"  ssh_keys: [%s]\n", "manifest-"+file, text))
		flag, manifest := "new flag-"+file+" -v --ssh-key "+file, "hcpctl apply -v -f vm.yaml"
		r := w.P.Post("/vms", file, harness.VMSpec("api-"+file, harness.With("ssh_keys", []string{s.read(file)})))
		if refusal != "" {
			for _, script := range []string{flag, manifest} {
				if log := s.refuses(script, refusal); strings.Contains(log, "POST") {
					t.Errorf("%s sent a request:\n%s", script, log)
				}
			}
			if r.Reason() != "invalid_ssh_key" || !strings.Contains(string(r.Body), refusal) || strings.Contains(string(r.Body), "AAAA") {
				t.Errorf("%s through the API: %s", file, r)
			}
			continue
		}
		s.prints(flag+"; "+manifest, "")
		w.P.Succeeds(t, harness.Accepted(t, r).Job.ID, time.Minute)
		for _, way := range []string{"flag-", "manifest-", "api-"} {
			wantOneKey(way + file)
		}
	}
	s.refuses(`new inline --ssh-key "$(cat key-made-up.ppk)"`, "value 1 of --ssh-key is a private key; it was not sent")
	many := harness.With("ssh_keys", []string{strings.Repeat(s.read("key-bom.pub"), 33)})
	if r := w.P.Post("/vms", "many", harness.VMSpec("many", many)); r.Status != http.StatusBadRequest || !strings.Contains(string(r.Body), "32") {
		t.Errorf("33 keys in one entry: %s", r)
	}
}

// N15: nothing said that cloud-init would ignore the user data. TestG06 shows that the data stays unchanged.
func TestInputUserDataWarnings(t *testing.T) {
	t.Parallel()
	s := newShell(t, system(t, harness.Options{}))
	for file, want := range map[string]string{
		"data-bom.txt": "byte order mark", "data-no-header.txt": "#cloud-config", "data-broken.txt": "line 3", "data-base64.txt": "base64",
	} {
		s.warns("new a-"+file+" --dry-run --user-data "+file, want)
		s.warns("new a-"+file+" -o json --user-data "+file, want)
	}
	for _, verb := range []string{"diff", "apply --dry-run", "apply"} {
		s.warns("hcpctl "+verb+" -f vm-data-folded.yaml", "vm-data-folded.yaml:1: its content is on the same line as the header")
	}
	s.prints(`printf '#cloud-config\r\npackages: [nginx]\r\n' | new good --user-data -`, "running")
}

func TestInputUsualSpellings(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	s := newShell(t, w)
	s.prints(`ops flavor create g --vcpus 1 --memory-mib 4GiB --disk-gib 20 --jq .memory_mib`, "4096\n")
	s.refuses(`ops flavor create h --vcpus 1 --memory-mib 4GB --disk-gib 20`, "write GiB")
	s.prints(`ops quota set project "$HCP_PROJECT" --memory-mib 1TiB -o json`, "1048576")

	before := time.Now().Truncate(time.Second)
	s.prints(`new week --expires 7d`, "")
	if start := w.P.VM(t, "week").ExpiresAt.Add(-168 * time.Hour); start.Before(before) || start.After(time.Now()) {
		t.Errorf("7d ends 168 hours after %s", start)
	}
	s.prints(`new dated --expires 2999-01-31; hcpctl vm get dated --jq .expires_at`, "2999-01-31T00:00:00Z")
	s.write("vm.yaml", fmt.Appendf(nil, vmManifest+"  expires_at: 2999-01-31\n  disk_gib: 20GiB\n  deletion_protection: yes\n", "spelled"))
	s.prints(`hcpctl apply -f vm.yaml; hcpctl diff --detailed-exitcode -f vm.yaml; hcpctl vm get spelled --jq '"\(.expires_at) \(.deletion_protection)"'`,
		"2999-01-31T00:00:00Z true")
	for since, want := range map[string]string{"2020-12-01": "true", "2999-12-01": "false", "1h": "true"} {
		s.prints(`hcpctl audit list --since `+since+` --jq '.items | length > 0'`, want)
	}
	s.refuses(`hcpctl audit list --since 2026-12-01T08:00`, "no time zone")
	s.refuses(`hcpctl vm list --server "$HCP_SERVER/v1"`, "leave out /v1")

	for i, link := range [][3]string{{"10.1.1.0/31", "10.1.1.1", "10.1.1.0"}, {"10.1.2.0/31", "10.1.2.0", "10.1.2.1"}, {"fd00::/127", "fd00::1", "fd00::"}} {
		s.prints(fmt.Sprintf(`ops network create p%d --zone local --cluster "$(ops cluster list -o name)=default" --cidr %s --gateway %s --dns '1.1.1.1, 9.9.9.9' >&2
			new link%[1]d --network p%[1]d=%[4]s >&2; hcpctl export vm/link%[1]d`, i, link[0], link[1], link[2]), link[2])
	}
	s.prints(`hcpd config print --config hcpd-list.yaml`, "\ntrusted_proxies: \"10.0.0.1,10.0.0.2\"\n")
	s.prints(`hcpd config print --config hcpd-empty-section.yaml`, "\nlog.level: \"info\"\n")
	s.prints(`hcpctl apply -f vm-directive.yaml; hcpctl vm get directive --jq .state`, "running")
}

// Each reader of YAML gets each file, with its memory limited to 1 GiB. The limit on processor time, unlike a
// timeout, does not depend on how busy the machine is.
func TestInputLimits(t *testing.T) {
	t.Parallel()
	s := newShell(t, system(t, harness.Options{}))
	s.prints(`hcpctl apply -f vm-coloured-script.yaml; hcpctl vm get colours --jq .state`, "running")
	var wide strings.Builder
	for i := range 50_000 {
		fmt.Fprintf(&wide, "k%d: v\n", i)
	}
	for name, c := range map[string]struct{ text, want string }{
		"deep":      {"x: " + strings.Repeat("[", 50_000) + strings.Repeat("]", 50_000), "more than 500 levels"},
		"wide":      {wide.String(), "k"},
		"wide-vm":   {fmt.Sprintf(vmManifest, "a") + wide.String(), "unknown"},
		"aliases":   {s.read("hcpd-aliases.yaml"), "more than 200000 values"},
		"dense":     {"[" + strings.Repeat("a:,", 300_000) + "]", "more than 200000 values"},
		"document":  {"[" + strings.Repeat("1,", 4_000_000) + "]", "larger than 1 MiB"},
		"oversized": {strings.Repeat("# comment\n", 2_000_000), "larger than"},
	} {
		s.write(name, []byte(c.text))
		for _, reader := range []string{"hcpctl diff -f", "hcpctl context list --config", "hcpd config print --config", "hcpd config check --identity-providers"} {
			if got := s.refuses("ulimit -d 1048576 -t 10; "+reader+" "+name, c.want); strings.Contains(got, "goroutine ") || !strings.Contains(got, name) {
				t.Errorf("%s %s crashed or did not name the file:\n%.500s", reader, name, got)
			}
		}
	}
}

func TestInputStaysTextInCSV(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	s := newShell(t, w)
	names := []string{"=1+1", "+1", "-1", "-", "@a"}
	for _, name := range names {
		w.P.Succeeds(t, harness.Accepted(t, w.P.Post("/vms", fmt.Sprintf("%x", name), harness.VMSpec(name))).Job.ID, time.Minute)
	}
	for format, prefix := range map[string]string{"csv": "'", "csv-raw": ""} {
		rows, err := csv.NewReader(strings.NewReader(s.prints("ops vm list --columns name -o "+format, ""))).ReadAll()
		ok(t, err)
		for _, name := range names {
			if !strings.Contains(fmt.Sprint(rows), "["+prefix+name+"]") {
				t.Errorf("-o %s lacks %s%s: %v", format, prefix, name, rows)
			}
		}
	}
	s.prints(`hcpctl vm list -o json`, `"name": "=1+1"`)
}
