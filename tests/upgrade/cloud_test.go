package upgrade

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/dev/cephtest"
	"github.com/lotuscloud/hcp/internal/services/dnszones/powerdns/powerdnstest"
	"github.com/lotuscloud/hcp/tests/harness"
)

// oldProvider is lower than the version of any development build.
const oldProvider = "0.0.1"

// cloud is an installation with the providers that the second release has.
type cloud struct {
	*installation
	old        release
	tofuConfig string
	ovn        *harness.Lab
	dns        *powerdnstest.Server
	gateway    cephtest.Gateway
}

func TestTheSecondReleaseIsUpgraded(t *testing.T) { upgradeCloud(t, secondCommit) }

func TestTheThirdReleaseIsUpgraded(t *testing.T) { upgradeCloud(t, thirdCommit) }

func upgradeCloud(t *testing.T, commit string) {
	harness.NeedTofu(t)
	old := build(t, commit)
	tofuConfig := mirrorBothProviders(t, old)
	onEachStore(t, func(t *testing.T, store string) {
		c := &cloud{old: old, tofuConfig: tofuConfig, dns: powerdnstest.Start(t), gateway: cephtest.Start(t).Gateway(t)}
		c.installation = install(t, old, store)
		c.ovn = harness.OVNLabOn(t, c.host)
		c.setUp(t, old)
		c.addProviders(t)
		checkVM, checkSite := c.createVM(t, old), c.createSite(t)
		checkBackup := c.backUp(t)
		equal(t, "the first play", c.play(t, old), "changed=1")

		c.upgrade(t, old, current(t))

		equal(t, "the old collection's play", c.play(t, old), "changed=0")
		equal(t, "the new collection's play", c.play(t, "../.."), "changed=0")
		c.tenant(t, old, "hcpctl vm delete spare --now --yes")
		checkSite()
		checkVM()
		checkBackup()
		c.expectNothingLeft(t)
	})
}

// mirrorBothProviders returns a configuration of OpenTofu that finds the old provider and the current one.
func mirrorBothProviders(t *testing.T, old release) string {
	dir := t.TempDir()
	config, err := harness.PackageProvider(dir)
	must(t, err)
	const script = `"$1/deploy/package/terraform.sh" "$2" $3 "$(go env GOOS)_$(go env GOARCH)"; tar -xzf "$2"/*_$3_*.tar.gz -C "$2/mirror"`
	run(t, exec.Command("bash", "-ec", script, "package", string(old), dir, oldProvider))
	return config
}

func (c *cloud) addProviders(t *testing.T) {
	options := ""
	for key, value := range c.ovn.Options {
		options += fmt.Sprintf(" --option '%s=%s'", key, value)
	}
	c.operator(t, c.old, strings.Join([]string{
		"hcpctl cluster update lab --option ovn_bridge=br-int",
		"hcpctl zone update lab --cpu-ratio 4",
		"hcpctl provider add ovn --driver ovn --endpoint " + c.ovn.Endpoint + options,
		fmt.Sprintf("hcpctl ip-pool create public --cidr %s --gateway %s --range 203.0.113.10-203.0.113.99",
			harness.PublicCIDR, harness.PublicGateway),
		fmt.Sprintf(`hcpctl provider add pdns --driver powerdns --endpoint %s --option nameservers=%s --credentials-stdin <<<'{"api_key":%q}'`,
			c.dns.URL, powerdnstest.Nameservers, c.dns.APIKey),
		fmt.Sprintf(`hcpctl provider add rgw --driver rgw --endpoint %s --credentials-stdin <<<'{"access_key":%q,"secret_key":%q}'`,
			c.gateway.Endpoint, c.gateway.AccessKey, c.gateway.SecretKey),
		"mkdir backups; hcpctl provider add nas --driver backup-folder --endpoint $PWD/backups",
	}, "\n"))
}

