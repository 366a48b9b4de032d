// Package filter reads the expressions that select rows of a list, such as
//
//	state = "running" AND (labels.tier = web OR created_at > 2026-12-01)
//
// and hands them on as a tree of typed tests. It may not know which lists there are,
// nor how they are stored: the fields come from whoever calls. Start reading at Parse.
package filter

import (
	"slices"
	"strconv"
)

// Kind is what values a field takes, and with which operators.
type Kind string

const (
	Text   Kind = "text"      // = != and : for a part of it
	Word   Kind = "word"      // = != and one of a few words
	Name   Kind = "reference" // = != and the name, id or LRN of a thing
	Number Kind = "number"    // = != < <= > >=
	Time   Kind = "time"      // < <= > >=
	Map    Kind = "map"       // field.key as text, field:key for having the key
)

// Field is what a list can be searched by.
type Field struct {
	Name  string
	Kind  Kind
	Words []string // of a Word
}

// Expr is an expression: And, Or, Not or Test; nil selects everything.
type Expr interface{ isExpr() }

// And, Or and Not join other expressions; And and Or have two or more.
type (
	And []Expr
	Or  []Expr
	Not struct{ Expr Expr }
)

// Op compares a field with a value.
type Op string

const (
	Is      Op = "="
	Has     Op = ":" // a text has the value inside; a map has the key
	Less    Op = "<"
	AtMost  Op = "<="
	More    Op = ">"
	AtLeast Op = ">="
)

// Test is one comparison. != is Not of Is.
type Test struct {
	Field  string
	Kind   Kind   // of the field
	Key    string // in a Map
	Op     Op
	Text   string // of Text, Word, Name and Map
	Number int64  // of Number; of Time, microseconds since 1970
}

func (And) isExpr()  {}
func (Or) isExpr()   {}
func (Not) isExpr()  {}
func (Test) isExpr() {}

// Any reports whether the expression has a test that is so.
func Any(e Expr, so func(Test) bool) bool {
	inside := func(e Expr) bool { return Any(e, so) }
	switch e := e.(type) {
	case And:
		return slices.ContainsFunc(e, inside)
	case Or:
		return slices.ContainsFunc(e, inside)
	case Not:
		return inside(e.Expr)
	case Test:
		return so(e)
	}
	return false
}

// Rewrite is the expression with each test replaced by what change makes of it. The
// first error ends it.
func Rewrite(e Expr, change func(Test) (Test, error)) (Expr, error) {
	each := func(list []Expr) ([]Expr, error) {
		out := slices.Clone(list)
		for i := range out {
			var err error
			if out[i], err = Rewrite(out[i], change); err != nil {
				return nil, err
			}
		}
		return out, nil
	}
	switch e := e.(type) {
	case And:
		out, err := each(e)
		return And(out), err
	case Or:
		out, err := each(e)
		return Or(out), err
	case Not:
		inner, err := Rewrite(e.Expr, change)
		return Not{inner}, err
	case Test:
		return change(e)
	}
	return nil, nil
}

// Error says what is wrong with an expression, and where: the character, from 1 on. It
// repeats nothing of the expression.
type Error struct {
	At   int
	Text string
}

func (e *Error) Error() string { return "at character " + strconv.Itoa(e.At) + ": " + e.Text }
