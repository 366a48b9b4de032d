package system

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/persistence"
)

// membersIn makes the nodes n1, n2 and so on from words of the form ZONE[:NATS ROLE]. The zone "?" is none, and a
// leading "-" marks a node that is down.
func membersIn(layout string) (members []persistence.Member) {
	for i, word := range strings.Fields(layout) {
		word, isGone := strings.CutPrefix(word, "-")
		zone, role, _ := strings.Cut(word, ":")
		members = append(members, persistence.Member{
			Node: fmt.Sprint("n", i+1), Zone: strings.Trim(zone, "?"), NATS: persistence.NATSRole(role), Gone: isGone,
		})
	}
	return members
}

func TestZoneTroubleNamesTheZonesThatCannotBeLost(t *testing.T) {
	for layout, want := range map[string]string{
		"?":                                     "",
		"?:single ?":                            "",
		"?:clustered ?:clustered -a:clustered":  "",
		"a b":                                   "",
		"a b ?":                                 "",
		"a:clustered b:clustered c:clustered a": "",
		"a":                                     "zone_not_redundant a: .*no node runs outside it; run a node in another zone.*",
		"a a -a":                                "zone_not_redundant a: .*no node runs outside it; run a node in another zone.*",
		"a -b":                                  "zone_not_redundant a: .*; start hcpd on n2 again, or run a node.*",
		"a:single b":                            "zone_not_redundant a: .*no NATS server runs outside it.*",
		"a:single b ?":                          "zone_not_redundant a: .*no NATS server runs outside it.*",
		"a:clustered a:clustered a:clustered b": "zone_not_redundant a: .*no NATS server runs outside it.*",
		"a:clustered a:clustered b:clustered":   "zone_holds_quorum a: .*stop the event bus.*three different zones",
		"a:clustered b:clustered -c:clustered":  "zone_holds_quorum a: .*on n3 again.*\nzone_holds_quorum b: .*on n3 again.*",
		"a ? ?":                                 "node_zone_unknown n2: .*no zone is set on n2, n3; .*",
		"?:single a b":                          "node_zone_unknown n1: .*",
		"a:clustered b:clustered ?":             "node_zone_unknown n3: .*",
	} {
		sys := system{members: membersIn(layout), hasEventBus: true}
		var lines []string
		for _, a := range sys.zoneTrouble() {
			lines = append(lines, fmt.Sprintf("%s %s: %s; %s", a.Reason, a.Subject, a.Message, a.Hint))
		}
		if got := strings.Join(lines, "\n"); !regexp.MustCompile("^" + want + "$").MatchString(got) {
			t.Errorf("%s: got %q, want %q", layout, got, want)
		}
	}
}

func TestTheNATSQuorumMattersOnlyToTheEventBus(t *testing.T) {
	sys := system{members: membersIn("a:clustered a:clustered b:clustered")}
	if list := sys.zoneTrouble(); len(list) > 0 {
		t.Errorf("got %+v", list)
	}
}
