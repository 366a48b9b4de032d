package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/drivers/sim/simctl"
	"github.com/lotuscloud/hcp/internal/ident"
)

const (
	demoPath   = "/v1/projects/demo"
	ordersPath = demoPath + "/datastores/orders"
	ordersBody = `{"name":"orders","vpc":"prod","subnet":"app","dns_zone":"shop","flavor":"small","storage_gib":1,
		"access":{"cidrs":["10.0.0.0/8"]}}`
)

// startTrial returns a node that has what the datastore "orders" refers to, and its data folder.
func startTrial(t *testing.T) (kindsNode, string) {
	data := filepath.Join(t.TempDir(), "data")
	n := startWithKinds(t, datastoreKinds(&guests{}, time.Hour), data)
	n.ok("vpc create prod --cidr 10.0.0.0/16")
	n.ok("subnet create app --vpc prod --cidr 10.0.1.0/24 --zone local")
	n.ok("dns-zone create shop --domain shop.example.com")
	return n, data
}

// accepted sends a request that starts a job, waits for that, and returns the response.
func (n kindsNode) accepted(method, path, body string, headers ...string) string {
	n.t.Helper()
	got, _ := n.request(http.StatusAccepted, method, path, body, headers...)
	n.ok("job wait " + regexp.MustCompile(`job_[0-9a-f]{32}`).FindString(got))
	return got
}

func (n kindsNode) get(path string, patterns ...string) string {
	n.t.Helper()
	got, _ := n.request(http.StatusOK, "GET", path, "")
	n.match(path, got, patterns)
	return got
}

// await returns once read has a text.
func (n kindsNode) await(read func() string, want string) {
	n.t.Helper()
	ticks := time.NewTicker(20 * time.Millisecond)
	defer ticks.Stop()
	for range 3000 {
		if strings.Contains(read(), want) {
			return
		}
		<-ticks.C
	}
	n.t.Fatalf("%s does not appear in:\n%s", want, read())
}

func TestASecretIsShownOnceAndStoredSealed(t *testing.T) {
	n, data := startTrial(t)
	var first struct{ Resource struct{ Password string } }
	if err := json.Unmarshal([]byte(n.accepted("POST", demoPath+"/datastores", ordersBody, "Idempotency-Key", "k")), &first); err != nil {
		t.Fatal(err)
	}
	generated, chosen := first.Resource.Password, "chosen-by-the-tenant"
	if generated == "" {
		t.Fatal("the first response has no password")
	}
	n.get(ordersPath+"/connection", "admin:"+generated+"@orders")
	seen := n.accepted("POST", demoPath+"/datastores", ordersBody, "Idempotency-Key", "k")
	seen += n.accepted("PATCH", ordersPath, `{"description":"keeps the password"}`, "If-Match", "*")
	n.get(ordersPath+"/connection", "admin:"+generated+"@orders")
	seen += n.accepted("PATCH", ordersPath, `{"password":"`+chosen+`"}`, "If-Match", "*")
	n.get(ordersPath+"/connection", "admin:"+chosen+"@orders")
	n.ok("audit list", `datastore.read_connection`)
	n.run(false, "not-applied\n", "datastore update orders --flavor unknown --password-file -", "not completely updated.*no such flavor")
	n.get(ordersPath+"/connection", `"uri":"postgres://admin:not-applied@`, `"former_uri":"postgres://admin:`+chosen+"@")

	for _, path := range []string{"/datastores", "/datastores/orders/history", "/datastores/orders/explain", "/jobs"} {
		seen += n.get(demoPath + path)
	}
	seen += n.ok("event list -o json") + n.ok("ops audit list -o json") + n.ok("ops job list -o json") + n.ok("ops vm list -o json")
	stored := []byte(seen)
	err := errors.Join(n.stop(), filepath.WalkDir(data, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			var content []byte
			content, err = os.ReadFile(path)
			stored = append(stored, content...)
		}
		return err
	}))
	if err != nil || bytes.Contains(stored, []byte(generated)) || bytes.Contains(stored, []byte(chosen)) {
		t.Errorf("a response or a file has a password (error: %v):\n%s", err, seen)
	}
}

