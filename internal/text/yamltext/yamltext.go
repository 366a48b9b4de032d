// Package yamltext writes YAML, and is the only thing of HCP that does: what a tenant
// wrote into a name or a description must never become a line, a key or a document of
// its own, however a reader of YAML understands it.
//
// A string stands there as it is only where it is a plain word or sentence. Every other
// one is in double quotes on one line, with all that does not print escaped.
package yamltext

import (
	"bytes"
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// FromJSON is one JSON value as a YAML document, its keys in the same order. It ends with
// a newline.
func FromJSON(raw []byte) ([]byte, error) {
	if !json.Valid(raw) { // bounds the depth, too
		return nil, json.Unmarshal(raw, new(any))
	}
	w := &writer{in: json.NewDecoder(bytes.NewReader(raw))}
	w.in.UseNumber()
	err := w.value(top, 0)
	return w.out.Bytes(), err
}

// Join is several documents as one text.
func Join(documents [][]byte) []byte { return bytes.Join(documents, []byte("---\n")) }

// place is what a value stands behind.
type place int

const (
	top  place = iota
	key        // "name:"
	dash       // "-"
)

type writer struct {
	in  *json.Decoder
	out bytes.Buffer
}

// value writes the next one, behind what stands at the column.
func (w *writer) value(behind place, column int) error {
	t, err := w.in.Token()
	if err != nil {
		return err
	}
	open, isBlock := t.(json.Delim)
	switch {
	case isBlock && w.in.More():
		return w.block(open, behind, column)
	case behind != top:
		w.out.WriteByte(' ')
	}
	switch t := t.(type) {
	case json.Delim:
		w.out.WriteString(map[json.Delim]string{'{': "{}", '[': "[]"}[t])
		_, err = w.in.Token()
	case string:
		w.out.WriteString(text(t))
	case json.Number:
		w.out.WriteString(t.String())
	case bool:
		w.out.WriteString(strconv.FormatBool(t))
	default:
		w.out.WriteString("null")
	}
	w.out.WriteByte('\n')
	return err
}

// block writes the fields of a mapping or the items of a list, one a line.
func (w *writer) block(open json.Delim, behind place, column int) error {
	switch behind {
	case key:
		w.out.WriteByte('\n')
	case dash:
		w.out.WriteByte(' ')
	}
	if behind == dash || behind == key && open == '{' {
		column += 2
	}
	for first := behind != key; w.in.More(); first = false {
		if !first {
			w.out.WriteString(strings.Repeat(" ", column))
		}
		next := dash
		if open == '{' {
			name, err := w.in.Token()
			if err != nil {
				return err
			}
			next = key
			w.out.WriteString(text(name.(string)) + ":") // a key of JSON is always text
		} else {
			w.out.WriteByte('-')
		}
		if err := w.value(next, column); err != nil {
			return err
		}
	}
	_, err := w.in.Token()
	return err
}

// plain begins with a letter, so that it is no number, date or sign of YAML, and has no
// blank at its end and none behind a colon.
var plain = regexp.MustCompile(`^[A-Za-z](?:[A-Za-z0-9_./@+,;()-]|[ :][A-Za-z0-9_./@+,;()-])*$`)

// words that some reader takes for something else than text.
var words = []string{"null", "true", "false", "yes", "no", "on", "off", "y", "n"}

func text(s string) string {
	if plain.MatchString(s) && !slices.Contains(words, strings.ToLower(s)) {
		return s
	}
	return strconv.Quote(s) // all its escapes are those of YAML, too
}
