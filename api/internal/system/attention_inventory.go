package system

import (
	"fmt"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// staleInventoryAfter is also the threshold of the alert HCPInventoryStale.
const staleInventoryAfter = 10 * time.Minute

// staleInventory warns of a reachable cluster whose inventory scans keep failing.
func staleInventory(c hcp.Cluster, now time.Time) []v1.Attention {
	if c.StaleSince.IsZero() || now.Sub(c.StaleSince) <= staleInventoryAfter {
		return nil
	}
	return []v1.Attention{{Severity: v1.HealthWarning, Reason: "inventory_stale", Subject: c.Name, Since: &c.StaleSince,
		Message: fmt.Sprintf("inventory scans of cluster %s are failing, so HCP does not see changes made on the hypervisor", c.Name),
		Hint:    `search the hcpd log for "inventory scan failed"`}}
}
