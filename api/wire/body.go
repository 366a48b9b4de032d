package wire

import (
	"bytes"
	"encoding/json"
	"errors"
	"strings"
	"unicode/utf8"

	jsonv2 "github.com/go-json-experiment/json"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/text/fastjson"
)

// Parse reads a body of JSON whose arrays and objects stand in each other at most
// deepest levels.
func Parse(raw []byte, deepest int) (body any, err error) {
	if !utf8.Valid(raw) {
		return nil, hcp.Errorf(hcp.CodeInvalidRequest, "bad_json", "the body is not valid UTF-8")
	}
	// Most bodies have too few brackets to need a closer look.
	if bytes.Count(raw, []byte("{"))+bytes.Count(raw, []byte("[")) > deepest && nesting(raw) > deepest {
		return nil, hcp.Errorf(hcp.CodeInvalidRequest, "too_deep", "the body is nested deeper than %d levels", deepest)
	}
	if jsonv2.Unmarshal(raw, &body) == nil { // It is faster and stricter, so what it refuses gets a second look.
		return body, nil
	}
	if err := json.Unmarshal(raw, &body); err != nil {
		e := hcp.Errorf(hcp.CodeInvalidRequest, "bad_json", "the body is not valid JSON")
		if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
			e = e.WithDetail("offset", syntax.Offset)
		}
		return nil, e
	}
	return body, nil
}

// nesting is how deep arrays and objects stand in each other, without reading them.
func nesting(raw []byte) (deepest int) {
	depth, inText, isEscaped := 0, false, false
	for _, b := range raw {
		switch {
		case isEscaped:
			isEscaped = false
		case inText && b == '\\':
			isEscaped = true
		case b == '"':
			inText = !inText
		case inText:
		case b == '{' || b == '[':
			depth++
			deepest = max(deepest, depth)
		case b == '}' || b == ']':
			depth--
		}
	}
	return deepest
}

// Decode fills v from a body that was checked; an empty one leaves it as it is.
func Decode(raw []byte, v any) error {
	if len(raw) == 0 {
		return nil
	}
	if fastjson.Unmarshal(raw, v) == nil { // Only encoding/json says which field is wrong.
		return nil
	}
	if err := json.Unmarshal(raw, v); err != nil {
		e := hcp.Errorf(hcp.CodeInvalidRequest, "invalid_body", "the body does not match the schema of this request")
		if t, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
			e.Fields = []hcp.FieldError{{Pointer: "/" + strings.ReplaceAll(t.Field, ".", "/"), Reason: "wrong_type", Detail: "the value has the wrong type for this field"}}
		}
		return e
	}
	return nil
}

// BadField refuses one field of a body (a JSON pointer) or, behind a ?, of the query.
func BadField(pointer, reason, detail string) error {
	return hcp.InvalidField(pointer, reason, detail)
}
