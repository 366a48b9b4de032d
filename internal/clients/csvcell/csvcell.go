// Package csvcell keeps a spreadsheet from running users' text as a formula. Start reading at Escape.
package csvcell

import (
	"regexp"
	"strings"
)

// formula matches what spreadsheets evaluate. Some trim a cell first, and some accept the full-width signs.
var formula = regexp.MustCompile(`^[\s\p{Z}]*[-=+@＝＋－＠]`)

// afterSeparator finds a formula behind a semicolon or tab, where a spreadsheet in a locale with a decimal comma
// starts a new cell.
var afterSeparator = regexp.MustCompile(`([;\t])([\s"]*[-=+@])`)

// Escape puts an apostrophe before each place where a spreadsheet would start a formula.
func Escape(cell string) string {
	if strings.ContainsAny(cell, ";\t") {
		cell = afterSeparator.ReplaceAllString(cell, "$1'$2")
	}
	if formula.MatchString(cell) {
		return "'" + cell
	}
	return cell
}
