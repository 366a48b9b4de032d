package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/lotuscloud/hcp/internal/dev/testenv"
)

const trialPlaybook = `
- hosts: localhost
  gather_facts: false
  tasks:
    - lotuscloud.hcp.resource: &orders
        kind: datastore
        name: orders
        fields: {vpc: prod, subnet: app, dns_zone: shop, flavor: small, storage_gib: 1, access: {cidrs: 10.0.0.0/8}}
        secrets: {password: first-hidden}
    - lotuscloud.hcp.resource: *orders
      register: again
      failed_when: again is changed
    - lotuscloud.hcp.resource:
        kind: datastore
        name: orders
        fields: {access: {cidrs: [10.1.0.0/16]}}
        secrets: {password: interim-hidden}
        update_secrets: always
    - lotuscloud.hcp.resource: {kind: datastore, name: orders, secrets: {password: second-hidden}, update_secrets: on_change}
      register: rotated
      failed_when: rotated is not changed
    - lotuscloud.hcp.resource: {kind: datastore, name: orders, secrets: {password: unused-hidden}}
    - lotuscloud.hcp.vm: {name: seeded, image: tiny, flavor: tiny, user_data: one-hidden}
    - lotuscloud.hcp.vm: {name: seeded, user_data: two-hidden}
    - lotuscloud.hcp.resource: {kind: datastore, name: orders, fields: {access: {cidr: []}}}
      register: unknown
      failed_when: "'fields.access has no field cidr' not in unknown.msg"
    - lotuscloud.hcp.resource: {kind: datastore, name: orders, fields: {password: third-hidden}}
      register: misplaced
      failed_when: "'move it to secrets' not in misplaced.msg"
    - lotuscloud.hcp.resource: {kind: storage-key, name: app}
      register: key
      failed_when: key.resource.secret_access_key | length != 40 or key.resource.state != 'active'
    - lotuscloud.hcp.independent_volume: {name: data, size_gib: 1, deletion_protection: true}
    - lotuscloud.hcp.independent_volume: {name: data, state: absent}
      register: kept
      failed_when: "'deletion protection' not in kept.msg"
    - lotuscloud.hcp.independent_volume: {name: data, deletion_protection: false}
    - lotuscloud.hcp.independent_volume: {name: data, state: absent}
`

// AU11: Ansible dropped a secret that is shown once.
func TestAnsibleManagesTheTrialDatastore(t *testing.T) {
	t.Parallel()
	n, _ := startTrial(t)
	out := n.play(trialPlaybook)
	n.omits(out, "-hidden")
	n.match("the playbook", out, []string{"user_data differs, and is not applied", "password differs, and is not applied"})
	n.ok("datastore connection orders", "admin:second-hidden@")
	n.ok("datastore get orders --jq .access.cidrs[]", "^10.1.0.0/16\n$")
}

// play runs a playbook as the tenant, and returns its output.
func (n kindsNode) play(playbook string) string {
	t := n.t
	testenv.NeedTools(t, "ansible-playbook")
	dir := t.TempDir()
	collections, err := filepath.Abs("../../deploy/ansible")
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "play.yml"), []byte(playbook), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "ansible-playbook", "-vvv", "--diff", "play.yml")
	cmd.Dir, cmd.Env = dir, []string{
		"PATH=" + os.Getenv("PATH"), "LC_ALL=C.UTF-8", "HOME=" + dir, "PYTHONDONTWRITEBYTECODE=1",
		"ANSIBLE_REMOTE_TMP=" + dir, "ANSIBLE_COLLECTIONS_PATH=" + collections, "ANSIBLE_PIPELINING=1",
		"HCP_SERVER=" + n.URL, "HCP_TOKEN=" + n.Token, "HCP_PROJECT=" + n.Project,
	}
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return string(out)
}
