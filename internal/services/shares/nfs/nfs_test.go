package nfs_test

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/services/shares/nfs"
)

// rules reads a text such as "10.0.0.0/8:ro 10.0.1.0/24:squash".
func rules(text string) (all nfs.Rules) {
	for _, word := range strings.Fields(text) {
		cidr, option, _ := strings.Cut(word, ":")
		access := nfs.Access{IsReadOnly: option == "ro", SquashesRoot: option == "squash"}
		all = append(all, nfs.Rule{CIDR: netip.MustParsePrefix(cidr), Access: access})
	}
	return all
}

func TestRulesThatExceedOthers(t *testing.T) {
	for _, c := range []struct{ rules, others, want string }{
		{"10.0.1.0/24", "10.0.1.0/24", ""},
		{"10.0.1.0/24:ro", "0.0.0.0/0", ""},
		{"10.0.1.0/24", "10.0.1.0/25 10.0.1.128/25", ""},
		{"10.0.1.0/24", "10.0.1.0/25", "10.0.1.128"},
		{"10.0.1.0/24", "10.0.1.0/24:ro", "10.0.1.0"},
		{"10.0.1.0/24:ro", "10.0.1.0/24:squash", "10.0.1.0"},
		{"10.0.1.0/24", "10.0.1.7/32:ro 10.0.1.0/24", "10.0.1.7"},
		{"10.0.1.0/24 10.0.1.0/25:ro", "10.0.1.0/24:ro", "10.0.1.128"},
		{"0.0.0.0/0", "", "0.0.0.0"},
	} {
		client, found := rules(c.rules).Exceed(rules(c.others))
		if found != (c.want != "") || found && client.String() != c.want {
			t.Errorf("%s over %s: got %v, want %q", c.rules, c.others, client, c.want)
		}
	}
}

func TestABackingIsOnlyText(t *testing.T) {
	b := nfs.Backing{Monitors: "[::1]:3300,a", FileSystem: "fs", Path: "/a/b-c", Pool: "p.1", Namespace: "n_1", User: "u", Key: "a+/="}
	if err := b.Check(); err != nil {
		t.Fatal(err)
	}
	for _, b.Namespace = range []string{"", `n";`, "n\n", "n m"} {
		if b.Check() == nil {
			t.Errorf("the namespace %q is accepted", b.Namespace)
		}
	}
}
