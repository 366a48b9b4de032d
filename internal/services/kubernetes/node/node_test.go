package node

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/seed"
)

func TestABadSeedNamesItsFault(t *testing.T) {
	for userData, want := range map[string]string{
		"#cloud-config\n{}":                    errNotANode.Error(),
		k8s.SeedPrefix + "{":                   "reading the seed",
		k8s.SeedPrefix + `{"version": "1.2"}`:  `and not "1.2"`,
		k8s.SeedPrefix + `{"version": "1.34"}`: "no CA certificate",
	} {
		if _, err := parseSeed(seed.Files{UserData: []byte(userData)}); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestOnlyOtherNodesOnTheSubnetGetRoutes(t *testing.T) {
	var peers []peer
	for cidr, address := range map[string]string{
		"10.244.0.0/24": "10.0.0.5",
		"10.244.1.0/24": "10.0.0.6",
		"10.244.2.0/24": "192.0.2.7",
		"10.244.3.0/24": "text",
		"":              "10.0.0.9",
	} {
		var p peer
		const object = `{"spec": {"podCIDR": %q}, "status": {"addresses": [{"type": "InternalIP", "address": %q}]}}`
		if err := json.Unmarshal(fmt.Appendf(nil, object, cidr, address), &p); err != nil {
			t.Fatal(err)
		}
		peers = append(peers, p)
	}
	if got := fmt.Sprint(routesTo(peers, netip.MustParsePrefix("10.0.0.5/24"))); got != "map[10.244.1.0/24:10.0.0.6]" {
		t.Errorf("got %s", got)
	}
}

func TestTheConditionIsWrittenOnlyWhenItChanges(t *testing.T) {
	noDNS := errors.New("no DNS")
	broken, _ := networkCondition(nil, noDNS, time.Time{})
	ofAddon := condition{Type: broken.Type, Status: "False", Reason: "CiliumIsUp", Message: "up"}
	for name, c := range map[string]struct {
		old     condition
		problem error
		want    bool
	}{
		"first":         {condition{Type: "Ready", Status: "False"}, nil, true},
		"still healthy": {ofAddon, nil, false},
		"breaks":        {ofAddon, noDNS, true},
		"still broken":  {broken, noDNS, false},
		"another cause": {broken, errors.New("no proxy"), true},
		"recovers":      {broken, nil, true},
	} {
		if _, got := networkCondition([]condition{c.old}, c.problem, time.Unix(1, 0)); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
