package userdata

import (
	"errors"
	"regexp"
	"strings"

	"github.com/lotuscloud/hcp/internal/text/textfile"
	"github.com/lotuscloud/hcp/internal/text/yamlfile"
)

// standIn replaces tabs. The data has none of its own, because it is a control character.
const standIn = "\x01"

var controlCharacter = regexp.MustCompile(`[\x01-\x08\x0b\x0c\x0e-\x1f\x7f-\x{84}\x{86}-\x{9f}]`)

// checkForPyYAML finds what HCP's YAML reader accepts but PyYAML, the parser of cloud-init, does not. Any of it makes
// cloud-init discard the whole document.
func checkForPyYAML(data []byte, root *yamlfile.Node) error {
	text, _ := textfile.Decode(data) // It has been parsed, so it is valid.
	lines := strings.Split(string(text), "\n")
	for i, line := range lines {
		if found := controlCharacter.FindString(line); found != "" {
			return textfile.Errorf(i+1, "the control character %U is not allowed; remove it or write it as an escape", []rune(found)[0])
		}
	}
	if line := findPlain(root, "?", true); line > 0 {
		return textfile.Errorf(line, "a value with ? needs quotes inside [] or {}")
	}
	if line := findTab(string(text), lines); line > 0 {
		return textfile.Errorf(line, "a tab is allowed only in quotes, comments and | blocks; remove it or use spaces")
	}
	return nil
}

// findTab returns the line of a tab that is not text, or 0. It replaces tabs with a character that is not white space,
// which either breaks the document or ends up in a plain scalar unless the tab was text.
func findTab(text string, lines []string) int {
	line, step := 0, 1 // The tab is at or after the start of a scalar, and at or before an error.
	root, err := yamlfile.One([]byte(strings.ReplaceAll(text, "\t", standIn)))
	if e, failed := errors.AsType[*yamlfile.Error](err); failed {
		line, step = e.Line, -1
	} else {
		line = findPlain(root, standIn, false)
	}
	for ; line >= 1 && line <= len(lines); line += step {
		if strings.Contains(lines[line-1], "\t") {
			return line
		}
	}
	return 0
}

// findPlain returns the line of the first plain scalar that contains s, or 0.
func findPlain(n *yamlfile.Node, s string, onlyInFlow bool) int {
	onlyInFlow = onlyInFlow && !n.IsFlow
	if n.IsPlain && !onlyInFlow && strings.Contains(n.Text, s) {
		return n.Line
	}
	for _, item := range n.Items {
		if line := findPlain(item, s, onlyInFlow); line > 0 {
			return line
		}
	}
	for _, f := range n.Fields {
		if strings.Contains(f.Key, standIn) {
			return f.Line
		}
		if line := findPlain(f.Value, s, onlyInFlow); line > 0 {
			return line
		}
	}
	return 0
}
