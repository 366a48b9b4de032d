package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"path/filepath"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlite"
)

const createRule = "security-group-rule create --security-group web "

// withStore stops the server, changes its store, and starts it with formats.hold if that is wanted.
func (n vpcTenant) withStore(holdsFormats bool, change func(persistence.Store)) vpcTenant {
	n.must(n.stop())
	store, err := sqlite.Open(n.t.Context(), sqlite.Config{Path: filepath.Join(n.data, "hcp.db")})
	n.must(err)
	change(store)
	n.must(store.Close())
	n.readyFile, n.stop = startWith(n.t, func(ctx context.Context, args []string, stderr io.Writer) error {
		cfg, err := load(args, []string{fmt.Sprint("HCP_FORMATS__HOLD=", holdsFormats)}, stderr)
		if err != nil {
			return err
		}
		return serve(ctx, cfg, n.kinds, io.Discard, stderr)
	}, n.data, "--dev")
	return n.as(n.Token, n.Project)
}

func (n vpcTenant) disableFormats(store persistence.Store, formats ...hcp.Format) {
	installation, row, err := persistence.ReadInstallation(n.t.Context(), store)
	n.must(err)
	for _, f := range formats {
		delete(installation.Formats, f)
	}
	row.Body, err = json.Marshal(installation)
	n.must(err)
	n.must(store.Commit(n.t.Context(), persistence.Commit{Records: []persistence.RecordChange{{Record: row}}}))
}

// NW10: --ports 80 --ports 443 opened only 443.
func TestRepeatedFlagsOfARuleAddUp(t *testing.T) {
	n := startWithGroups(t)
	n.omits(n.ok(createRule+"http --protocol tcp --ports 80 --ports 443,8443 --cidr 192.0.2.7 --cidr ::/0"), "Warning")
	n.ok("security-group-rule get http --jq [.ports,.cidr]|tostring", `\["80,443,8443","192.0.2.7/32,::/0"\]`)
	n.ok("security-group-rule update http --ports 22", " 22 ")
	n.ok(createRule+"dns --protocol tcp --protocol udp --ports 53 --cidr 10.0.0.0/8", "--protocol takes one value", " udp ")
	n.ok("security-group update web --egress-mbps 1 --egress-mbps 2", "--egress-mbps takes one value")
}

// NW10: an egress rule in a group without restrict_egress was accepted without a word.
func TestARuleWithoutEffectGetsAWarning(t *testing.T) {
	n := startWithGroups(t)
	n.ok(createRule+"out --direction egress"+allowSSH, "egress rule out limits nothing.*set restrict_egress")
	n.omits(n.ok("security-group update web --restrict-egress"), "Warning")
	n.omits(n.ok("security-group-rule update out --ports 443"), "Warning")
	n.ok("security-group update web --restrict-egress=false", "its egress rules limit nothing")
	n.ok(createRule+"six --protocol any --cidr ::/0", "IP version that VPC prod does not have")
	n.ok(createRule+"ah --protocol 51 --cidr 0.0.0.0/0,::/0", "extension header")
	n.omits(n.ok(createRule+"vrrp --protocol vrrp --remote-group web"), "Warning")
	n.ok(createRule+"ospf --direction egress --protocol 89 --remote-group web", "does not allow the multicast packets")
	n.ok("vpc create dual --cidr 10.9.0.0/16 --ipv6-cidr fd00:9::/48")
	n.ok("security-group create routers --vpc dual")
	n.ok("security-group-rule create vrrp6 --security-group routers --protocol 112 --remote-group routers", "from the cidr fe80::/10")
}

// NW10: a second, identical rule kept the port open after the first was deleted.
func TestACopyOfARuleGetsAWarning(t *testing.T) {
	n := startWithGroups(t)
	const isCopy = "rule ssh of security group web already allows inbound tcp ports 22-22 from 10.0.0.0/8"
	n.omits(n.ok(createRule+"ssh"+allowSSH), "Warning")
	n.omits(n.ok("security-group-rule update ssh --description same"), "Warning")
	n.omits(n.ok("security-group-rule create other --security-group db"+allowSSH), "Warning")
	n.ok(createRule+"again --protocol 6 --ports 80,22-22 --cidr 10.0.0.0/8", isCopy, "both ssh and again")
	n.omits(n.ok("security-group-rule update again --ports 80"), "Warning")
	n.ok("security-group-rule update again --ports 22 --dry-run", isCopy)

	// The previous release stored no claims.
	id := n.idOf("security-group-rule ssh")
	n = n.withStore(false, func(store persistence.Store) {
		st, err := persistence.ResourcesOf(store).LoadResource(t.Context(), id)
		n.must(err)
		st.Resource.Claims = nil
		actor := persistence.ActorRef{Kind: persistence.ActorResource, ID: id}
		n.must(store.Commit(t.Context(), persistence.Commit{Actor: actor, Epoch: st.Epoch, Seq: st.Seq, Resource: &st.Resource}))
		n.disableFormats(store, hcp.FormatRuleLists)
	})
	n.ok(createRule+"third --dry-run"+allowSSH, isCopy)
	n.ok("security-group-rule delete ssh --yes")
	n.omits(n.ok(createRule+"third"+allowSSH), "Warning")
}

