package iac_test

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/dev/testenv"
)

const ansiblePublicKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIL/jJTw3QbABpdweXKOcmTq/eknzF47gImZ9xtpWNoDv alice@example.org"

func TestAnsibleExample(t *testing.T) {
	t.Parallel()
	w, c := startAnsible(t)
	if err := os.CopyFS(c.dir, os.DirFS("../../deploy/examples/ansible")); err != nil {
		t.Fatal(err)
	}
	c.write("key.pub", ansiblePublicKey+"\r\n")
	site := []string{"-i", "demo.hcp.yml", "site.yml", "-e", "public_key_file=key.pub"}
	for _, run := range []struct {
		args                []string
		changed, hosts, vms int
	}{
		{append([]string{"--check"}, site...), 5, 0, 0},
		{site, 5, 2, 2},
		{site, 0, 2, 2},
		{[]string{"destroy.yml"}, 3, 0, 0},
	} {
		changed, hosts := 0, 0
		for _, r := range c.playbook(run.args...) {
			if r.Changed {
				changed++
			}
			if strings.Contains(r.Msg, " is at 10.") {
				hosts++
			}
		}
		if vms := len(w.VMs()); changed != run.changed || hosts != run.hosts || vms != run.vms {
			t.Fatalf("got changed=%d, %d hosts and %d VMs, want %+v", changed, hosts, vms, run)
		}
	}
	for _, list := range []string{"volumes", "placement-groups", "ssh-keys"} {
		if r := w.P.Get("/v1/projects/demo/" + list); !bytes.Contains(r.Body, []byte(`"items":[]`)) {
			t.Errorf("%s are left: %s", list, r)
		}
	}
}

func TestAnsibleArchiveIsReproducible(t *testing.T) {
	t.Parallel()
	testenv.NeedTools(t, "ansible-galaxy")
	first, err := collectionsPath()
	if err != nil {
		t.Fatal(err)
	}
	second := t.TempDir()
	cmd := exec.Command("sh", "-ec", `umask 077; ../../deploy/package/ansible.sh "$1" "$2"; cmp "$1/$3" "$4/$3"; tar -tzf "$1/$3"`,
		"sh", second, collectionVersion, collectionArchive, first)
	cmd.Env = append(os.Environ(), "SOURCE_DATE_EPOCH=1700000000", "TZ=Asia/Tokyo")
	out, err := cmd.CombinedOutput()
	if err != nil || !bytes.Contains(out, []byte("\nLICENSE\nREADME.md\n")) {
		t.Fatalf("want an identical archive with the licence and the README: %v\n%s", err, out)
	}
}

func TestAnsibleReferenceIsCurrent(t *testing.T) {
	t.Parallel()
	testenv.NeedTools(t, "ansible-playbook", "/usr/bin/python3")
	fresh := filepath.Join(t.TempDir(), "ansible")
	cmd := exec.Command("sh", "-ec", `/usr/bin/python3 -B deploy/ansible/reference.py write "$1"; diff -ru docs/ansible "$1"`, "sh", fresh)
	cmd.Dir = "../.."
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("docs/ansible is stale; run make gen: %v\n%s", err, out)
	}
}
