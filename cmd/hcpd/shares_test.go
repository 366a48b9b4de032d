package main

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestTheCommandsOfTheShareGuideWork(t *testing.T) {
	n := newVPCTenant(t)
	text, err := os.ReadFile("../../docs/users/shares.md")
	n.must(err)
	for _, command := range regexp.MustCompile(`(?m)^hcpctl (.*)`).FindAllStringSubmatch(string(text), -1) {
		if strings.HasPrefix(command[1], "share delete") {
			n.omits(n.ok("share get files -o json", `"mount_path": "10\.0\.1\.\d+:/share"`, `"root_squash": true`), "secret")
			n.ok("share usage files -o json", `"limit_bytes": 214748364800`)
			n.run(true, n.ok("export"), "apply -f -", "No changes")
			n.refused(`share update files --access-rules [{"cidr":"10.0.1.5/24"}]`, "invalid_cidr")
		}
		n.omits(n.ok(strings.NewReplacer(" delete ", " delete --yes ", "'", "").Replace(command[1])), "Warning")
	}
}
