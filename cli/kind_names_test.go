package cli

import (
	"slices"
	"strings"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cli/manifest"
	"github.com/lotuscloud/hcp/cli/tui/data"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

func TestNoKindCollidesWithABuiltInName(t *testing.T) {
	commands := []string{"help", "all"} // The second is a value of --target-kind.
	for _, cmd := range newRoot(command.NewApp(command.Program{Kinds: []v1.Kind{}})).Commands() {
		commands = append(append(commands, cmd.Name()), cmd.Aliases...)
	}
	collision := func(k v1.Kind) string {
		switch {
		case slices.Contains(commands, k.Name) || slices.Contains(commands, k.Plural):
			return "command"
		case slices.ContainsFunc(manifest.Registry{}.Kinds(), func(name string) bool { return strings.EqualFold(name, k.Type) }):
			return "manifest kind"
		case data.Kinds{}.Find(k.Name) != nil || data.Kinds{}.Find(k.Plural) != nil:
			return "dashboard view"
		}
		return ""
	}
	for _, k := range v1.Kinds() {
		if with := collision(k); with != "" {
			t.Errorf("the kind %s has the name of a built-in %s", k.Name, with)
		}
	}
	for want, k := range map[string]v1.Kind{"command": {Name: "graph"}, "manifest kind": {Type: "Vm"}, "dashboard view": {Name: "alert", Plural: "alerts"}} {
		if got := collision(k); got != want {
			t.Errorf("%+v collides with %q, want %q", k, got, want)
		}
	}
}
