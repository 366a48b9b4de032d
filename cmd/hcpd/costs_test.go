package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/services"
)

func TestPriceListsAndBudgetsExplainBadInput(t *testing.T) {
	t.Parallel()
	n := startWithKinds(t, services.All(), filepath.Join(t.TempDir(), "data"))
	const create = "ops price-list create retail --currency EUR --valid-from 2999-01-01 --prices "
	const price = `[{"meter":"bucket_stored_bytes","price":"0.02","per":"gib-month"}]`
	for rest, want := range map[string]string{
		`[{"meter":"cpu","price":"1","per":"hour"}]`:          "unknown meter",
		`[{"meter":"vcpus","price":"-1","per":"hour"}]`:       "such as 0.015",
		`[{"meter":"memory_mib","price":"1","per":"hour"}]`:   "gib-hour or gib-month",
		strings.Replace(price, "}", `,"power":"stopped"}`, 1): "cannot depend",
		strings.Replace(price+price, "][", ",", 1):            "two prices",
		price + " --time-zone Local":                          "unknown time zone",
		price + " --valid-until 2999-01-01":                   "must be after",
	} {
		n.refused(create+rest, want)
	}
	n.ok(create + price)
	n.refused("ops price-list create next --currency EUR --valid-from 2999-02-01 --prices "+price, `overlaps .*"retail" from 2999-02-01`)
	n.ok("price-list list", "retail .*EUR")
	n.refused("budget create b --amount 0", "above 0")
	n.refused("budget create b --amount 5 --thresholds 0.8", "whole percentage")
	n.ok("budget create b --amount 5 --thresholds 80 --thresholds 100 --forecast-thresholds 100")
	n.ok("cost --month 2028-02 -o json", `"EUR"`, "2028-02-29")
	n.refused("cost --from=", "is empty")
	n.ok("ops price-list delete retail --yes")
}

// PF2: a price for a flavor that does not exist was accepted. A manifest can still create both together.
func TestAPriceListNeedsItsFlavors(t *testing.T) {
	t.Parallel()
	n := startWithKinds(t, services.All(), filepath.Join(t.TempDir(), "data"))
	const create = "ops price-list create retail --currency EUR --valid-from 2999-01-01 --prices "
	n.refused(create+`[{"meter":"vms","price":"1","per":"hour","flavor":"Tiny"}]`, `no flavor "Tiny"`)
	n.refused(create+`[{"meter":"vms","price":"1","per":"hour","flavor":""}]`, "is empty")

	file := filepath.Join(t.TempDir(), "prices.yaml")
	const manifest = `apiVersion: hcp/v1
kind: PriceList
metadata: {name: retail}
spec:
  currency: EUR
  valid_from: "2999-01-01"
  prices: [{meter: vms, price: "1", per: hour, flavor: roomy}]
---
apiVersion: hcp/v1
kind: Flavor
metadata: {name: roomy}
spec: {vcpus: 2, memory_mib: 1024, disk_gib: 10}
`
	if err := os.WriteFile(file, []byte(manifest), 0o600); err != nil {
		t.Fatal(err)
	}
	n.ok("ops apply --dry-run -f " + file)
	n.ok("ops apply -f " + file)
	n.ok("price-list get retail -o json", `"roomy"`)
}
