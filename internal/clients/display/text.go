package cli

import (
	"bytes"
	"cmp"
	"fmt"
	"strings"
	"unicode"

	"golang.org/x/text/width"
)

func compareStrings(a, b string) int { return cmp.Compare(a, b) }

func firstLine(s string) string {
	line, _, _ := strings.Cut(strings.TrimSpace(s), "\n")
	return line
}

// printable replaces what would move a cursor or change a terminal: text of a
// server or a tenant never controls the reader's screen.
func printable(s string) string {
	if strings.IndexFunc(s, isControl) < 0 {
		return s
	}
	var b strings.Builder
	for _, r := range s {
		switch {
		case r == '\n' || r == '\t':
			b.WriteByte(' ')
		case isControl(r):
			fmt.Fprintf(&b, "\\x%02x", r)
		default:
			b.WriteRune(r)
		}
	}
	return b.String()
}

// onScreen is what a terminal gets of a text that is not HCP's own: lines stay lines, and
// nothing in them steers the terminal.
func (a *app) onScreen(text []byte) []byte {
	steers := func(r rune) bool { return isControl(r) && r != '\n' && r != '\t' }
	if !a.term.out || bytes.IndexFunc(text, steers) < 0 {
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

func isControl(r rune) bool { return unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) }

// displayWidth is how many cells of a terminal s takes.
func displayWidth(s string) (n int) {
	for _, r := range s {
		n += runeWidth(r)
	}
	return n
}

func runeWidth(r rune) int {
	switch {
	case r < 0x300:
		return 1
	case unicode.In(r, unicode.Mn, unicode.Me, unicode.Cf):
		return 0
	}
	switch width.LookupRune(r).Kind() {
	case width.EastAsianWide, width.EastAsianFullwidth:
		return 2
	}
	return 1
}

// shorten cuts the middle out of s, so that it takes at most limit cells.
func shorten(s string, limit int) string {
	if displayWidth(s) <= limit {
		return s
	}
	if limit <= 1 {
		return "…"
	}
	runes := []rune(s)
	headRoom, tailRoom := limit/2, limit-1-limit/2
	head, tail := 0, len(runes)
	for w := 0; head < len(runes); head++ {
		if w += runeWidth(runes[head]); w > headRoom {
			break
		}
	}
	for w := 0; tail > head; tail-- {
		if w += runeWidth(runes[tail-1]); w > tailRoom {
			break
		}
	}
	return string(runes[:head]) + "…" + string(runes[tail:])
}

// shellQuote quotes s for a POSIX shell if it must be.
func shellQuote(s string) string {
	isSafe := func(r rune) bool {
		return unicode.IsLetter(r) || unicode.IsDigit(r) || strings.ContainsRune("_-.,:/@=+", r)
	}
	if s != "" && strings.IndexFunc(s, func(r rune) bool { return !isSafe(r) }) < 0 {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

func orDash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}
