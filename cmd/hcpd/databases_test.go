package main

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

const createDatabase = "database create --engine postgres --subnet db --flavor small --storage-gib 1 "

func TestTheCommandsOfTheDatabaseGuideWork(t *testing.T) {
	n := newVPCTenant(t)
	text, err := os.ReadFile("../../docs/users/databases.md")
	n.must(err)
	for _, command := range regexp.MustCompile(`(?m)^hcpctl (.*)$`).FindAllStringSubmatch(string(text), -1) {
		n.omits(n.ok(command[1]), "Warning")
	}
	n.ok("database get orders -o json", `"lrn": "lrn:lotuscloud:dbaas:local:prj_\w+:postgres/`, `"phase": "available"`, `"allocated_gib": 3`)
	n.ok("database history orders --limit 0", `database\.created`, `database\.backup\.completed`, `database\.primary\.changed`)
	n.ok("quota get", `databases +1 `, `vcpus +6 `)

	archive := regexp.MustCompile(`copy-\w+`).FindString(n.ok("database-archive list", "copy-"))
	n.ok(createDatabase + "again --members 1 --restore-from " + archive)
	n.ok("database update again --unset restore_from")
	n.ok("database delete again --yes", `again +deleted +deleted `)
	n.ok("database update orders --deletion-protection")
	n.refused("logical-database delete shop --yes", "deletion_protected")
	n.ok("logical-database update shop --name store")
	n.refused("logical-database create shop --database orders", "name_taken")
}

func TestTheOtherEnginesAreSimulated(t *testing.T) {
	n := newVPCTenant(t)
	n.do("create", "vpc prod cidr=10.0.0.0/16", "subnet db vpc=prod cidr=10.0.1.0/24 zone=local")
	text, err := os.ReadFile("../../docs/users/mysql-and-mongodb.md")
	n.must(err)
	creates := regexp.MustCompile(`(?m)^hcpctl (database create (\w+) --engine (\w+) .*)$`).FindAllStringSubmatch(string(text), -1)
	if len(creates) != 2 {
		t.Fatalf("the guide creates %v", creates)
	}
	for _, create := range creates {
		name, engine := create[2], create[3]
		password := map[string]string{"mysql": `(?m)^MYSQL_PWD=\w+`, "mongodb": `(?m)^PASSWORD=\w+`}[engine]
		n.ok(create[1], password)
		n.ok("database-user create shop --database "+name, password)
		n.ok("database switchover " + name)
		n.ok("database get "+name+" -o json", `"lrn": "[\w:]+:`+engine+`/`, `"phase": "available"`, `"primary": "m2"`)
		n.refused("database connect "+name+" --pooled", "engine_lacks_feature")
		n.refused(createDatabase+"copy --restore-from "+name, "other_engine")
	}
}

func newDatabaseTenant(t *testing.T) vpcTenant {
	n := newVPCTenant(t)
	n.do("create", "vpc prod cidr=10.0.0.0/16", "subnet db vpc=prod cidr=10.0.1.0/29 zone=local")
	return n
}

// members returns all VMs, as the operator sees them.
func (n vpcTenant) members() []hcp.VMView {
	var page struct{ Items []hcp.VMView }
	text, _ := n.as(n.OpsToken, "").request(200, "GET", "/v1/ops/vms", "")
	n.must(json.Unmarshal([]byte(text), &page))
	return page.Items
}

func TestBadDatabaseRequestsChangeNothing(t *testing.T) {
	n := newDatabaseTenant(t)
	n.refused(createDatabase+"large", "no free", "address") // The subnet has four, and three members need five.
	if left := n.members(); len(left) > 0 {
		t.Errorf("the failed create has left %+v", left)
	}
	n.ok(createDatabase + "orders --members 1 --storage-gib 2")
	n.ok("ops quota set project demo --vcpus 1")
	for flags, reason := range map[string]string{
		"--parameters archive_command=true": "invalid_parameter",
		"--parameters work_mem=much":        "invalid_parameter",
		"--extensions plpython3u":           "not_allowed",
		"--allowed-cidrs 10.0.1.5/8":        "invalid_cidr",
		"--maintenance-window sunday":       "invalid_window",
		"--members 3":                       "immutable",
		"--restore-from orders":             "immutable",
		"--storage-gib 1":                   "cannot_shrink",
		"--flavor tiny":                     "flavor_too_small",
		"--flavor medium":                   "QUOTA_EXCEEDED",
	} {
		n.refused("database update orders "+flags, reason)
	}
	n.ok("ops quota set project demo --vcpus 0")
	n.refused("database replace orders --member m1", "QUOTA_EXCEEDED")
	n.ok("ops quota set project demo --vcpus 8")
	n.refused(createDatabase+"copy --restore-from orders --restore-time 2020-01-01T00:00:00Z", "out_of_range")
	n.refused("database switchover orders", "no_replica")
	n.refused("database replace orders --member m1 --new-volume", "last_copy")
	n.refused("database-user create postgres --database orders", "invalid_name")
	n.ok("database get orders -o json", `"generation": 1,`, `"phase": "available"`)
}

func TestATenantCannotReachAMember(t *testing.T) {
	n := newDatabaseTenant(t)
	n.ok(createDatabase + "orders --members 1")
	member := n.members()[0]
	for _, command := range []string{"vm list", "volume list", "database get orders", "graph database/orders", "job list", "event list"} {
		n.omits(n.ok(command+" -o json"), string(member.ID))
	}
	for _, project := range []string{n.Project, string(member.Project)} {
		path := fmt.Sprintf("/v1/projects/%s/vms/%s", project, member.ID)
		n.request(404, "GET", path, "")
		for verb, body := range map[string]string{"stop": "{}", "clone": `{"name":"mine"}`, "console": `{"type":"serial"}`} {
			text, _ := n.request(404, "POST", path+"/"+verb, body, "Idempotency-Key", "member-"+verb)
			if strings.Contains(text, "route") {
				t.Errorf("%s: %s", verb, text)
			}
		}
	}
}
