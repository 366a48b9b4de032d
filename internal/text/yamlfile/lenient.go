package yamlfile

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v4"
)

// This file accepts spellings that the library refuses or misreads, but that have one meaning and occur in existing files
// because other parsers, including that of earlier HCP releases, read them.

// repairBudget is how many bytes of one file may be parsed again.
const repairBudget = 4 << 20

// loadLeniently is load for a text that may have a comment directly after a quote or bracket, a lone - in
// brackets, or an anchor name that is not ASCII. Only the parser can tell these from the same characters in a string,
// so each is repaired where it fails.
func loadLeniently(text []byte, budget *int) (*yaml.Node, error) {
	for ; ; *budget -= len(text) {
		root, err := load(text)
		e, failed := errors.AsType[*yaml.LoadError](err)
		if !failed || *budget < len(text) {
			return root, err
		}
		runes, at := []rune(string(text)), e.Mark.Index
		switch {
		case at >= len(runes):
			return nil, err
		case runes[at] == '#' && e.Message == "found a comment without preceding whitespace":
			runes = slices.Insert(runes, at, ' ')
		case runes[at] == '-' && e.Message == "found character that cannot start any token":
			runes = slices.Replace(runes, at, at+1, '"', '-', '"')
		case runes[at] > unicode.MaxASCII && e.Message == "did not find expected alphabetic or numeric character":
			runes = slices.Replace(runes, at, at+1, []rune(fmt.Sprintf("_u%x_", runes[at]))...)
		default:
			return nil, err
		}
		text = []byte(string(runes))
	}
}

// splitPairs reads {app:web} as {app: web}. To YAML, it is the key app:web without a value.
func splitPairs(from *yaml.Node) {
	for i := 0; i < len(from.Content) && from.Style&yaml.FlowStyle != 0; i += 2 {
		key, value := from.Content[i], from.Content[i+1]
		if key.Kind != yaml.ScalarNode || key.Style != 0 || !strings.Contains(key.Value, ":") || value.ShortTag() != "!!null" || value.Value != "" {
			continue
		}
		if pair, _ := load([]byte("{" + strings.Replace(key.Value, ":", ": ", 1) + "}")); pair != nil && len(pair.Content) == 2 {
			pair.Content[0].Line, pair.Content[1].Line = key.Line, key.Line
			copy(from.Content[i:], pair.Content)
		}
	}
}