func TestHiddenPartsAreChargedToTheirTenant(t *testing.T) {
	n, _ := startTrial(t)
	n.accepted("POST", demoPath+"/datastores", ordersBody, "Idempotency-Key", "k")
	for _, list := range []string{"vm", "volume", "security-group", "security-group-rule"} {
		n.ok(list+" list --jq .items|length", `^0\n$`)
	}
	n.ok("quota get", `vms +2 `, `volumes +2 `)
	n.ok("quota verify")
	n.ok("graph subnet/app", "orders")
	n.ok("dns-record describe " + strings.TrimSpace(n.ok("dns-record list --jq .items[0].id")))

	var member v1.OpsVM
	if err := json.Unmarshal([]byte(n.ok("ops vm list --jq .items[0]")), &member); err != nil {
		t.Fatal(err)
	}
	system := "/v1/projects/" + string(member.Project)
	for _, path := range []string{demoPath + "/vms/" + string(member.ID), system + "/vms", system + "/vms/" + string(member.ID)} {
		n.request(http.StatusNotFound, "GET", path, "")
	}
	refusal, _ := n.request(http.StatusConflict, "DELETE", demoPath+"/subnets/app", "")
	for what, got := range map[string]string{"the refusal": refusal, "the graph": n.ok("graph subnet/app -o json"),
		"the projects": n.ok("ops project list -o json") + n.ok("whoami -o json")} {
		if strings.Contains(got, string(member.Project)) || strings.Contains(got, member.Name) {
			t.Errorf("%s shows the system project or its VM:\n%s", what, got)
		}
	}

	n.ok("datastore delete orders --yes")
	n.ok("quota get", `vms +0 `)
	for _, remove := range []string{"dns-zone delete shop", "subnet delete app", "vpc delete prod", "ops project delete demo"} {
		n.ok(remove + " --yes")
	}
	n.refused("ops project get "+string(member.Project), "no such project")
}

func TestTheAPIHasNestedFieldsTypedVerbsAndPhases(t *testing.T) {
	n, _ := startTrial(t)
	n.request(http.StatusBadRequest, "POST", demoPath+"/datastores", strings.Replace(ordersBody, "cidrs", "cidr", 1), "Idempotency-Key", "a")
	n.accepted("POST", demoPath+"/datastores", ordersBody, "Idempotency-Key", "k")
	n.request(http.StatusBadRequest, "POST", ordersPath+"/failover", `{"member":7}`)
	n.request(http.StatusBadRequest, "POST", ordersPath+"/failover", "")
	n.match("failover", n.accepted("POST", ordersPath+"/failover", `{"member":"m1"}`), []string{`"phase":"failing-over"`})
	n.accepted("PATCH", ordersPath, `{"access":{"cidrs":["10.1.0.0/16"]}}`, "If-Match", "*", "Content-Type", "application/merge-patch+json")
	n.get(ordersPath, `"access":{"cidrs":\["10.1.0.0/16"\]}`)
	n.await(func() string { return n.get(ordersPath) }, `{"name":"m1","role":"primary","health":"healthy"}`)
	n.get("/openapi.json", `"DatastoreMemberStatus"`, `"DatastoreFailover"`, `"DatastoreConnection"`)

	for filter, count := range map[string]string{
		"phase=available": "1", "phase=degraded": "0", "subnet=app": "1", "subnet!=app": "0", "members>1": "1", "members>2": "0",
		"(members>2)OR(name=orders)": "1", "(primary=m1)AND(name=other)": "0", "deletion_protection=false": "1",
	} {
		n.ok("datastore list --jq .items|length --filter "+filter, "^"+count+"\n$")
	}
	n.refused("datastore list --filter subnet=unknown", "no such subnet")
	n.refused("datastore list --filter password=guess", "unknown field")
}

// NW14
func TestTheRulesOfOneGroupCanBeListed(t *testing.T) {
	n, _ := startTrial(t)
	for _, group := range []string{"web", "db"} {
		n.ok("security-group create " + group + " --vpc prod")
		n.ok("security-group-rule create ssh-" + group + " --security-group " + group + " --protocol TCP --ports 22 --cidr 10.0.0.0/8")
	}
	n.ok("security-group-rule list --filter security_group=web --jq .items[].name", `^ssh-web\n$`)
	n.ok("dns-record create www --zone shop --host www --type A --values 192.0.2.1 --values 192.0.2.2")
	n.ok("dns-record list --filter (zone=shop)AND(host=www)AND(values=192.0.2.2) --jq .items[].name", `^www\n$`)
}

