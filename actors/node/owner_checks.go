package node

// settleScans is a minute at the default scan interval.
const settleScans = 12

// ownerChecks decides in which scans all active VM and resource actors check that this node still owns them. The check
// only unloads them early: commands and commits are fenced without it.
type ownerChecks struct {
	changed <-chan struct{}
	scans   int // since the membership changed
}

// isDue takes the membership's Changed channel, which is replaced at every change. An actor stays until its running
// step ends, so the check is repeated in every scan for a while after a change, and rarely from then on.
func (c *ownerChecks) isDue(changed <-chan struct{}) bool {
	if changed == nil {
		return false // The node is always alone.
	}
	if changed != c.changed {
		*c = ownerChecks{changed: changed}
	}
	c.scans++
	return c.scans < settleScans || c.scans%settleScans == 0
}
