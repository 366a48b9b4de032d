// Package fastjson gives the results of encoding/json with the faster implementation that is to replace it in the
// standard library. Only the errors differ, and the replacement for invalid UTF-8 is not escaped.
// Start reading at Marshal.
package fastjson

import (
	"bytes"
	"sync"

	"github.com/go-json-experiment/json"
	legacy "github.com/go-json-experiment/json/v1"
)

// options leave out the old errors, which need an extra pass over the input.
var options = json.JoinOptions(legacy.DefaultOptionsV1(), legacy.ReportErrorsWithLegacySemantics(false))

// Marshal encodes v.
func Marshal(v any) ([]byte, error) { return json.Marshal(v, options) }

var buffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// maxPooled is the size of the largest buffer that is used again.
const maxPooled = 64 << 10

// Encode is Marshal without a copy. The document is valid only until use returns.
func Encode(v any, use func(doc []byte)) error {
	buffer := buffers.Get().(*bytes.Buffer)
	buffer.Reset()
	if err := json.MarshalWrite(buffer, v, options); err != nil {
		return err
	}
	use(buffer.Bytes())
	if buffer.Cap() <= maxPooled {
		buffers.Put(buffer)
	}
	return nil
}

// Unmarshal decodes data into v.
func Unmarshal(data []byte, v any) error { return json.Unmarshal(data, v, options) }
