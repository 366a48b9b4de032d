package display

import "strings"

// Colour of a word on a terminal. The word itself always says the same: nobody
// needs the colour to understand.
type Colour string

const (
	Plain  Colour = ""
	bold   Colour = "1"
	Red    Colour = "31"
	Green  Colour = "32"
	Yellow Colour = "33"
	Faint  Colour = "2"
)

func (c Colour) Paint(s string, on bool) string {
	if !on || c == Plain || s == "" {
		return s
	}
	return "\x1b[" + string(c) + "m" + s + "\x1b[0m"
}

// WordColour paints state words; the terminal's own 16 colours only.
func WordColour(word string) Colour {
	first, _, _ := strings.Cut(word, " ")
	switch strings.TrimSuffix(first, ",") {
	case "running", "succeeded", "active", "reachable", "ready", "ok":
		return Green
	case "error", "failed", "unreachable", "needs_attention", "no", "critical", "gone", "failing":
		return Red
	case "unknown", "waiting", "cancelling", "cancelled", "deprecated", "maintenance", "cordoned", "draining", "warning", "late", "degraded":
		return Yellow
	case "creating", "starting", "stopping", "restarting", "deleting", "queued":
		return bold
	case "stopped", "deleted", "retired":
		return Faint
	}
	return Plain
}
