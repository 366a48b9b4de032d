package controllers

import (
	"slices"
	"strconv"
	"strings"
)

// selector matches everything if it is empty, and nothing if it is nil.
type selector struct {
	MatchLabels      map[string]string
	MatchExpressions []requirement
}

type requirement struct {
	Key, Operator string
	Values        []string
}

func (s *selector) matches(labels map[string]string) bool {
	if s == nil {
		return false
	}
	for key, wanted := range s.MatchLabels {
		if value, ok := labels[key]; !ok || value != wanted {
			return false
		}
	}
	return meetsAll(s.MatchExpressions, labels)
}

func meetsAll(list []requirement, labels map[string]string) bool {
	return !slices.ContainsFunc(list, func(r requirement) bool { return !r.isMet(labels) })
}

func (r requirement) isMet(labels map[string]string) bool {
	value, exists := labels[r.Key]
	switch r.Operator {
	case "In":
		return exists && slices.Contains(r.Values, value)
	case "NotIn":
		return !exists || !slices.Contains(r.Values, value)
	case "Exists":
		return exists
	case "DoesNotExist":
		return !exists
	}
	number, numberErr := strconv.Atoi(value)
	bound, boundErr := strconv.Atoi(strings.Join(r.Values, ","))
	return numberErr == nil && boundErr == nil && (r.Operator == "Gt" && number > bound || r.Operator == "Lt" && number < bound)
}
