package cli

import (
	"maps"
	"slices"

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

// warnIfProjectIsNoScope warns if the global --project could be mistaken for the scope of a cloud-wide change.
// It is no error, because wrappers pass --project to every command.
func (a *app) warnIfProjectIsNoScope(inProject, inOrg string) {
	if a.global.project != "" && inProject == "" && inOrg == "" {
		a.warn("--project does not limit this command to a project; use --in-project for that")
	}
}