func TestEachCombinationOfARuleCountsTowardTheLimit(t *testing.T) {
	n := startWithGroups(t)
	const fifty = " --ports 1,2,3,4,5,6,7,8,9,10 --cidr ::1,::2,::3,::4,::5"
	n.ok(createRule + "one" + allowSSH)
	for i := range 19 {
		n.ok(fmt.Sprintf("%sr%d --protocol tcp%s", createRule, i, fifty))
	}
	n.refused(createRule+"more --protocol udp"+fifty, "951 of 1000 used, 50 requested")
	n.ok(createRule + "two" + allowSSH)
	n.refused("security-group-rule update one"+fifty, "952 of 1000 used, 49 requested")
	n.ok("security-group-rule delete two --yes")
	n.ok("security-group-rule update one" + fifty)
}

func TestAManifestHasListsInARule(t *testing.T) {
	n := startWithGroups(t)
	rule := func(fields string) string {
		return "apiVersion: hcp/v1\nkind: SecurityGroupRule\nmetadata: {name: a}\nspec: {security_group: web, " + fields + "}\n"
	}
	for _, c := range [][2]string{
		{"protocol: TCP, ports: [80, 8000-8080], cidr: [192.0.2.7, '::/0']", `"tcp","80,8000-8080",null,"192.0.2.7/32,::/0"`},
		{"protocol: icmp, icmp_types: [8, 3/4], cidr: 0.0.0.0/0", `"icmp",null,"8,3/4","0.0.0.0/0"`},
		{"protocol: 50, remote_group: db", `"esp",null,null,null`},
	} {
		n.run(true, rule(c[0]), "apply -f -")
		n.ok("security-group-rule get a --jq [.protocol,.ports,.icmp_types,.cidr]|tostring", c[1])
		n.run(true, rule(c[0]), "diff -f - --detailed-exitcode")
	}
	n.run(false, rule("protocol: icmp, icmp_types: [], cidr: 0.0.0.0/0"), "apply -f -", "icmp_types")
}

const listPlaybook = `
- hosts: localhost
  gather_facts: false
  tasks:
    - lotuscloud.hcp.resource: &rule
        kind: security-group-rule
        name: a
        fields: {security_group: web, protocol: TCP, ports: [80, 443], cidr: [192.0.2.7, 10.0.0.0/8]}
    - lotuscloud.hcp.resource: *rule
`

func TestAnsibleHasListsInARule(t *testing.T) {
	n := startWithGroups(t)
	n.match("the playbook", n.play(listPlaybook), []string{"changed=1"})
	n.ok("security-group-rule get a --jq [.ports,.cidr]|tostring", `"80,443","192.0.2.7/32,10.0.0.0/8"`)
}

func TestNewNetworkSettingsWaitForTheirFormats(t *testing.T) {
	n := startWithGroups(t)
	n = n.withStore(true, func(store persistence.Store) {
		n.disableFormats(store, hcp.FormatRuleLists, hcp.FormatPoolSelection, hcp.FormatDeniedDestinations)
	})
	n.ok(createRule + "ssh --protocol 6 --ports 22 --cidr 10.0.0.0/8")
	n.ok("ops ip-pool create extra" + extraPool)
	for _, command := range []string{
		"security-group-rule update ssh --ports 22,23",
		"security-group-rule update ssh --cidr 10.0.0.0/8,::/0",
		createRule + "ping --protocol icmp --icmp-types 8 --cidr 10.0.0.0/8",
		createRule + "vpn --protocol esp --cidr 10.0.0.0/8",
		"ops ip-pool update extra --default",
		"ops ip-pool update extra --projects demo",
		"ops provider update " + n.networkProvider() + " --option denied_destinations=10.0.0.0/8",
	} {
		n.refused(command, "upgrade_incomplete")
	}
}
