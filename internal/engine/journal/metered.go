package journal

import (
	"maps"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Metered is all that a usage interval says about a resource and that can change.
type Metered struct {
	hcp.Metered
	Name   string
	Labels map[string]string
}

// RecordMetered puts a change of the metered state on the commit's last event. If there is no event, it calls
// addEvent first.
func (w *Writer) RecordMetered(before, after Metered, addEvent func()) {
	if before.Equal(after.Metered) && (!after.IsMetered() || before.Name == after.Name && maps.Equal(before.Labels, after.Labels)) {
		return
	}
	if len(w.Commit.Events) == 0 {
		addEvent()
	}
	data := &w.Commit.Events[len(w.Commit.Events)-1].Data
	data.Metered, data.Name, data.Labels = new(after.Metered), after.Name, nil
	*data = data.WithLabels(after.Labels)
}
