package main

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/dev/testenv"
)

func TestTheCommandsOfTheHTTPLoadBalancerGuideWork(t *testing.T) {
	n := newVPCTenant(t)
	text, err := os.ReadFile("../../docs/users/http-load-balancers.md")
	n.must(err)
	for _, command := range regexp.MustCompile(`(?m)^hcpctl (.*)$`).FindAllStringSubmatch(string(text), -1) {
		n.omits(n.ok(command[1]), "Warning")
	}
	n.ok("http-load-balancer get web -o json", `"public_ip_address": "203\.0\.113\.`, `"role": "active"`, `"role": "standby"`)
	n.ok("http-target list", `blue .*drained`, `green .*healthy`)
	n.omits(n.ok("certificate get shop -o json", `"shop\.example\.com"`, "not_after"), "PRIVATE KEY")
	n.omits(n.ok("http-load-balancer get web -o json"), "no_certificate")
	n.ok("certificate delete shop --yes")
	n.ok("http-load-balancer switchover web")
	n.ok("http-load-balancer get web -o json", "no_certificate")
	n.run(true, n.ok("export"), "apply -f -", "No changes")

	n.ok("http-route create loop --load-balancer web --path /app --redirect-to /app/", "clients loop")
	n.ok("http-load-balancer update web --allowed-cidrs 192.0.2.0/24")
	const route, certificate = "http-route create bad --load-balancer web ", "certificate create bad --load-balancer web "
	for command, reason := range map[string]string{
		route + "--hosts SHOP.example.com.":              "already has this path",
		route + "--path /v1/":                            "already has this path",
		route + "--hosts shop.example.com:8080":          "invalid_host",
		route + "--path /api/*":                          "wildcards",
		route + "--path api":                             "slash",
		route + "--redirect-to //elsewhere.example":      "redirect_to",
		route + "--set-request-headers Content-Length=0": "set_request_headers",
		certificate: "one_of",
		certificate + "--domains *.a.example --domains b.a.example --dns-zone any":   "already covers",
		certificate + "--domains *.example.com":                                      "dns_zone",
		certificate + "--certificate-file edge_test.go":                              "invalid_certificate",
		"http-target create bad --route shop --backend 127.0.0.1":                    "backend",
		"http-target create bad --route old --backend 10.0.1.50":                     "needs_no_targets",
		"waf-policy create bad --load-balancer web":                                  "already_exists",
		"waf-policy update web --trusted-cidrs 10.0.0.1/8":                           "invalid_cidr",
		"cache-policy purge shop --path /static/*":                                   "wildcards",
		`cache-policy update shop --rules [{"path_suffix":"*.css","ttl_seconds":1}]`: "wildcards",
		`waf-policy update web --exclusions [{"path":"/*","all_rules":true}]`:        "wildcards",
		"cache-policy purge shop --path static":                                      "slash",
		"http-load-balancer update web --flavor tiny":                                "flavor_too_small",
		"http-route update shop --unset hosts":                                       "empty_value",
		"http-load-balancer update web --unset allowed_cidrs":                        "empty_value",
		"http-load-balancer delete web --yes":                                        "in_use",
	} {
		n.refused(strings.TrimSpace(command), reason)
	}
}

func TestACertificateIsUploadedFromAPKCS12File(t *testing.T) {
	testenv.NeedTools(t, "openssl")
	n, dir := newVPCTenant(t), t.TempDir()
	pack := exec.Command("sh", "-ec", `echo sesame >password
		openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj /CN=shop -keyout key -out crt \
			-addext subjectAltName=DNS:shop.example.com
		openssl pkcs12 -export -in crt -inkey key -passout file:password -out shop.p12`)
	pack.Dir = dir
	n.must(pack.Run())
	n.do("create", "vpc prod cidr=10.0.0.0/16", "subnet web vpc=prod cidr=10.0.1.0/24 zone=local")
	n.ok("http-load-balancer create web --subnet web")
	create := "certificate create shop --load-balancer web --certificate-file " + dir + "/shop.p12"
	n.refused(create, "password")
	n.ok(create + " --password-file " + dir + "/password")
	n.ok("certificate get shop -o json", `"shop\.example\.com"`)
}

