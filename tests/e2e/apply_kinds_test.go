package e2e

import (
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"github.com/lotuscloud/hcp/tests/harness"
)

func TestApplyStoredSSHKeys(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	s := newShell(t, w)
	private := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	public, err := ssh.NewPublicKey(private.Public())
	ok(t, err)
	der, err := x509.MarshalPKIXPublicKey(private.Public())
	ok(t, err)
	secret, err := ssh.MarshalPrivateKey(private, "")
	ok(t, err)
	key := func(name string, text []byte) string {
		return fmt.Sprintf("---\n{apiVersion: hcp/v1, kind: SSHKey, metadata: {name: %s, labels: {app: x}}, spec: {public_key: %q}}\n", name, text)
	}
	line := ssh.MarshalAuthorizedKey(public)
	vm := fmt.Sprintf(vmManifest+"  ssh_keys: [alice]\n", "web")
	s.write("all.yaml", []byte(vm+key("alice", line)+key("bob", pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der}))))
	s.prints("hcpctl apply -f all.yaml --dry-run", "3 to create")
	s.prints("hcpctl apply -f all.yaml", "created")
	s.prints("hcpctl apply -f all.yaml 2>&1", "No changes: 3")
	s.prints("hcpctl export | hcpctl apply -f - 2>&1", "No changes: 3")

	s.write("changed.yaml", []byte(key("alice", []byte(strings.TrimSpace(string(line))+" comment"))))
	s.prints("hcpctl apply -f changed.yaml 2>&1", "No changes")
	other, err := ssh.NewPublicKey(ed25519.NewKeyFromSeed([]byte(strings.Repeat("x", ed25519.SeedSize))).Public())
	ok(t, err)
	s.write("changed.yaml", []byte(key("alice", ssh.MarshalAuthorizedKey(other))))
	s.refuses("hcpctl apply -f changed.yaml", "public_key of SSHKey alice cannot be changed")
	s.write("private.yaml", []byte(key("eve", pem.EncodeToMemory(secret))))
	s.refuses("hcpctl apply -f private.yaml", "private.yaml:2: spec.public_key: it is a private key")

	s.write("vm.yaml", []byte(vm))
	s.warns("hcpctl diff -f vm.yaml --prune -l app=x --detailed-exitcode", "SSHKey bob in demo matches the selector")
	s.write("less.yaml", []byte(vm+key("carol", line)))
	s.prints("hcpctl apply -f less.yaml --prune -l app=x --yes 2>&1", "1 to create, 1 to delete, 1 unchanged")
	s.prints("hcpctl export ssh-key/alice", "kind: SSHKey") // The VM's document refers to it.
	s.prints("printf 'd 1\\n' | hcpctl ui --plain ssh-keys name=carol", ssh.FingerprintSHA256(public))
	s.prints("hcpctl delete -f all.yaml --yes 2>&1", "2 to delete, 1 unchanged")

	s.write("quota.yaml", []byte("{apiVersion: hcp/v1, kind: Quota, metadata: {name: demo}, spec: {scope: project, limits: {ssh_keys: 2}}}"))
	s.prints("ops apply -f quota.yaml 2>&1", "limits.ssh_keys: unlimited -> 2")
	s.prints("ops export quota | ops apply -f - 2>&1", "No changes")
	s.refuses("hcpctl apply -f all.yaml", "the manifests exceed the quota")
}