func TestBucketsAndVolumesHaveDeletionProtection(t *testing.T) {
	n, _ := startTrial(t)
	for path, fields := range map[string]string{"/buckets": "", "/volumes": `,"size_gib":1`} {
		path = demoPath + path
		n.accepted("POST", path, `{"name":"kept","deletion_protection":true`+fields+`}`, "Idempotency-Key", "k")
		n.get(path+"/kept", `"deletion_protection":true`)
		refusal, _ := n.request(http.StatusConflict, "DELETE", path+"/kept", "")
		n.match(path, refusal, []string{"deletion_protected"})
		n.accepted("PATCH", path+"/kept", `{"deletion_protection":false}`, "If-Match", "*")
		n.accepted("DELETE", path+"/kept", "")
	}
}

func TestTheKindsDescribeFormsAlsoForVMsAndVolumes(t *testing.T) {
	n, _ := startTrial(t)
	var generic, all v1.Page[v1.Kind]
	err := errors.Join(json.Unmarshal([]byte(n.get("/v1/kinds")), &generic), json.Unmarshal([]byte(n.get("/v1/kinds?all=true")), &all))
	if err != nil || slices.ContainsFunc(generic.Items, func(k v1.Kind) bool { return k.Custom }) {
		t.Fatalf("earlier clients take every listed kind for a generic one: %v", err)
	}
	described := map[string]string{}
	for _, k := range all.Items {
		if k.Service == "" {
			t.Errorf("%s has no service", k.Name)
		}
		for _, f := range k.Fields {
			text, _ := json.Marshal(f)
			described[k.Name+"."+f.Name] = string(text)
		}
		for _, v := range k.Verbs {
			text, _ := json.Marshal(v)
			described[k.Name+" "+v.Name] = string(text)
		}
	}
	for name, want := range map[string]string{
		"vm.image":                `"required":true,"immutable":true,"ref":"image"`,
		"vm.disk_gib":             `"label":"Disk \(GiB\)","limits":{"minimum":1,"maximum":65536}`,
		"vm.deletion_protection":  `rejected","label":"Deletion protection","protects":true`,
		"vm stop":                 `"async":true,"operator":true,"body":{"fields":\[{"name":"mode"`,
		"volume.size_gib":         `"maximum":65536`,
		"volume.serial":           `"read_only":true`,
		"volume attach":           `"name":"vm"`,
		"datastore.dns_zone":      `"label":"DNS zone"`,
		"datastore.password":      `"secret":true,"once":true`,
		"datastore.member_status": `"type":"objects".*"fields":\[{"name":"name"`,
		"datastore failover":      `"example":{"member":"m1"}},"in":\["available","degraded","error"\]`,
	} {
		n.match(name, described[name], []string{want})
	}
}

// A role in the whole organization reaches every project, and a viewer every read that is not sensitive.
func TestNoRoleReachesASystemProjectAndOnlyOwnersReadSecrets(t *testing.T) {
	roles := auth.NewRoleSet(datastoreKinds(&guests{}, 0).Descriptors())
	project := hcp.Project{ID: hcp.ProjectID(ident.Random().New(hcp.KindProject)), Org: "org_1"}
	for _, name := range []string{auth.ProjectViewer, auth.ProjectOperator, auth.ProjectOwner} {
		role, _ := roles.Named(name)
		grants := auth.Grants{{Role: role, Org: project.Org}, {Role: role, Project: project.ID.System()}}
		if in := grants.In(project.SystemProject()); len(in) > 0 {
			t.Errorf("%s reaches the system project", name)
		}
		if got := grants.In(project).Allow("datastore.read_connection"); got != (name == auth.ProjectOwner) {
			t.Errorf("%s may read the connection: %t", name, got)
		}
	}
}

func TestAnExplanationNamesTheHiddenPartThatBlocksAJob(t *testing.T) {
	n, _ := startTrial(t)
	n.accepted("POST", demoPath+"/datastores", ordersBody, "Idempotency-Key", "k")
	n.ok("graph datastore/orders -o json", "dnsrecord_")
	sim := simctl.NewClient(n.SimURL)
	defer sim.Close()
	if err := sim.Hang(t.Context(), simapi.OpClone, 1); err != nil {
		t.Fatal(err)
	}
	n.request(http.StatusAccepted, "PATCH", ordersPath, `{"members":3}`, "If-Match", "*")
	n.await(func() string { return n.get(ordersPath + "/explain") }, "vm.create is at step create")
	n.ok("datastore explain orders", `blocked by child "m2"`)
	if got := n.get(ordersPath + "/explain"); strings.Contains(got, n.SimURL) || strings.Contains(got, "host-") {
		t.Errorf("the explanation shows the provider:\n%s", got)
	}
	if _, err := sim.Release(t.Context(), simapi.OpClone); err != nil {
		t.Fatal(err)
	}
}
