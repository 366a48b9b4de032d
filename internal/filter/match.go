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

// Split returns the terms of an expression's outer AND that have no test that is so, and those that have one.
func Split(e Expr, so func(Test) bool) (without, with Expr) {
	terms, isAnd := e.(And)
	if !isAnd && e != nil {
		terms = And{e}
	}
	for _, term := range terms {
		if Any(term, so) {
			with = Both(with, term)
		} else {
			without = Both(without, term)
		}
	}
	return without, with
}

// Both returns a AND b. Either may be nil.
func Both(a, b Expr) Expr {
	switch {
	case a == nil:
		return b
	case b == nil:
		return a
	}
	return And{a, b}
}
