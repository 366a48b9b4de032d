package sqlite

import (
	"regexp"
	"strconv"
)

// literalOrParameter matches string literals too, so that their text is left alone.
var literalOrParameter = regexp.MustCompile(`'[^']*'|\$\d+`)

// withoutNames replaces $1, $2 and so on with question marks, if each occurs once and in order. The driver looks
// up the name of every parameter in every execution, in time that is linear in the number of names.
func withoutNames(query string) string {
	n, isInOrder := 0, true
	plain := literalOrParameter.ReplaceAllStringFunc(query, func(match string) string {
		if match[0] != '$' {
			return match
		}
		n++
		isInOrder = isInOrder && match[1:] == strconv.Itoa(n)
		return "?"
	})
	if isInOrder {
		return plain
	}
	return query
}
