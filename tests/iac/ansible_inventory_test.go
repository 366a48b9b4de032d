package iac_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/tests/harness"
)

const inventoryPlaybook = `
- hosts: hcp_label_tier_web:&hcp_project_demo:&hcp_state_running
  gather_facts: false
  tasks:
    - debug:
        msg: "{{ inventory_hostname }} {{ ansible_host }} {{ hcp_description }} {{ hcp_labels['a.b/c'] }} {{ copied }}"
- hosts: localhost
  gather_facts: false
  module_defaults:
    group/lotuscloud.hcp.all: {project: other, access_key: "{{ lookup('env', 'KEY') }}"}
  tasks:
    - lotuscloud.hcp.vm_info: {labels: {tier: web}, filter: state = stopped}
`

func TestAnsibleInventory(t *testing.T) {
	t.Parallel()
	w, c := startAnsible(t)
	const template = "{{ 6 * 7 }}"
	web := w.P.Made(t, "web", harness.With("description", template),
		harness.With("labels", map[string]string{"tier": "web", "a.b/c": template}))
	other := w.Q.Made(t, "web", harness.With("power", "stopped"), harness.With("labels", map[string]string{"tier": "web"}))
	odd := w.P.Made(t, "odd", harness.With("name", template), harness.With("labels", map[string]string{"tier": "db,x"}))
	local := w.P.Made(t, "localhost")
	group, composed := w.P.Made(t, "hcp"), w.P.Made(t, "db")
	harness.Eventually(t, time.Minute, "web has an IP address", func() string {
		if web = w.P.VM(t, "web"); len(web.Addresses) == 0 {
			return "it has none"
		}
		return ""
	})

	proxy := proxyTo(t, w)
	gateway := httptest.NewServer(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		r.URL.RawQuery = strings.Replace(r.URL.RawQuery, "page_size=1000", "page_size=1", 1)
		proxy.ServeHTTP(rw, r)
	}))
	defer gateway.Close()
	c.env = append(c.env, "KEY="+accessKeyFor(t, w, "demo", "other"))
	c.write("both.hcp.yml", `
plugin: lotuscloud.hcp.vms
server: `+gateway.URL+`
access_key: "{{ lookup('env', 'KEY') }}"
projects: [demo, other]
filter: labels:tier
cache: true
cache_plugin: jsonfile
cache_connection: cache
compose: {copied: hcp_description}
keyed_groups: [{key: hcp_flavor.name, prefix: flavor}]
strict: true
`)
	c.write("one.hcp.yml", `{plugin: lotuscloud.hcp.vms, filter: NOT labels:tier, groups: {db: hcp_name == 'db'}}`)
	c.write("named.hcp.yml", `{plugin: lotuscloud.hcp.vms, labels: "{{ wanted }}", hostname: "'db-' ~ hcp_zone ~ '.x'"}`)
	c.write("taken.hcp.yml", `{plugin: lotuscloud.hcp.vms, filter: name = web, hostname: hcp_name ~ '.other'}`)
	c.write("braces.hcp.yml", `{plugin: lotuscloud.hcp.vms, hostname: "{{ hcp_name }}"}`)
	c.write("typo.hcp.yml", "{plugin: lotuscloud.hcp.vms, label: {tier: web}}")
	c.write("empty.hcp.yml", `{plugin: lotuscloud.hcp.vms, filter: "{{ lookup('env', 'UNSET') }}"}`)
	stdout, stderr := c.run("ansible-inventory", "--list", "-e", `{"wanted": {"tier": "db,x"}}`,
		"-i", "both.hcp.yml", "-i", "one.hcp.yml", "-i", "named.hcp.yml", "-i", "typo.hcp.yml", "-i", "empty.hcp.yml",
		"-i", "taken.hcp.yml", "-i", "braces.hcp.yml")
	var groups map[string]struct{ Hosts []string }
	if err := json.Unmarshal(stdout, &groups); err != nil {
		t.Fatalf("%v: %s", err, stdout)
	}
	all := []string{"db-local.x", string(web.ID), string(odd.ID), string(local.ID), string(group.ID), string(composed.ID),
		"web.demo", "web.other"}
	for group, want := range map[string][]string{
		"hcp":                         all,
		"hcp_zone_local":              all,
		"db":                          {string(composed.ID)},
		"hcp_state_stopped":           {"web.other"},
		"hcp_project_other":           {"web.other"},
		"hcp_label_tier_web":          {string(web.ID), "web.demo", "web.other"},
		"hcp_label_a_b_c____6___7___": {string(web.ID), "web.demo"},
		"flavor_" + web.Flavor.Name:   {string(odd.ID), "web.demo", "web.other"},
	} {
		if got := slices.Sorted(slices.Values(groups[group].Hosts)); !slices.Equal(got, want) {
			t.Errorf("group %s has %v, want %v\n%s", group, got, want, stderr)
		}
	}
	for _, text := range []string{"there is no option label", "filter is empty", "hostname is a template"} {
		if !strings.Contains(stderr, text) {
			t.Errorf("the warnings lack %q: %s", text, stderr)
		}
	}

	gateway.Close() // From here on, the hosts can only come from the cache.
	c.write("play.yml", inventoryPlaybook)
	results := c.playbook("-i", "both.hcp.yml", "play.yml")
	want := strings.Join([]string{"web.demo", web.Addresses[0].IP, template, template, template}, " ")
	if len(results) != 2 || results[0].Msg != want || !strings.Contains(results[1].line, string(other.ID)) {
		t.Errorf("got %v, want %q and then the VM %s", results, want, other.ID)
	}
}
