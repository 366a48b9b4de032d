package contract

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Values is what one parameter accepts.
type Values struct {
	Description string
	Contains    func(string) bool
	// IsKnown is a stricter test for a value that a request sets. It is optional. A value that is in force stays valid.
	IsKnown func(string) bool
}

var (
	// Servers read a leading zero as octal.
	whole   = regexp.MustCompile(`^(0|[1-9][0-9]{0,9})([A-Za-z]*)$`)
	decimal = regexp.MustCompile(`^([0-9]{1,9}(?:\.[0-9]{1,9})?)([A-Za-z]*)$`)
)

// Or adds a value.
func (v Values) Or(special string) Values {
	return Values{Description: v.Description + ", or " + special, Contains: func(s string) bool { return s == special || v.Contains(s) }}
}

// OneOf accepts exactly these texts.
func OneOf(choices ...string) Values {
	return Values{Description: "one of " + strings.Join(choices, ", "), Contains: func(s string) bool { return slices.Contains(choices, s) }}
}

// Integer accepts those from low to high, which are not negative.
func Integer(low, high string) Values {
	return between("an integer", whole, map[string]float64{"": 1}, low, high)
}

// Number is Integer with decimals.
func Number(low, high string) Values {
	return between("a number", decimal, map[string]float64{"": 1}, low, high)
}

// WithUnit is Integer with one of the units, which names lists for messages.
func WithUnit(names string, units map[string]float64, low, high string) Values {
	return between("an integer with a unit ("+names+")", whole, units, low, high)
}

func between(what string, syntax *regexp.Regexp, units map[string]float64, low, high string) Values {
	const invalid = -1 // below every range
	parse := func(s string) float64 {
		parts := syntax.FindStringSubmatch(s)
		if parts == nil || units[parts[2]] == 0 {
			return invalid
		}
		n, _ := strconv.ParseFloat(parts[1], 64)
		return n * units[parts[2]]
	}
	return Values{
		Description: fmt.Sprintf("%s from %s to %s", what, low, high),
		Contains:    func(s string) bool { return parse(low) <= parse(s) && parse(s) <= parse(high) },
	}
}
