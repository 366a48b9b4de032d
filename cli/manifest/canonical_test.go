package manifest

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// S1: names in decomposed Unicode, as macOS writes them, did not match the names that the server stores.
func TestDecomposedNamesMatchStoredNames(t *testing.T) {
	const stored, typed = "caf\u00e9", "cafe\u0301"
	w := shop(true, func(v *hcp.VMView) {
		v.Image.Name, v.Flavor.Name, v.Zone, v.PlacementGroup, v.Volumes[0].Name = stored, stored, stored, stored, stored
		v.Networks, v.FixedAddresses = []string{stored, "dhcp"}, map[string]string{stored: "2001:db8::10"}
	})
	spec := `image: X, flavor: X, zone: X, placement_group: X, volumes: [{name: X, size_gib: 10}], networks: [X, dhcp],
		addresses: {X: "2001:0DB8:0::10", dhcp: ""}`
	if got := planned(t, w, "VM name: db}, spec: {"+strings.NewReplacer("X", typed, "\n\t\t", " ").Replace(spec)); got != "unchanged db\n" {
		t.Errorf("the plan is %q, want no change", got)
	}

	_, problems := Parse("f", []byte("{apiVersion: hcp/v1, kind: VM, metadata: {name: a}, spec: {image: i, flavor: f, addresses: {"+
		stored+": 10.0.0.1, "+typed+": 10.0.0.2}}}"))
	if len(problems) != 1 || !strings.Contains(problems[0].Text, "two Unicode spellings") {
		t.Errorf("one key in two spellings gives %v", problems)
	}
}

// S2: in a file with CR line ends, the documents after an empty one were dropped, so prune deleted their VMs.
// With CRLF, a quoted value that continues on the next line kept the line break.
func TestNoLineEndHidesADocument(t *testing.T) {
	const vm = "apiVersion: hcp/v1\nkind: VM\nmetadata: {name: a}\nspec: {image: i, flavor: f, description: \"a\n  b\"}\n"
	for _, end := range []string{"\n", "\r\n", "\r"} {
		docs, problems := Parse("f", []byte(strings.ReplaceAll(vm+"---\n---\n"+vm, "\n", end)))
		if len(docs) != 2 || len(problems) > 0 || docs[1].Line != 8 {
			t.Fatalf("line end %q gives %v and %v, want a second document at line 8", end, docs, problems)
		}
		if vm, ok := docs[0].Spec.(*VM); !ok || *vm.Description != "a b" {
			t.Errorf("line end %q does not fold the description to one line", end)
		}
	}
}

// S5: the plan left out labels with an empty value, and that a paused VM stays off after a resize.
func TestThePlanHasAFieldForEveryEffect(t *testing.T) {
	for _, c := range []struct {
		document, want string
		change         func(*hcp.VMView)
	}{
		{`labels: {tier: db, backup: ""}}, spec: {image: debian, flavor: small`, `update db; labels.backup >"" | update`, nil},
		{`labels: {tier: ""}}, spec: {image: debian, flavor: small`, `update db; labels.tier db>"" | update`, nil},
		{`labels: {tier: none}}, spec: {image: debian, flavor: small`, `update db; labels.tier db>"none" | update`, nil},
		{`labels: {}}, spec: {image: debian, flavor: small`, `update db; labels.tier "">none | update`,
			func(v *hcp.VMView) { v.Labels["tier"] = "" }},
		{`labels: {tier: db}}, spec: {image: debian, flavor: large`,
			"update db; flavor small (1 vCPUs, 512 MiB)>large (4 vCPUs, 512 MiB) (downtime); power paused>stopped | stop | resize",
			func(v *hcp.VMView) { v.Power = hcp.PowerPaused }},
	} {
		if diff := cmp.Diff(c.want+"\n", planned(t, shop(false, c.change), "VM name: db, "+c.document)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", c.document, diff)
		}
	}
}
