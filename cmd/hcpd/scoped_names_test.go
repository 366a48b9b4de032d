package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlite"
)

const allowSSH = " --protocol tcp --ports 22 --cidr 10.0.0.0/8"

// startWithGroups returns a node with the security groups web, db and ci.
func startWithGroups(t *testing.T) vpcTenant {
	n := newVPCTenant(t)
	n.ok("vpc create prod --cidr 10.0.0.0/16")
	for _, group := range []string{"web", "db", "ci"} {
		n.ok("security-group create " + group + " --vpc prod")
	}
	return n
}

func (n kindsNode) idOf(kindAndRef string) string {
	n.t.Helper()
	return strings.TrimSpace(n.ok(strings.Replace(kindAndRef, " ", " get ", 1) + " --jq .id"))
}

func TestNamesAreScopedToAParent(t *testing.T) {
	n := startWithGroups(t)
	const rules = demoPath + "/security-group-rules/"
	n.get("/v1/kinds", `"name":"security_group",[^}]*"scopes_name":true`)
	n.ok("security-group-rule create ssh --security-group web -l app=a" + allowSSH)
	inWeb := n.idOf("security-group-rule ssh")
	n.refused("security-group-rule create ssh --security-group web"+allowSSH, "name_taken")
	n.ok("security-group-rule create ssh --security-group db -l app=a" + allowSSH)

	for _, command := range []string{"security-group-rule get ssh", "security-group-rule delete ssh --yes",
		"security-group-rule update ssh --ports 1", "security-group-rule history ssh", "graph security-group-rule/ssh"} {
		n.refused(command, "ambiguous", "db/ssh, web/ssh", "qualified names")
	}
	n.get(rules+"web%2Fssh", inWeb)
	n.get(rules+n.idOf("security-group web")+"%2Fssh/explain", inWeb)
	for _, missing := range []string{"ci%2Fssh", "none%2Fssh", "web%2F", "%2Fssh", "web%2Fssh%2Fssh"} {
		n.request(404, "GET", rules+missing, "")
	}
	n.request(400, "GET", demoPath+"/security-groups/prod%2Fweb", "")
	n.as(n.OtherToken, n.OtherProject).refused("security-group-rule get "+n.idOf("security-group web")+"/ssh", "NOT_FOUND")
	n.omits(n.ok("graph security-group-rule/db/ssh --depth 1", "security-group/db"), "security-group/web")
	n.ok("search ssh --jq .items|length", "^2\n$")
	n.ok("security-group-rule list -o name", "^db/ssh\nweb/ssh\n$")

	n.ok("security-group-rule update db/ssh --name admin")
	n.get(rules+"ssh", inWeb)
	n.ok("security-group-rule update admin --name ssh")
	n.ok("security-group-rule delete -l app=a --yes")
	n.ok("security-group-rule list -o name", "^$")

	for _, zone := range []string{"shop", "blog"} {
		n.ok("dns-zone create " + zone + " --domain " + zone + ".example.com")
		n.ok("dns-record create www --zone " + zone + " --host www --type A --values 192.0.2.1")
	}
	n.ok("dns-record get blog/www", "www.blog.example.com")
}

func TestScopedNamesWaitForTheirFormat(t *testing.T) {
	n := startWithGroups(t)
	n.must(n.stop())
	store, err := sqlite.Open(t.Context(), sqlite.Config{Path: filepath.Join(n.data, "hcp.db")})
	n.must(err)
	installation, row, err := persistence.ReadInstallation(t.Context(), store)
	n.must(err)
	delete(installation.Formats, hcp.FormatScopedNames)
	row.Body, err = json.Marshal(installation)
	n.must(err)
	n.must(store.Commit(t.Context(), persistence.Commit{Records: []persistence.RecordChange{{Record: row}}}))
	n.must(store.Close())
	n.readyFile, n.stop = startWith(t, func(ctx context.Context, args []string, stderr io.Writer) error {
		cfg, err := load(args, []string{"HCP_FORMATS__HOLD=true"}, stderr)
		if err != nil {
			return err
		}
		return serve(ctx, cfg, n.kinds, io.Discard, stderr)
	}, n.data, "--dev")
	n.ok("security-group-rule create ssh --security-group web" + allowSSH)
	n.refused("security-group-rule create ssh --security-group db"+allowSSH, "name_taken", "in the project")
	n.ok("security-group-rule get web/ssh")

	n.must(n.stop())
	n.kindsNode = startWithKinds(t, n.kinds, n.data)
	n.refused("security-group-rule create ssh --security-group web"+allowSSH, "name_taken")
	n.ok("security-group-rule create ssh --security-group db" + allowSSH)
	n.ok("security-group-rule update web/ssh --ports 2222")
}

