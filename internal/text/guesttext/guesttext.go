// Package guesttext turns the output of a guest into plain text that cannot control a terminal. It does no I/O.
//
// Start reading at Clean.
package guesttext

import (
	"regexp"
	"strings"
	"unicode"
)

// escapeSequence matches control sequences, control strings and short escapes (ECMA-48), also unfinished ones.
var escapeSequence = regexp.MustCompile(`\x1b(\[[0-?]*[ -/]*[@-~]?|[\]PX^_][^\x07\x1b\n]*|[ -/]*[0-~]?)`)

// Clean removes escape sequences, invalid UTF-8, and all control characters except line feeds and tabs.
func Clean(output string) string {
	return strings.Map(func(r rune) rune {
		if r != '\n' && r != '\t' && (unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r)) {
			return -1
		}
		return r
	}, escapeSequence.ReplaceAllString(strings.ToValidUTF8(output, ""), ""))
}
