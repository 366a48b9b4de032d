package data

import (
	"maps"
	"slices"
	"strings"
)

// Query selects rows. Keys are those of the view's Filters, answered by the server, and
// the ones below.
type Query map[string]string

const (
	// Text are words that are looked for in the rows that are here.
	Text = "text"
	// Names are words that the server looks for in the names of all rows.
	Names = "names"
	// Expression is a filter in the server's own language.
	Expression = "filter"
	// Order is the order that the server is asked for.
	Order = "order_by"
)

// operators tell an expression from words.
var operators = []string{" = ", "!=", " < ", " > ", " <= ", " >= ", " AND ", " OR ", "NOT ", "labels.", ":"}

// ParseQuery reads what was typed behind "/": words such as state=running, -l tier=web,
// !stopped, web. A word that is one of the view's states is taken as state=. What the
// server cannot filter by is an error in words.
func (v View) ParseQuery(typed string) (q Query, wrong string) {
	q = Query{}
	if v.HasSearch && slices.ContainsFunc(operators, func(o string) bool { return strings.Contains(typed, o) }) {
		return Query{Expression: strings.TrimSpace(typed)}, ""
	}
	var rest []string
	for word := range strings.FieldsSeq(strings.ReplaceAll(typed, "-l ", "label=")) {
		key, value, isPair := strings.Cut(word, "=")
		switch {
		case !isPair && slices.Contains(v.States, word):
			wrong = q.set("state", word)
		case !isPair:
			wrong, rest = checkWord(word), append(rest, word)
		case slices.Contains(v.Filters, key):
			wrong = q.set(key, value)
		case slices.Contains(v.Filters, "label"):
			wrong = q.set("label", word)
		case len(v.Filters) == 0:
			return nil, v.Name + " supports only text search"
		default:
			return nil, v.Name + " cannot be filtered by " + key + "; valid filters are " + strings.Join(v.Filters, ", ")
		}
		if wrong != "" {
			return nil, wrong
		}
	}
	if len(rest) > 0 {
		q[Text] = strings.Join(rest, " ")
	}
	return q, ""
}

// String is the query as it may be typed again.
func (q Query) String() string {
	var words []string
	for _, k := range slices.Sorted(maps.Keys(q)) {
		switch k {
		case Text, Expression:
			words = append(words, q[k])
		case "label":
			words = append(words, "-l "+q[k])
		default:
			words = append(words, k+"="+q[k])
		}
	}
	return strings.Join(words, " ")
}

// Matches reports whether the row holds every word of the text, and none behind a "!".
func (r Row) Matches(text string) bool {
	for word := range strings.FieldsSeq(strings.ToLower(text)) {
		word, isWithout := strings.CutPrefix(word, "!")
		has := strings.Contains(strings.ToLower(r.Name+" "+r.ID), word) ||
			slices.ContainsFunc(r.Cells, func(c Cell) bool { return strings.Contains(strings.ToLower(c.Text), word) })
		if word != "" && has == isWithout {
			return false
		}
	}
	return true
}

// byName is the server's expression for words in names: "web !old" is name:web AND NOT name:old.
func byName(text string) string {
	var parts []string
	for word := range strings.FieldsSeq(strings.NewReplacer(`"`, "", `\`, "").Replace(text)) {
		word, isWithout := strings.CutPrefix(word, "!")
		part := `name:"` + word + `"`
		if isWithout {
			part = "NOT " + part
		}
		if word != "" {
			parts = append(parts, part)
		}
	}
	return strings.Join(parts, " AND ")
}
