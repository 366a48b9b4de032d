package command

import (
	"maps"
	"slices"

	"github.com/lotuscloud/hcp/internal/clients/failure"
	"github.com/lotuscloud/hcp/internal/filter"
)

// ParseSelector is ParseLabels for a flag that selects VMs instead of setting their labels.
func ParseSelector(flag string, given []string) (map[string]string, error) {
	labels, err := ParseLabels(flag, given)
	if err != nil {
		return nil, err
	}
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		if why := filter.CheckSelector(key, labels[key]); why != "" {
			return nil, failure.Usage("invalid_flag", "--%s %s=%s: %s", flag, key, labels[key], why)
		}
	}
	return labels, nil
}

// WarnIfProjectIsNoScope warns if the global --project could be mistaken for the scope of a cloud-wide change.
// It is no error, because wrappers pass --project to every command.
func (a *App) WarnIfProjectIsNoScope(inProject, inOrg string) {
	if a.Global.Project != "" && inProject == "" && inOrg == "" {
		a.Warn("--project does not limit this command to a project; use --in-project for that")
	}
}
