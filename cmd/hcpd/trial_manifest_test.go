package main

import (
	"strings"
	"testing"
)

const ordersManifest = `apiVersion: hcp/v1
kind: Datastore
metadata: {name: orders, labels: {app: shop}}
spec:
  vpc: prod
  subnet: app
  dns_zone: shop
  flavor: small
  storage_gib: 1
  password: from-the-manifest
  access: {cidrs: [10.0.0.0/8]}
`

// AU11: a manifest sets a secret, and never prints it.
func TestAManifestHasNestedFieldsAndSecrets(t *testing.T) {
	n, _ := startTrial(t)
	const secret = "from-the-manifest"
	n.run(false, strings.Replace(ordersManifest, "cidrs", "cidr", 1), "apply -f -", "did you mean cidrs")
	n.omits(n.run(true, ordersManifest, "apply -f - --dry-run -o json", "sensitive value"), secret)
	n.omits(n.run(true, ordersManifest, "apply -f -"), secret)
	n.ok("datastore connection orders", secret)
	n.omits(n.run(true, ordersManifest, "diff -f - --detailed-exitcode", "^No changes"), secret)
	rotated := strings.Replace(ordersManifest, secret, secret+"-2", 1)
	n.omits(n.run(true, rotated, "apply -f -", "password: .*add --update-secrets"), secret) // It could bring back a revoked one.
	n.ok("datastore connection orders", secret+"@")
	n.omits(n.run(true, rotated, "apply -f - --update-secrets", `password: \(sensitive value\)`), secret)
	n.ok("datastore connection orders", secret+"-2")

	changed := strings.Replace(rotated, "10.0.0.0/8", "10.1.0.0/16", 1)
	n.omits(n.run(true, changed, "apply -f -", `{"cidrs":\["10.0.0.0/8"\]}.*{"cidrs":\["10.1.0.0/16"\]}`), secret)
	n.run(true, changed, "diff -f - --detailed-exitcode")

	exported := withoutWarnings(n.ok("export", "10.1.0.0/16", "exported without password"))
	n.omits(exported, secret)
	if strings.Contains(exported, "DNSRecord") {
		t.Errorf("the export has a part:\n%s", exported)
	}
	n.run(true, exported, "diff -f - --detailed-exitcode")
}

// YAML reads an unquoted password that starts with one of these characters as something else.
func TestTheErrorsOfAManifestOmitItsSecret(t *testing.T) {
	n, _ := startTrial(t)
	for _, value := range []string{"*hidden", "!hidden", "!!hidden", "!hidden!x", "&hidden", "[hidden]", "{hidden}", "@hidden", "|hidden"} {
		n.omits(n.run(false, strings.Replace(ordersManifest, "from-the-manifest", value, 1), "apply -f -", "-:10: "), "hidden")
	}
}

// withoutWarnings removes what an export wrote to standard error.
func withoutWarnings(output string) (documents string) {
	for line := range strings.Lines(output) {
		if !strings.HasPrefix(strings.ToLower(line), "warning") {
			documents += line
		}
	}
	return documents
}

// AU12: an export left out the addresses that HCP had chosen.
func TestAnExportPinsAddressesAndKeepsProtection(t *testing.T) {
	n, _ := startTrial(t)
	n.ok("load-balancer create web --subnet app --listeners tcp/80 --selector app=web")
	n.ok("floating-ip create web --load-balancer web")
	n.ok("volume create data --size-gib 1 --protect")
	n.ok("bucket create photos --deletion-protection")
	exported := n.ok("export --pin-addresses")
	for _, kind := range []string{"load-balancer", "floating-ip"} {
		n.match("export", exported, []string{`address: "?` + strings.TrimSpace(n.ok(kind+" get web --jq .ip_address"))})
	}
	n.run(true, exported, "diff -f - --detailed-exitcode")
	n.run(false, exported, "delete -f - --yes", "data has deletion protection", "photos has deletion protection")

	n.run(true, strings.ReplaceAll(exported, "deletion_protection: true", "deletion_protection: false"), "apply -f -")
	n.run(true, exported, "delete -f - --yes")
	n.run(true, exported, "apply -f -")
	n.run(true, exported, "diff -f - --detailed-exitcode")
	n.refused("volume delete data --yes", "deletion protection")
}
