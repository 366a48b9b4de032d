package servicevms

import (
	"context"

	"github.com/lotuscloud/hcp/internal/engine/kind"
)

// Logs is the result of the read logs.
type Logs struct {
	Lines []LogLine `json:"logs,omitempty" doc:"The last 100 lines of each member, as of its last report"`
}

// LogLine is a line that an engine has logged.
type LogLine struct {
	Member string `json:"member" doc:"The member's name"`
	Text   string `json:"text" doc:"The line"`
}

// ReadLogs is the kind's read logs.
func (g Group[S, T, C]) ReadLogs(ctx context.Context, o kind.Object[S, T], see kind.Sight) (logs Logs, _ error) {
	_, state := g.Of(&o)
	for _, m := range state.Members {
		lines, err := kind.Instance[*Hub](see.Services).Log(ctx, o.ID, m.Name)
		if err != nil {
			return Logs{}, err
		}
		for _, text := range lines {
			logs.Lines = append(logs.Lines, LogLine{m.Name, text})
		}
	}
	return logs, nil
}
