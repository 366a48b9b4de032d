package cli

import (
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/internal/filter"
)

// parseSelector is parseLabels for a flag that selects VMs instead of setting their labels.
func parseSelector(flag string, given []string) (map[string]string, error) {
	labels, err := parseLabels(flag, given)
	if err != nil {
		return nil, err
	}
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		if why := filter.CheckSelector(key, labels[key]); why != "" {
			return nil, usage("invalid_flag", "--%s %s=%s: %s", flag, key, labels[key], why)
		}
	}
	return labels, nil
}

// refuseBlankFlags returns an error if one of the flags is given with a blank value.
// Ignoring such a flag would select more VMs than the caller meant.
func refuseBlankFlags(cmd *cobra.Command, names ...string) error {
	for _, name := range names {
		if f := cmd.Flags().Lookup(name); f.Changed && strings.TrimSpace(f.Value.String()) == "" {
			return usage("invalid_flag", "--%s is empty, so nothing was done; give it a value or leave it out (is a shell variable unset?)", name)
		}
	}
	return nil
}