func TestManifestsIdentifyAScopedNameByItsParent(t *testing.T) {
	n := startWithGroups(t)
	rule := func(name, group string, port int) string {
		return fmt.Sprintf("---\napiVersion: hcp/v1\nkind: SecurityGroupRule\nmetadata: {name: %s, labels: {app: a}}\n"+
			"spec: {security_group: %s, protocol: tcp, ports: %d, cidr: 10.0.0.0/8}\n", name, group, port)
	}
	const isApplied, list = "diff -f - --detailed-exitcode", "security-group-rule list -o name"
	n.run(true, rule("ssh", "web", 22), "apply -f -")

	// A document that has moved to another group neither leaves the old rule in force nor deletes it.
	n.run(false, rule("ssh", "db", 22), "apply -f -", "cannot be changed from web to db", "delete web/ssh", "metadata.name to db/ssh")
	n.run(true, rule("ssh", "db", 22), "delete -f - --yes", "are kept: web/ssh")
	n.run(false, rule("web/ssh", "db", 22), "apply -f -", "metadata.name begins with web")
	n.run(false, rule("ssh", "web", 22)+rule("ssh", n.idOf("security-group web"), 23), "apply -f -", "already defined")
	n.ok(list, "^ssh\n$")

	both := rule("ssh", "web", 22) + rule("ssh", "db", 2222)
	n.run(true, both, "apply -f -", "SecurityGroupRule ssh of db")
	n.run(true, both, isApplied)
	n.run(true, rule("ci/ssh", "ci", 22), "apply -f -")
	n.run(true, rule("ssh", "db", 2200), "apply -f -", "2222.*2200")
	n.ok("security-group-rule list --jq [.items[].ports]|tostring", `\["22","2200","22"\]`)

	exported := n.ok("export")
	n.run(true, exported, isApplied)
	n.omits(n.ok("export security-group-rule/db/ssh", "security_group: db"), "security_group: web")
	other := n.as(n.OtherToken, n.OtherProject)
	other.run(true, strings.ReplaceAll(exported, "project: demo", "project: other"), "apply -f -")
	other.ok(list, "ci/ssh", "db/ssh", "web/ssh")

	n.run(true, both, "apply -f - --prune -l app=a --yes", "SecurityGroupRule ssh of ci")
	n.ok(list, "^db/ssh\nweb/ssh\n$")
	n.run(true, rule("ssh", "web", 22), "delete -f - --yes")
	n.ok("security-group-rule get ssh --jq .ports", "^2222\n$")
}

func TestTerraformFindsAScopedName(t *testing.T) {
	n := startWithGroups(t)
	d := newTofuDir(t, n.kinds)
	d.write("main.tf", `
resource "lotuscloud_security_group_rule" "ssh" {
  for_each       = toset(["web", "db"])
  name           = "ssh"
  security_group = each.key
  protocol       = "tcp"
  ports          = "22"
  cidr           = "10.0.0.0/8"
}
data "lotuscloud_security_group_rule" "web" {
  name           = "ssh"
  security_group = "web"
  depends_on     = [lotuscloud_security_group_rule.ssh]
}
output "web" { value = data.lotuscloud_security_group_rule.web.id }
`)
	d.run(n.kindsNode, true, "apply -auto-approve", "2 added")
	d.run(n.kindsNode, true, "output -raw web", n.idOf("security-group-rule web/ssh"))
	const address = `lotuscloud_security_group_rule.ssh["db"]`
	d.run(n.kindsNode, true, "state rm "+address)
	d.run(n.kindsNode, false, "apply -auto-approve", "tofu import ADDRESS .*"+n.idOf("security-group-rule db/ssh"))
	d.run(n.kindsNode, false, "import "+address+" ssh", "db/ssh, web/ssh")
	d.run(n.kindsNode, true, "import "+address+" demo/db/ssh")
	d.run(n.kindsNode, true, "plan", "0 to add, .* 0 to destroy|No changes")
}

const scopedPlaybook = `
- hosts: localhost
  gather_facts: false
  module_defaults:
    lotuscloud.hcp.resource: {kind: security-group-rule, name: ssh}
  tasks:
    - lotuscloud.hcp.resource: &db
        fields: {security_group: db, protocol: tcp, ports: 2222, cidr: 10.0.0.0/8}
    - lotuscloud.hcp.resource: *db
      register: again
      failed_when: again is changed
    - lotuscloud.hcp.resource: {state: absent}
      register: bare
      failed_when: "'ambiguous' not in bare.msg"
    - lotuscloud.hcp.resource: {state: absent, fields: {security_group: ci}}
      register: elsewhere
      failed_when: elsewhere is changed
    - lotuscloud.hcp.resource_info: {kind: security-group-rule, name: db/ssh}
      register: info
      failed_when: info.resources | map(attribute='ports') | list != ['2222']
    - lotuscloud.hcp.resource: {name: db/ssh, state: absent}
`

func TestAnsibleFindsAScopedName(t *testing.T) {
	n := startWithGroups(t)
	n.ok("security-group-rule create ssh --security-group web" + allowSSH)
	n.match("the playbook", n.play(scopedPlaybook), []string{`also\s+in\s+use\s+under\s+another\s+parent`, "changed=2"})
	n.ok("security-group-rule get ssh --jq [.ports,.generation]|tostring", `\["22",1\]`)
}
