package main

import (
	"fmt"
	"strings"
	"testing"
)

// AU11: Terraform dropped a secret that is shown once.
func TestTerraformManagesTheTrialDatastore(t *testing.T) {
	t.Parallel()
	n, _ := startTrial(t)
	d := newTofuDir(t, n.kinds)
	const apply = "apply -auto-approve"
	configure := func(isProtected bool, fields ...string) {
		d.write("main.tf", fmt.Sprintf(`
resource "lotuscloud_datastore" "orders" {
  name                = "orders"
  vpc                 = "prod"
  subnet              = "app"
  dns_zone            = "shop"
  flavor              = "small"
  storage_gib         = 1
  deletion_protection = %[1]t
  %[2]s
}
resource "lotuscloud_independent_volume" "data" {
  name                = "data"
  size_gib            = 1
  deletion_protection = %[1]t
}
resource "lotuscloud_storage_key" "app" {
  name   = "app"
  labels = { protected = "%[1]t" }
}
output "password" {
  value     = lotuscloud_datastore.orders.password
  sensitive = true
}
output "has_secret" { value = nonsensitive(lotuscloud_storage_key.app.secret_access_key != null) }
`, isProtected, strings.Join(fields, "\n")))
	}
	converge := func(patterns ...string) {
		t.Helper()
		d.run(n, true, apply, patterns...)
		d.run(n, true, "plan", "No changes")
	}

	configure(true, `access = { cidrs = ["10.0.0.0/8"] }`)
	converge("3 added", `password += \(sensitive value\)`, `secret_access_key += \(sensitive value\)`, "has_secret = true")
	d.run(n, false, "plan -destroy", "the datastore has deletion protection", "the volume has deletion protection")

	configure(false, "access = {}")
	converge("3 changed", "has_secret = true")
	n.ok("datastore get orders --jq .access", "^null\n$")
	generated := strings.TrimSuffix(strings.TrimPrefix(n.ok("datastore connection orders --jq .uri"), "postgres://admin:"), "@orders\n")
	d.run(n, true, "output -raw password", "^"+generated+"$")

	configure(false, `password = "chosen"`, `access = { cidrs = ["10.1.0.0/16"] }`)
	converge("1 changed", `~ password = \(sensitive value\)`)
	n.ok("datastore connection orders", "admin:chosen@")
	n.ok(`datastore update orders --access {"cidrs":["10.2.0.0/16"]}`)
	converge(`- "10.2.0.0/16", \+ "10.1.0.0/16"`)
	d.run(n, true, "state show lotuscloud_datastore.orders", `member_status = \[`, `role = "primary"`)

	d.run(n, true, "state rm lotuscloud_storage_key.app")
	d.run(n, true, "import lotuscloud_storage_key.app app")
	converge("has_secret = false")

	part := d.write("part.tf", fmt.Sprintf("import {\n  to = lotuscloud_dns_record.part\n  id = %q\n}\n",
		strings.TrimSpace(n.ok("dns-record list --jq .items[0].id"))))
	d.run(n, false, "plan -generate-config-out="+part+".generated", "it is a part of datastore_")
	d.write("part.tf", "")
	d.run(n, true, "destroy -auto-approve", "3 destroyed")
}
