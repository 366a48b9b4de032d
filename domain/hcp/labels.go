package hcp

import (
	"regexp"
	"strings"
	"unicode/utf8"
)

const (
	maxLabels     = 64
	maxLabelValue = 255
)

var labelKey = regexp.MustCompile(`^[A-Za-z0-9]([A-Za-z0-9._/-]{0,61}[A-Za-z0-9])?$`)

// CheckLabels validates the labels field of a request.
func CheckLabels(labels map[string]string) error {
	if len(labels) > maxLabels {
		return InvalidField("/labels", "too_many", "a resource can have at most 64 labels")
	}
	for k, v := range labels {
		if !labelKey.MatchString(k) {
			return InvalidField("/labels", "invalid_label", "a label key must be 1 to 63 letters and digits, optionally separated by . _ / or -")
		}
		if utf8.RuneCountInString(v) > maxLabelValue || strings.ContainsFunc(v, IsHidden) {
			return InvalidField("/labels", "invalid_label", "a label value can be at most 255 characters and cannot contain control or invisible characters")
		}
	}
	return nil
}