// createSite applies testdata/main.tf with the old provider. After the upgrade, check uses both providers, and destroys the site.
func (c *cloud) createSite(t *testing.T) (check func()) {
	c.requireProvider(t, "= "+oldProvider)
	c.tofu(t, "init", "apply -auto-approve")
	ip := c.tenant(t, c.old, "hcpctl floating-ip get site --jq .ip_address")
	fromOutside := func(ctx context.Context, address string) (net.Conn, error) {
		return c.ovn.Outside.Dial(ctx, "tcp", address)
	}
	before, record := ask(t, fromOutside, ip), c.dns.Query("www.example.org", "A")
	equal(t, "the record has the address", strings.Contains(record, ip), true)

	owner := c.gateway
	keys := strings.Fields(c.tenant(t, c.old, "hcpctl storage-key create owner --jq '.resource | .access_key_id, .secret_access_key'"))
	owner.AccessKey, owner.SecretKey = keys[0], keys[1]
	photo := "/" + c.tenant(t, c.old, "hcpctl bucket get photos --jq .bucket_name") + "/teapot"
	status, _ := owner.Do("PUT", photo, "a teapot")
	equal(t, "the upload", status, http.StatusOK)

	expectSite := func() {
		t.Helper()
		equal(t, "the guest behind the load balancer", ask(t, fromOutside, ip), before)
		equal(t, "the record", c.dns.Query("www.example.org", "A"), record)
		_, content := owner.Do("GET", photo, "")
		equal(t, "the object", content, "a teapot")
	}
	return func() {
		expectSite()
		c.operator(t, current(t), "for name in ovn pdns rgw; do hcpctl provider repair $name; done")
		c.tofu(t, "plan -detailed-exitcode", "apply -auto-approve -var tier=old")
		expectSite()
		c.requireProvider(t, "> "+oldProvider)
		c.tofu(t, "init -upgrade", "plan -detailed-exitcode -var tier=old", "apply -auto-approve -var tier=new")
		expectSite()
		equal(t, "the label", c.tenant(t, c.old, "hcpctl vm get web --jq .labels.tier"), "new")

		status, _ := owner.Do("DELETE", photo, "")
		equal(t, "the removal of the object", status, http.StatusNoContent)
		c.tenant(t, c.old, "hcpctl storage-key delete owner --yes")
		c.tofu(t, "destroy -auto-approve")
		equal(t, "what OVN still has", c.ovn.Exec(t, "outside", "ovn-nbctl", "lr-list")+c.ovn.Exec(t, "outside", "ovn-nbctl", "lb-list"), "")
	}
}

// backUp backs up the VM db. After the upgrade and the deletion of that VM, check restores it.
func (c *cloud) backUp(t *testing.T) (check func()) {
	before := c.askVM(t, c.old, "db")
	c.tenant(t, c.old, "hcpctl backup create nightly --volume data")
	return func() {
		c.tenant(t, c.old, `
			hcpctl backup verify nightly
			hcpctl vm create reader --image guest --flavor small --network lan --user-data guest.sh
			hcpctl volume create copy --from-backup nightly --near-vm reader
			hcpctl volume attach reader copy`)
		equal(t, "the restored data", c.askVM(t, c.old, "reader").checksum, before.checksum)
		c.tenant(t, c.old, "hcpctl vm delete reader --now --yes; hcpctl volume delete copy --yes; hcpctl backup delete nightly --yes")
	}
}

func (c *cloud) requireProvider(t *testing.T, version string) {
	const block = `terraform {
		required_providers {
			lotuscloud = { source = "hcp.internal/lotuscloud/lotuscloud", version = %q }
		}
	}`
	must(t, os.WriteFile(filepath.Join(c.home, "providers.tf"), fmt.Appendf(nil, block, version), 0o600))
}

// credentials are those of the service account, for OpenTofu and Ansible.
func (c *cloud) credentials(t *testing.T) []string {
	key, err := os.ReadFile(filepath.Join(c.home, "access.key"))
	must(t, err)
	return []string{"HCP_SERVER=http://" + c.address, "HCP_PROJECT=web", "HCP_ACCESS_KEY=" + strings.TrimSpace(string(key))}
}

func (c *cloud) tofu(t *testing.T, commands ...string) {
	t.Helper()
	for _, command := range commands {
		run(t, harness.Tofu(c.home, append(c.credentials(t), "TF_CLI_CONFIG_FILE="+c.tofuConfig), strings.Fields(command)...))
	}
}

// play runs testdata/play.yml with the collection in a source tree, and returns how many tasks have changed something.
func (c *cloud) play(t *testing.T, tree release) string {
	t.Helper()
	collections, err := filepath.Abs(filepath.Join(string(tree), "deploy/ansible"))
	must(t, err)
	cmd := c.shell(tree, "ansible-playbook play.yml </dev/null | tee /dev/stderr | grep -o 'changed=[0-9]*'")
	cmd.Env = append(cmd.Env, c.credentials(t)...)
	cmd.Env = append(cmd.Env, "ANSIBLE_COLLECTIONS_PATH="+collections, "PYTHONDONTWRITEBYTECODE=1", "LC_ALL=C.UTF-8")
	return run(t, cmd)
}
