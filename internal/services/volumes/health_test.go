package volumes

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// A detached volume was ok while its only host, or every host, was dead.
func TestAStorageIsCutOffWithItsHosts(t *testing.T) {
	info := hcp.ClusterInfo{Hosts: []hcp.Host{{Name: "a"}, {Name: "b"}}}
	for _, c := range []struct {
		storage string
		dead    []string
		want    bool
	}{
		{"a/default", nil, false},
		{"a/default", []string{"a"}, true},
		{"a/default", []string{"b"}, false},
		{"rbd", []string{"a"}, false},
		{"rbd", []string{"a", "b"}, true},
	} {
		if got := isCutOff(c.storage, hcp.Reachability{Reachable: true, Unreached: c.dead}, info); got != c.want {
			t.Errorf("the storage %s without the hosts %v: got %t", c.storage, c.dead, got)
		}
	}
}
