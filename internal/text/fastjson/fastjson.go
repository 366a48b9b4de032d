// Package fastjson gives the results of encoding/json with the faster implementation that is to replace it in the
// standard library. Only the errors differ, and the replacement for invalid UTF-8 is not escaped.
// Start reading at Marshal.
package fastjson

import (
	"github.com/go-json-experiment/json"
	legacy "github.com/go-json-experiment/json/v1"
)

// options leave out the old errors, which need an extra pass over the input.
var options = json.JoinOptions(legacy.DefaultOptionsV1(), legacy.ReportErrorsWithLegacySemantics(false))

// Marshal encodes v.
func Marshal(v any) ([]byte, error) { return json.Marshal(v, options) }

// Unmarshal decodes data into v.
func Unmarshal(data []byte, v any) error { return json.Unmarshal(data, v, options) }
