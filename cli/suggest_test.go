package cli

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
)

// N18: vm rename suggested "resume", and vm logs suggested "ls".
func TestUnknownCommandSuggestions(t *testing.T) {
	for line, want := range map[string]string{
		"vm rename a b":       "update --name",
		"vm shutdown web-1":   "stop",
		"vm kill web-1":       "stop --force",
		"vm Start web-1":      "start",
		"vm strat web-1":      "start",
		"vm snapshot restore": "revert",
		"job logs":            "timeline",
		"job kill":            "cancel",
		"cluster add lab":     "register",
		"cluster rename":      "update --name",
		"volume resize":       "grow",
		"context switch":      "use",
		"get vms":             "vm list",
		"get vm web-1":        "vm get",
		"create network n":    "network create",
		"start web-1":         "vm start",
		"rm web-1":            "vm delete",
		"server list":         "vm",
		"disks":               "volume",
		"get disks":           "volume list",
		"vms":                 "vm",
		"flavor rename":       "", // Its update has no --name.
		"vm top":              "",
		"vm lol":              "",
		"vm rescue":           "", // Two edits from resume.
	} {
		t.Run(line, func(t *testing.T) {
			got := newRun(t).hcpctl(strings.Fields(line)...).expect(t, hcp.ExitUsage, "", "has no command")
			_, meant, _ := strings.Cut(display.FirstLine(got.err), `; did you mean "`)
			if meant = strings.TrimSuffix(meant, `"?`); meant != want {
				t.Errorf("suggested %q, want %q", meant, want)
			}
		})
	}
	newRun(t).hcpctl("vm", "rename").expect(t, hcp.ExitUsage, "", "Try:   hcpctl vm update --help\n")
}

func TestEverySynonymNamesACommand(t *testing.T) {
	var exists func(cmd *cobra.Command, line string) bool
	exists = func(cmd *cobra.Command, line string) bool {
		for _, c := range cmd.Commands() {
			if exists(c, line) {
				return true
			}
		}
		return command.Accepts(cmd, line)
	}
	root := docRoot()
	for _, s := range command.Synonyms {
		for line := range strings.SplitSeq(s.Replacements, ", ") {
			if line != "" && !exists(root, line) {
				t.Errorf("%s: no command accepts %q", s.Words, line)
			}
		}
	}
}
