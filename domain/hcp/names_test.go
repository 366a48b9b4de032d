package hcp_test

import (
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// S10: names that differed only in dropped letters or digits got the same host name.
func TestHostnamesKeepNamesApart(t *testing.T) {
	long := strings.Repeat("x", 62)
	for os, limit := range map[hcp.OSKind]int{hcp.OSLinux: hcp.MaxHostnameLength, hcp.OSWindows: hcp.MaxWindowsHostname} {
		owners := map[string]string{}
		for _, name := range []string{
			long, long + "-1", long + "-2", long + "x1", long + "x2", strings.Repeat("x", 55) + "-" + long,
			"1", "ä1", "ö1", "web", "web-東京", "web-大阪", "web-١", "web-٢", "web²", "q", "q\u0307", "is", "İs",
		} {
			h := hcp.Hostname(name, os)
			if other, taken := owners[h]; taken {
				t.Errorf("%s: %q and %q both get %q", os, other, name, h)
			}
			if len(h) > limit || strings.Contains(h, "--") {
				t.Errorf("%s: %q gets the malformed host name %q", os, name, h)
			}
			owners[h] = name
		}
		for _, name := range []string{"web_1.prod", "Web 1 – Prod", "«web»1·prod"} {
			if h := hcp.Hostname(name, os); h != "web-1-prod" {
				t.Errorf("%s: %q gets %q, want web-1-prod", os, name, h)
			}
		}
	}
}

// S10: the name on the hypervisor ends in the VM's ID, so it needs no hash.
func TestProviderNameHasNoHostnameSuffix(t *testing.T) {
	id := hcp.VMID("vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071")
	for name, want := range map[string]string{"ä1": "1", "データ": "vm-cz3tqq", strings.Repeat("x", 80): strings.Repeat("x", 40)} {
		if got := hcp.ProviderName(name, id); got != want+"-"+id.Short() {
			t.Errorf("ProviderName(%q) = %q, want the prefix %q", name, got, want)
		}
	}
}
