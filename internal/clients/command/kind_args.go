package command

import (
	"slices"

	"github.com/spf13/cobra"

	v1 "github.com/lotuscloud/hcp/api/v1"
)

// argFlag is FlagOf for an argument of a verb, whose command also has the flags that select resources.
func (k Kind) argFlag(f v1.KindField) string {
	name := k.FlagOf(f)
	if slices.Contains([]string{"filter", "max"}, name) {
		return k.Name + "-" + name
	}
	return name
}

// AddArgFlags adds a flag for each argument of a verb, and returns the verb's example as flags.
func (k Kind) AddArgFlags(cmd *cobra.Command, verb v1.KindVerb) (example []string) {
	if verb.Body == nil {
		return nil
	}
	for _, f := range withFlags(verb.Args()) {
		k.addFlag(cmd, f, k.argFlag(f))
	}
	return exampleFlags(verb.Args(), verb.Body.Example, k.argFlag, true)
}

// Args returns the body of a verb's request, which is nil if the verb has no arguments.
func (k Kind) Args(cmd *cobra.Command, verb v1.KindVerb) (any, error) {
	if verb.Body == nil {
		return nil, nil
	}
	body := map[string]any{}
	return body, k.readFlags(cmd, verb.Args(), k.argFlag, body)
}
