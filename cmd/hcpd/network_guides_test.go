package main

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/services"
)

func TestTheCommandsOfTheNetworkGuidesWork(t *testing.T) {
	for _, page := range []string{"vpcs.md", "routing.md"} {
		t.Run(page, func(t *testing.T) {
			n := startVPCTenant(t, services.All())
			text, err := os.ReadFile("../../docs/users/" + page)
			n.must(err)
			commands := regexp.MustCompile(`(?m)^hcpctl (.*)$`).FindAllStringSubmatch(string(text), -1)
			if len(commands) == 0 {
				t.Fatal("the page has no commands")
			}
			for _, command := range commands {
				n.omits(n.ok(strings.TrimSpace(command[1])), "Warning")
			}
		})
	}
}