func TestATargetDropsTheAddressOfADeletedVM(t *testing.T) {
	n := newVPCTenant(t)
	n.do("create", "vpc prod cidr=10.0.0.0/16", "subnet web vpc=prod cidr=10.0.1.0/24 zone=local")
	n.ok("vm create app --image debian-12 --flavor tiny --network web")
	n.ok("http-load-balancer create web --subnet web")
	n.ok("http-route create shop --load-balancer web")
	n.ok("http-target create app --route shop --backend app")
	n.ok("http-target get app -o json", `"ip_address": "10\.0\.1\.`, `"health": "healthy"`)

	n.ok("vm delete app --yes")
	n.ok("http-target refresh app")
	n.omits(n.ok("http-target get app -o json", `"health": "unhealthy"`, "no_address"), "ip_address")
	for _, resource := range []string{"http-target delete app", "http-route delete shop", "http-load-balancer delete web"} {
		n.ok(resource + " --yes")
	}
	if left := n.members(); len(left) > 0 {
		t.Errorf("the delete has left %+v", left)
	}
}

func TestALoadBalancerNamesAPublicAddressThatARestoreWithholds(t *testing.T) {
	t.Parallel()
	n := startRestorable(t)
	n.ok("vpc create prod --cidr 10.0.0.0/16")
	n.ok("subnet create web --vpc prod --cidr 10.0.1.0/24 --zone local")
	n.ok("http-load-balancer create web --subnet web --public")
	n.takeBackup()
	n.ok("http-load-balancer update web --public=false")
	n.restore()
	n.resume()
	n.await(func() string { return n.ok("http-load-balancer get web -o json") }, "permissions_withheld")
}

func TestPartsDoNotGetAroundARole(t *testing.T) {
	n := newVPCTenant(t)
	n.do("create", "vpc prod cidr=10.0.0.0/16", "subnet web vpc=prod cidr=10.0.1.0/24 zone=local")
	n.ok("bucket create secret --quota-gib 1")
	n.ok("dns-zone create shop --domain example.com")
	n.ok("http-load-balancer create web --subnet web")
	n.ok("http-route create files --load-balancer web --bucket secret --path /public", "can read every object")
	n.ok("vpn-gateway create office --subnet web --client-cidr 10.200.0.0/24")
	n.ok("vpn-peer create alice --gateway office --allowed-destinations 10.0.1.5/32 --expires-at 2130-01-01T00:00:00Z")
	other := n.as(n.OtherToken, n.Project)

	for _, resource := range []string{"http-route/files", "vpn-peer/alice"} {
		n.ok("ops role-binding create other@local project-owner --in-project demo --resource " + resource)
	}
	other.ok("http-route update files --timeout-seconds 5")
	other.ok("vpn-peer update alice --allowed-destinations 10.0.1.5/32 --expires-at 2129-01-01T00:00:00Z")
	other.refused("http-route update files --path /", "storage_key.create")
	other.refused("vpn-peer update alice --routes 192.168.1.0/24", "route.create")
	other.refused("vpn-peer update alice --allowed-destinations 10.0.0.0/16", "vpn_peer.create")
	other.refused("vpn-peer update alice --unset expires_at", "vpn_peer.create")
	other.refused("vpn-peer reinstate alice", "vpn_peer.create")
	n.ok("vpn-peer reinstate alice")

	n.ok("ops role set publisher http_route.create certificate.create")
	n.ok("ops role-binding create other@local publisher --in-project demo")
	other.refused("http-route create leak --load-balancer web --bucket secret", "storage_key.create")
	other.refused("certificate create mail --load-balancer web --domains mail.example.com --dns-zone shop", "dns_record.create")
}
