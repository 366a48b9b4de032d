package rest

import (
	"fmt"
	"strings"
)

// maxWarningBytes keeps the headers within the 4 KiB that nginx buffers by default.
const maxWarningBytes = 2048

// warningHeaders returns the values of v1.WarningHeader.
func warningHeaders(warnings []string) (values []string) {
	size := 0
	for i, warning := range warnings {
		value := escapeWarning(warning)
		size += len(value)
		if size > maxWarningBytes {
			return append(values, fmt.Sprintf("further warnings were omitted (%d)", len(warnings)-i))
		}
		values = append(values, value)
	}
	return values
}

// escapeWarning percent-encodes only what a header cannot carry, so that people can read the rest.
func escapeWarning(text string) string {
	var escaped strings.Builder
	for _, b := range []byte(text) {
		if b < ' ' || b > '~' || b == '%' {
			fmt.Fprintf(&escaped, "%%%02X", b)
		} else {
			escaped.WriteByte(b)
		}
	}
	return escaped.String()
}
