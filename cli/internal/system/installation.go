package system

import (
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
)

// installationDetails are empty for a server that has no installation ID.
func installationDetails(s v1.SystemStatus) [][2]string {
	if s.Installation == "" {
		return nil
	}
	formats := make([]string, len(s.Formats))
	for i, f := range s.Formats {
		switch formats[i] = string(f.Name); {
		case f.Enabled:
		case len(f.HeldBy) > 0:
			formats[i] += " (held by " + strings.Join(f.HeldBy, ", ") + ")"
		case len(f.WaitingFor) > 0:
			formats[i] += " (waiting for " + strings.Join(f.WaitingFor, ", ") + ")"
		default:
			formats[i] += " (not enabled)"
		}
	}
	return [][2]string{{"Installation", s.Installation}, {"Formats", strings.Join(formats, ", ")}}
}
