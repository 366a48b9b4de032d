package display

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"

	"golang.org/x/text/width"
)

func CompareStrings(a, b string) int { return cmp.Compare(a, b) }

func FirstLine(s string) string {
	line, _, _ := strings.Cut(strings.TrimSpace(s), "\n")
	return line
}

// Printable replaces what would move a cursor or change a terminal: text of a
// server or a tenant never controls the reader's screen.
func Printable(s string) string {
	if strings.IndexFunc(s, IsControl) < 0 {
		return s
	}
	var b strings.Builder
	for _, r := range s {
		switch {
		case r == '\n' || r == '\t':
			b.WriteByte(' ')
		case IsControl(r):
			fmt.Fprintf(&b, "\\x%02x", r)
		default:
			b.WriteRune(r)
		}
	}
	return b.String()
}

func IsControl(r rune) bool { return unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) }

// Width is how many cells of a terminal s takes.
func Width(s string) (n int) {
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

// Shorten cuts the middle out of s, so that it takes at most limit cells.
func Shorten(s string, limit int) string {
	if Width(s) <= limit {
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

// ShellQuote quotes s for a POSIX shell if it must be.
func ShellQuote(s string) string {
	isSafe := func(r rune) bool {
		return unicode.IsLetter(r) || unicode.IsDigit(r) || strings.ContainsRune("_-.,:/@=+", r)
	}
	if s != "" && strings.IndexFunc(s, func(r rune) bool { return !isSafe(r) }) < 0 {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}

func YesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

func OrDash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}

func Upper(s string) string { return strings.ToUpper(s) }

// Mebibytes converts bytes to MiB, rounding up.
func Mebibytes(n int64) int64 { return (n + 1<<20 - 1) >> 20 }

func JoinWords[T ~string](words []T) string {
	out := make([]string, len(words))
	for i, w := range words {
		out[i] = string(w)
	}
	return strings.Join(out, ", ")
}

func RFC3339Ptr(t *time.Time) string {
	if t == nil {
		return ""
	}
	return RFC3339(*t)
}

func LabelText(labels map[string]string) string {
	var parts []string
	for _, k := range slices.Sorted(maps.Keys(labels)) {
		parts = append(parts, k+"="+labels[k])
	}
	return strings.Join(parts, ",")
}

func RFC3339(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339)
}
