package command

import (
	"bytes"
	"fmt"
	"os"
	"strconv"

	"golang.org/x/term"

	"github.com/lotuscloud/hcp/internal/clients/display"
)

// Terminal is what the run knows of the streams it writes to.
type Terminal struct {
	In, Out, Err bool // is a terminal
	Width        int  // of stdout or stderr; 0 when neither is a terminal
	Dumb         bool // no cursor movement
	NoColor      bool
	forceColor   bool
}

const defaultWidth = 80

func DetectTerminal(stdio Streams, env Environment) Terminal {
	t := Terminal{In: isTerminal(stdio.In), Out: isTerminal(stdio.Out), Err: isTerminal(stdio.Err)}
	t.Dumb = env["TERM"] == "dumb" || env["TERM"] == ""
	t.NoColor = env["NO_COLOR"] != "" || env["CLICOLOR"] == "0"
	t.forceColor = env["CLICOLOR_FORCE"] != "" && env["CLICOLOR_FORCE"] != "0"
	if t.Out || t.Err {
		t.Width = terminalWidth(stdio, env)
	}
	return t
}

func isTerminal(stream any) bool {
	f, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

func terminalWidth(stdio Streams, env Environment) int {
	if n, err := strconv.Atoi(env["COLUMNS"]); err == nil && n > 0 {
		return n
	}
	for _, stream := range []any{stdio.Out, stdio.Err} {
		if f, ok := stream.(*os.File); ok {
			if w, _, err := term.GetSize(int(f.Fd())); err == nil && w > 0 {
				return w
			}
		}
	}
	return defaultWidth
}

// onScreen is what a terminal gets of a text that is not HCP's own: lines stay lines, and
// nothing in them steers the terminal.
func (a *App) onScreen(text []byte) []byte {
	steers := func(r rune) bool { return display.IsControl(r) && r != '\n' && r != '\t' }
	if !a.Term.Out || bytes.IndexFunc(text, steers) < 0 {
		return text
	}
	var b bytes.Buffer
	for _, r := range string(text) {
		if steers(r) {
			fmt.Fprintf(&b, "\\u%04x", r) // as JSON has it
		} else {
			b.WriteRune(r)
		}
	}
	return b.Bytes()
}
