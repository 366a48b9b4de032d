package ovn

import (
	"context"
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/providers/backendtest"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

// groupWith returns a group with a rule for each port from first to last.
func groupWith(id string, first, last uint16) network.SecurityGroup {
	group := network.SecurityGroup{ID: id}
	for port := first; port <= last; port++ {
		group.Rules = append(group.Rules, network.Rule{Protocol: "tcp", FirstPort: port, LastPort: port, CIDR: cidr("192.0.2.0/24")})
	}
	return group
}

func (c *cloud) expectAdd(id string, want backend.Want, isDone bool) {
	c.t.Helper()
	if got, err := c.Add(c.t.Context(), id, want); got != isDone || err != nil {
		c.t.Fatalf("Add(%s) = %t, %v; want %t", id, got, err, isDone)
	}
}

// NW7: a new rule costs the same in a group of any size, and leaves the rows that a Sync of the whole group would.
func TestAddTransfersNoMoreInALargeGroup(t *testing.T) {
	c := startCloud(t)
	transferred := c.countBytes()
	cost := func(id string, size uint16) int64 {
		c.put(groupWith(id, 1, size))
		before := transferred.Load()
		for range 2 { // The second is an identical rule.
			c.expectAdd(id, backendtest.Want(groupWith(id, size+1, size+1)), true)
		}
		used := transferred.Load() - before
		c.all[c.indexOf(id)] = groupWith(id, 1, size+1)
		c.expectDrift("adding a rule", "")
		return used
	}
	if small, large := cost("sg_small", 10), cost("sg_large", 1000); large > small+1000 { // A list of the ACLs takes 48,000 bytes.
		t.Errorf("adding a rule transfers %d bytes in a group of 10, and %d in one of 1,000", small, large)
	}
}

func TestAddLeavesTheRestToSync(t *testing.T) {
	c := startCloud(t)
	const id = "sg_new"
	c.expectAdd(id, backendtest.Want(groupWith(id, 1, 1)), false)
	c.expectDrift("an Add to a group that the database lacks", "")

	c.put(groupWith(id, 1, 1))
	versions := []backend.Object{groupWith(id, 2, 2), network.SecurityGroup{ID: id}}
	c.expectAdd(id, func(context.Context) (o backend.Object, _ error) { // The rule is deleted meanwhile.
		o, versions = versions[0], versions[1:]
		return o, nil
	}, false)
	c.put(groupWith(id, 1, 1))
	c.expectDrift("the Sync that follows", "")
}

// A node of the previous release only has Sync.
func TestSyncKeepsARuleThatIsAddedMeanwhile(t *testing.T) {
	c := startCloud(t)
	const id = "sg_new"
	c.put(groupWith(id, 1, 20))
	stored := groupWith(id, 2, 20)
	_, err := c.Sync(t.Context(), id, func(context.Context) (backend.Object, error) {
		read := stored
		stored = groupWith(id, 2, 21)
		c.expectAdd(id, backendtest.Want(groupWith(id, 21, 21)), true)
		return read, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	c.all[c.indexOf(id)] = stored
	c.expectDrift("a concurrent Add", "")
}

// NW7: the queries do not grow with the rules, and still find an ACL that is in the wrong place.
func TestSyncReadsTheACLsOfAGroupOnce(t *testing.T) {
	c := startCloud(t)
	queries := func(group network.SecurityGroup) int {
		c.put(group)
		v := &view{provider: c.provider, state: newState()}
		if err := v.readOwned(t.Context(), group.ID); err != nil {
			t.Fatal(err)
		}
		return len(v.guards)
	}
	if small, large := queries(groupWith("sg_small", 1, 20)), queries(groupWith("sg_large", 1, 200)); large != small {
		t.Errorf("reading a group takes %d queries with 20 rules, and %d with 200", small, large)
	}
	rows, err := translate(c.settings, c.object("sg_small"))
	if err != nil {
		t.Fatal(err)
	}
	acl := string(rows[slices.IndexFunc(rows, func(r *row) bool { return r.table == tableACL })].uuid)
	for _, command := range [][]string{
		{"add", tablePortGroup, "hcp_sg_large", "acls", acl},
		{"add", tableSwitch, "hcp_subnet_back_t", "acls", acl, "--", "remove", tablePortGroup, "hcp_sg_small", "acls", acl},
	} {
		c.NBCtl(command...)
		c.expectDrift("moving an ACL", "sg_small")
		c.put(c.object("sg_small"))
		c.expectDrift("the repair", "")
	}
}
