package system

import (
	"fmt"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
)

// installationDetails are empty for a server that has no installation ID.
func installationDetails(s v1.SystemStatus) [][2]string {
	if s.Installation == "" {
		return nil
	}
	return [][2]string{{"Installation", s.Installation}, {"Formats", describeFormats(s.Formats)}}
}

// describeFormats counts the enabled formats, and names the others by what they wait for.
func describeFormats(formats []v1.FormatStatus) string {
	var causes []string
	names, enabled := map[string][]string{}, 0
	for _, f := range formats {
		cause := "not enabled"
		switch {
		case f.Enabled:
			enabled++
			continue
		case len(f.HeldBy) > 0:
			cause = "held by " + strings.Join(f.HeldBy, ", ")
		case len(f.WaitingFor) > 0:
			cause = "waiting for " + strings.Join(f.WaitingFor, ", ")
		}
		if names[cause] == nil {
			causes = append(causes, cause)
		}
		names[cause] = append(names[cause], string(f.Name))
	}
	text := fmt.Sprintf("%d of %d enabled", enabled, len(formats))
	for _, cause := range causes {
		text += "; " + cause + ": " + strings.Join(names[cause], ", ")
	}
	return text
}
