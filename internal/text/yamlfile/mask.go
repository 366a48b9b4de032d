package yamlfile

import (
	"encoding/json"
	"regexp"
	"strconv"
	"strings"
)

// masks hides from the parser what it would refuse or misread, behind private-use characters:
//   - control characters, such as the ESC of a script that prints in color;
//   - NEL and the Unicode separators, which are line breaks in YAML 1.1 but text in YAML 1.2 and JSON;
//   - escaped surrogate pairs, which is how Python's json module writes an emoji.
//
// It also hides the private-use characters themselves, raw or escaped, so that none is mistaken for a mask.
type masks struct{ hidden []string }

const (
	firstMask = 0x100000
	lastMask  = 0x10fffd
)

var needsMask = regexp.MustCompile(`\\\\|\\u[dD][89abAB][[:xdigit:]]{2}\\u[dD][c-fC-F][[:xdigit:]]{2}|\\U0010[[:xdigit:]]{4}|` +
	`[\x01-\x08\x0b-\x1f\x7f-\x{9f}\x{2028}\x{2029}\x{feff}\x{fffe}\x{ffff}\x{100000}-\x{10ffff}]`)

// hide reports false if there are not enough masks.
func (m *masks) hide(text string) ([]byte, bool) {
	if json.Valid([]byte(text)) {
		text = strings.ReplaceAll(text, "\t", " ") // JSON allows tabs only between tokens, and YAML not everywhere there.
	}
	if !strings.ContainsFunc(text, func(r rune) bool { return r == '\\' || r > '~' || r < ' ' && r != '\n' }) {
		return []byte(text), true
	}
	index := map[string]int{}
	text = needsMask.ReplaceAllStringFunc(text, func(s string) string {
		if s == `\\` { // Matched only so that its second half does not start an escape.
			return s
		}
		if _, known := index[s]; !known {
			index[s], m.hidden = len(m.hidden), append(m.hidden, s)
		}
		return string(rune(firstMask + index[s]))
	})
	return []byte(text), len(m.hidden) <= lastMask-firstMask
}

// reveal restores the value of a scalar. Escapes count only in double quotes.
func (m *masks) reveal(value string, isDoubleQuoted bool) string {
	if len(m.hidden) == 0 {
		return value
	}
	var b strings.Builder
	for _, r := range value {
		if r < firstMask || int(r-firstMask) >= len(m.hidden) {
			b.WriteRune(r)
			continue
		}
		s := m.hidden[r-firstMask]
		switch { // The pattern admits only valid escapes.
		case isDoubleQuoted && strings.HasPrefix(s, `\u`):
			_ = json.Unmarshal([]byte(`"`+s+`"`), &s)
		case isDoubleQuoted && strings.HasPrefix(s, `\U`):
			s, _ = strconv.Unquote(`"` + s + `"`)
		}
		b.WriteString(s)
	}
	return b.String()
}
