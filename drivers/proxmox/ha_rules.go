package proxmox

import (
	"context"
	"net/url"
	"slices"
	"strings"
)

// nodeAffinity is the type of an HA rule, and the cause with which it blocks a migration.
const nodeAffinity = "node-affinity"

// haBlocker is an HA rule that keeps a VM from migrating to a node.
type haBlocker struct {
	Cause string `json:"cause"`
}

func (b haBlocker) isNodeAffinity() bool { return b.Cause == nodeAffinity }

// nodeRule is a node-affinity rule.
type nodeRule struct {
	Nodes    string `json:"nodes"` // NODE[:PRIORITY],...
	Affinity string `json:"affinity"`
	Strict   word   `json:"strict"`
	Disable  word   `json:"disable"`
}

// forbids reports whether the HA manager would rather stop a VM than recover it on the node.
func (r nodeRule) forbids(node string) bool {
	isListed := slices.ContainsFunc(strings.Split(r.Nodes, ","), func(entry string) bool {
		name, _, _ := strings.Cut(entry, ":")
		return name == node
	})
	return r.Strict.isSet() && !r.Disable.isSet() && isListed == (r.Affinity == "negative")
}

// recoveryBlockers drops the rules that only prefer other nodes. They block a migration, but not a recovery.
func (d *Driver) recoveryBlockers(ctx context.Context, m *machine, node string, ofMigration []haBlocker) ([]haBlocker, error) {
	if !slices.ContainsFunc(ofMigration, haBlocker.isNodeAffinity) {
		return ofMigration, nil
	}
	var rules []nodeRule
	query := url.Values{"type": {nodeAffinity}, "resource": {"vm:" + m.id}}
	if err := d.api.get(ctx, apiPath("cluster", "ha", "rules"), query, &rules); err != nil {
		return nil, fail(err, opRead)
	}
	if slices.ContainsFunc(rules, func(r nodeRule) bool { return r.forbids(node) }) {
		return ofMigration, nil
	}
	return slices.DeleteFunc(ofMigration, haBlocker.isNodeAffinity), nil
}
