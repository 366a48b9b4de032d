//go:build linux

package enginetest_test

import (
	"testing"
)

func TestOneMember(t *testing.T) {
	c := newCluster(t, 1)
	defer c.keep()
	c.create()
c.kubectl("create", "namespace", "shop")
}
