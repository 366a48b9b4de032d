package load

import (
	"fmt"
	"net/http"
	"time"
)

// ruleCosts compares what one more rule costs in a security group of 10 and in one of 1,000, which is all that a project
// may have by default. Like portCosts, it alternates between two nodes.
func ruleCosts(b *bench) {
	const rounds, perRound = 9, 8
	sizes := []int{10, 1000}
	var worlds [2]ovnWorld
	for i, size := range sizes {
		worlds[i] = b.startWithOVN()
		b.fill(worlds[i], 1, func(c *caller, n int) (string, time.Duration, time.Duration, error) {
			return c.createPort("existing", n)
		})
		b.fill(worlds[i], size-perRound-1, (*caller).createRule) // The group has one rule from the start.
	}
	var added, deleted [2]ovnCosts
	for round := range rounds {
		for i, w := range worlds {
			ids := make([]string, perRound)
			added[i].measure(b, w, 1, perRound, func(c *caller, n int) (accept, done time.Duration, err error) {
				ids[n], accept, done, err = c.createRule(2000 + round*perRound + n)
				return accept, done, err
			})
			deleted[i].measure(b, w, 1, perRound, func(c *caller, n int) (accept, done time.Duration, err error) {
				_, accept, done, err = c.verb(http.MethodDelete, "/security-group-rules/"+ids[n], "delete-"+ids[n], "")
				return accept, done, err
			})
		}
	}
	b.say("%-24s %s", "", ovnCostsHead)
	for i, size := range sizes {
		b.say("%-24s %s", fmt.Sprintf("add, %d rules", size), added[i])
	}
	for i, size := range sizes {
		b.say("%-24s %s", fmt.Sprintf("delete, %d rules", size), deleted[i])
	}
}

func (c *caller) createRule(n int) (id string, accept, done time.Duration, err error) {
	name := fmt.Sprint("rule-", n)
	return c.verb(http.MethodPost, "/security-group-rules", name,
		fmt.Sprintf(`{"name":%q,"security_group":"web","protocol":"tcp","ports":"%d","cidr":"192.0.2.0/24"}`, name, n+1))
}
