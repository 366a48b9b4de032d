package cli

import (
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

func shapedWorld(t *testing.T) *stub {
	s := newStub(t)
	s.addVM("web-1", func(v *hcp.VMView) {
		v.State, v.Flavor.VCPUs, v.Labels = hcp.StateRunning, 4, map[string]string{"tier": "web"}
		v.Addresses = []hcp.Address{{IP: "192.0.2.17"}, {IP: "192.0.2.18"}}
	})
	s.addVM("db, old", func(v *hcp.VMView) { v.Flavor.VCPUs = 16 })
	s.addVM("web-2", func(v *hcp.VMView) { v.Flavor.VCPUs = 2 })
	return s
}

// Every list and get has every form: one layer makes them.
func TestFormsOfAList(t *testing.T) {
	s := shapedWorld(t)
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{"-o", "csv", "--columns", "name,state,address"}, "name,state,address\nweb-1,running,\"192.0.2.17,192.0.2.18\"\n\"db, old\",stopped,\nweb-2,stopped,\n"},
		{[]string{"--columns", "state,name", "--no-headers"}, "running  web-1\nstopped  db, old\nstopped  web-2\n"},
		{[]string{"--columns", "last-job,ID", "--no-headers"}, "-  vm_0193a5b2c4d87e0f9a1b2c3d4e5f6000\n-  vm_0193a5b2c4d87e0f9a1b2c3d4e5f6001\n-  vm_0193a5b2c4d87e0f9a1b2c3d4e5f6002\n"},
		{[]string{"-o", "name", "--sort", "labels.tier"}, "web-1\ndb, old\nweb-2\n"},
		{[]string{"-o", "name", "--sort", "flavor.vcpus"}, "web-2\nweb-1\ndb, old\n"},
		{[]string{"-o", "name", "--sort", "-flavor.vcpus"}, "db, old\nweb-1\nweb-2\n"},
		{[]string{"-o", "name", "--sort", "address"}, "db, old\nweb-2\nweb-1\n"},
		{[]string{"-o", "jsonpath={.items[*].name}"}, "web-1 db, old web-2\n"},
		{[]string{"-o", `jsonpath={range .items[*]}{.name}{"\t"}{.flavor.vcpus}{"\n"}{end}`}, "web-1\t4\ndb, old\t16\nweb-2\t2\n"},
		{[]string{"-o", `jsonpath={.items[?(@.state=='running')].addresses[0].ip}`}, "192.0.2.17\n"},
		{[]string{"-o", "jsonpath=first is {$.items[0]['name']}, last {.items[-1].name}"}, "first is web-1, last web-2\n"},
		{[]string{"-o", "jsonpath={..ip}"}, "192.0.2.17 192.0.2.18\n"},
		{[]string{"-o", "jsonpath={.items[5].name}"}, ""},
		{[]string{"-o", "go-template={{range .items}}{{.name}}={{.flavor.vcpus}};{{end}}"}, "web-1=4;db, old=16;web-2=2;\n"},
		{[]string{"-o", "custom-columns=NAME:.name,IP:.addresses[*].ip,TIER:labels.tier"}, "NAME     IP                     TIER\nweb-1    192.0.2.17,192.0.2.18  web\ndb, old  -                      -\nweb-2    -                      -\n"},
		{[]string{"--jq", ".items[].name"}, "web-1\ndb, old\nweb-2\n"},
		{[]string{"--jq", ".items[0].flavor.vcpus, .items[0].labels"}, "4\n{\"tier\":\"web\"}\n"},
		{[]string{"--jq", ".items[0].name", "-o", "json"}, "\"web-1\"\n"},
		{[]string{"--jq", "{name}", "-o", "jsonl"}, "{\"name\":\"web-1\"}\n{\"name\":\"db, old\"}\n{\"name\":\"web-2\"}\n"},
		{[]string{"--jq", ".items[:2][].name", "-o", "yaml"}, "web-1\n---\ndb, old\n"},
	} {
		t.Run(strings.Join(c.args, " "), func(t *testing.T) {
			got := newRun(t).against(s.url).hcpctl(append([]string{"vm", "list"}, c.args...)...)
			if got.code != 0 || got.out != c.want || got.err != "" {
				t.Errorf("exit %d\n%q, want\n%q\n%s", got.code, got.out, c.want, got.err)
			}
		})
	}
}

func TestFormsOfOneThing(t *testing.T) {
	s := shapedWorld(t)
	r := newRun(t).against(s.url)
	r.hcpctl("vm", "get", "web-1", "-o", "jsonpath={.state}").expect(t, 0, "running\n", "")
	r.hcpctl("vm", "describe", "web-1", "--jq", ".labels.tier").expect(t, 0, "web\n", "")
	r.hcpctl("vm", "get", "web-1", "-o", "csv", "--columns", "name", "--no-headers").expect(t, 0, "web-1\n", "")
	r.hcpctl("query", "/v1/version", "--jq", ".version").expect(t, 0, "1.2.3\n", "")
	r.hcpctl("query", "/v1/version", "-o", "jsonpath={.api}").expect(t, 0, "v1\n", "")
}

// An expression that is wrong must be noticed before a machine is made.
func TestAWrongExpressionSendsNothing(t *testing.T) {
	for _, args := range [][]string{
		{"--jq", ".items["}, {"-o", "jsonpath"}, {"-o", "jsonpath={.items[*"}, {"-o", "jsonpath={range .items[*]}{.name}"}, {"-o", "jsonpath={end}"},
		{"-o", "go-template={{.name"}, {"-o", "custom-columns=NAME"}, {"-o", "name", "--jq", "."}, {"-o", "tabel"}, {"-o", "jsonpath={.a b}"},
	} {
		s := newStub(t)
		got := newRun(t).against(s.url).hcpctl(append([]string{"vm", "create", "x", "--image", "debian-13", "--flavor", "small"}, args...)...)
		if got.code != hcp.ExitUsage || got.out != "" || len(s.log) != 0 {
			t.Errorf("%q: exit %d, stdout %q, sent %q\n%s", args, got.code, got.out, s.log, got.err)
		}
	}
	s := shapedWorld(t)
	r := newRun(t).against(s.url)
	r.hcpctl("vm", "list", "--columns", "nmae").expect(t, hcp.ExitUsage, "", "valid columns are name, state")
	r.hcpctl("vm", "list", "--sort", "nmae").expect(t, hcp.ExitUsage, "", "use a field from -o json")
	r.hcpctl("vm", "list", "--columns", "name", "-o", "json").expect(t, hcp.ExitUsage, "", "works only with -o table")
}
