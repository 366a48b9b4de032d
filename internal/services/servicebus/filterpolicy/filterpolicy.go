// Package filterpolicy matches the attributes of a message against a filter policy in the language of Amazon SNS.
package filterpolicy

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/go-json-experiment/json/jsontext"

	v1 "github.com/lotuscloud/hcp/api/v1"
)

// maxConditions bounds the work for one message.
const maxConditions = 150

// Policy has the conditions of each attribute, one of which must hold. The zero value matches every message.
type Policy map[string][]condition

// condition gets the values of an attribute, which are nil if a message lacks it.
type condition func(values []any) bool

// test gets a string, a number, a bool or nil.
type test func(value any) bool

// Parse returns the zero Policy for an empty text.
func Parse(text string) (Policy, error) {
	if text == "" {
		return nil, nil
	}
	var written map[string]any
	// Only IsValid refuses a repeated name.
	if !jsontext.Value(text).IsValid() || decode(text, &written) != nil || written == nil {
		return nil, errors.New("it must be a JSON object that names each attribute once")
	}
	policy, total := Policy{}, 0
	for _, name := range slices.Sorted(maps.Keys(written)) {
		list, _ := written[name].([]any)
		switch total += len(list); {
		case name == "$or":
			return nil, errors.New("HCP does not implement $or; use one subscription for each alternative")
		case len(list) == 0:
			return nil, fmt.Errorf("%.40q needs a list of at least one value or condition", name)
		case total > maxConditions:
			return nil, fmt.Errorf("it has more than %d values and conditions", maxConditions)
		}
		for _, item := range list {
			c, err := parseCondition(item)
			if err != nil {
				return nil, fmt.Errorf("%.40q: %w", name, err)
			}
			policy[name] = append(policy[name], c)
		}
	}
	return policy, nil
}

// decode keeps each number as a json.Number, because a float64 would round an ID to that of its neighbor.
func decode(text string, into any) error {
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	return decoder.Decode(into)
}

func parseCondition(item any) (condition, error) {
	if object, _ := item.(map[string]any); len(object) == 1 {
		if exists, is := object["exists"].(bool); is {
			return func(values []any) bool { return (values != nil) == exists }, nil
		}
	}
	t, err := parseTest(item)
	return func(values []any) bool { return slices.ContainsFunc(values, t) }, err
}

func parseTest(item any) (test, error) {
	switch item := item.(type) {
	case nil, string, bool:
		return func(value any) bool { return value == item }, nil
	case json.Number:
		return parseRange([]any{"=", item})
	case map[string]any:
		for operator, operand := range item {
			if len(item) == 1 {
				return parseOperator(operator, operand)
			}
		}
	}
	return nil, errors.New("a condition must be a value, or an object with one operator")
}

func parseOperator(operator string, operand any) (test, error) {
	switch operator {
	case "prefix":
		return parseText(operator, operand, strings.HasPrefix)
	case "suffix":
		return parseText(operator, operand, strings.HasSuffix)
	case "equals-ignore-case":
		return parseText(operator, operand, strings.EqualFold)
	case "numeric":
		return parseRange(operand)
	case "anything-but":
		return parseExclusion(operand)
	case "exists":
		return nil, errors.New("exists takes true or false, and cannot be negated")
	}
	return nil, fmt.Errorf("HCP does not implement the operator %.40q", operator)
}

func parseText(operator string, operand any, matches func(value, operand string) bool) (test, error) {
	want, isText := operand.(string)
	if !isText {
		return nil, fmt.Errorf("%s takes a string", operator)
	}
	return func(value any) bool {
		text, isText := value.(string)
		return isText && matches(text, want)
	}, nil
}

func parseExclusion(operand any) (test, error) {
	list, isList := operand.([]any)
	if !isList {
		list = []any{operand}
	}
	if len(list) == 0 || len(list) > maxConditions {
		return nil, fmt.Errorf("anything-but takes from 1 to %d values", maxConditions)
	}
	var excluded []test
	for _, item := range list {
		t, err := parseTest(item)
		if err != nil {
			return nil, err
		}
		excluded = append(excluded, t)
	}
	return func(value any) bool { return !slices.ContainsFunc(excluded, func(t test) bool { return t(value) }) }, nil
}

func parseRange(operand any) (test, error) {
	malformed := errors.New(`numeric takes one or two comparisons, as in [">", 0, "<=", 150]`)
	list, _ := operand.([]any)
	if len(list) != 2 && len(list) != 4 {
		return nil, malformed
	}
	var bounds []func(number) bool
	for pair := range slices.Chunk(list, 2) {
		sign, _ := pair[0].(string)
		written, isNumber := pair[1].(json.Number)
		if !isNumber || !slices.Contains([]string{"=", "<", "<=", ">", ">="}, sign) {
			return nil, malformed
		}
		limit := parseNumber(written.String())
		bounds = append(bounds, func(n number) bool {
			order := n.compare(limit)
			return order < 0 && sign[0] == '<' || order > 0 && sign[0] == '>' || order == 0 && strings.HasSuffix(sign, "=")
		})
	}
	return func(value any) bool {
		n, isNumber := value.(number)
		return isNumber && bounds[0](n) && bounds[len(bounds)-1](n)
	}, nil
}

// Matches reports whether every attribute of the policy has a condition that holds.
func (p Policy) Matches(attributes map[string]v1.MessageAttribute) bool {
	for name, conditions := range p {
		values := valuesOf(attributes[name])
		if !slices.ContainsFunc(conditions, func(holds condition) bool { return holds(values) }) {
			return false
		}
	}
	return true
}

// IsArray reports whether the value of an attribute of that type is a JSON array.
func IsArray(attributeType string) bool {
	return attributeType == "String.Array" || attributeType == "Number.Array"
}

// valuesOf has none for binary data, which SNS ignores too.
func valuesOf(a v1.MessageAttribute) (values []any) {
	switch base, _, _ := strings.Cut(a.Type, "."); {
	case a.Value == "", base == "Binary":
	case IsArray(a.Type):
		_ = decode(a.Value, &values) // A send has checked it.
		for i, item := range values {
			if written, isNumber := item.(json.Number); isNumber {
				values[i] = parseNumber(written.String())
			}
		}
	case base == "Number":
		values = []any{parseNumber(a.Value)}
	default:
		values = []any{a.Value}
	}
	return values
}
