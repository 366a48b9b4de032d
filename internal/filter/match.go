package filter

import (
	"slices"
	"strings"
)

// Matches evaluates an expression, given the result of each test.
func Matches(e Expr, passes func(Test) bool) bool {
	switch e := e.(type) {
	case And:
		return !slices.ContainsFunc(e, func(e Expr) bool { return !Matches(e, passes) })
	case Or:
		return slices.ContainsFunc(e, func(e Expr) bool { return Matches(e, passes) })
	case Not:
		return !Matches(e.Expr, passes)
	case Test:
		return passes(e)
	}
	return true
}

// PassesText applies a test of a Text, a Word or a Name to a value.
func (t Test) PassesText(value string) bool {
	if t.Op == Has {
		return t.Text != "" && strings.Contains(value, t.Text)
	}
	return value == t.Text
}

// PassesNumber applies a test of a Number or a Time to a value.
func (t Test) PassesNumber(value int64) bool {
	switch t.Op {
	case Less:
		return value < t.Number
	case AtMost:
		return value <= t.Number
	case More:
		return value > t.Number
	case AtLeast:
		return value >= t.Number
	}
	return value == t.Number
}
