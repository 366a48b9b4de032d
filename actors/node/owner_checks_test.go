package node

import "testing"

func TestOwnersAreCheckedOftenOnlyAfterAChange(t *testing.T) {
	const afterChange = "xxxxxxxxxxxx...........x.."
	var checks ownerChecks
	for _, c := range []struct {
		changed chan struct{}
		want    string
	}{{nil, "............."}, {make(chan struct{}), afterChange}, {make(chan struct{}), afterChange}} {
		for scan, want := range c.want {
			if got := checks.isDue(c.changed); got != (want == 'x') {
				t.Errorf("scan %d of %q: got %t", scan, c.want, got)
			}
		}
	}
}
