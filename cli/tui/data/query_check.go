package data

import (
	"strings"

	"github.com/lotuscloud/hcp/internal/filter"
)

// set adds key=value to the query, or returns why it cannot.
func (q Query) set(key, value string) (wrong string) {
	if wrong = q.checkPair(key, value); wrong == "" {
		q[key] = value
	}
	return wrong
}

// checkPair returns why key=value cannot be added to the query, or "" if it can. A pair
// that was dropped or read differently would show more rows than the user asked for.
func (q Query) checkPair(key, value string) string {
	label, labelValue, isSelector := strings.Cut(value, "=")
	switch old, isSet := q[key]; {
	case value == "":
		return key + "= has no value; add one or remove it"
	case isSet && old != value:
		return key + " is given twice; use an expression with AND or OR"
	case key == "label" && (!isSelector || label == ""):
		return "a label selector must be key=value; use labels:KEY for every VM that has the label"
	case key == "label":
		return filter.CheckSelector(label, labelValue)
	case filter.HasQuote(value):
		return key + `= takes no quotes; remove them, or use the expression ` + key + ` = "VALUE"`
	}
	return ""
}

// checkWord returns why a search word is ambiguous, or "" if it is not. A quoted word is
// in almost no row, so excluding it would exclude nothing.
func checkWord(word string) string {
	if strings.HasPrefix(word, "!") && filter.HasQuote(word) {
		return "a word after ! takes no quotes; remove them"
	}
	return ""
}
