package vaultapi

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-json-experiment/json/jsontext"
)

// params are the parameters that have not been read yet. As in Vault, a number or a boolean may be a string, which is how the
// CLI sends it. No error quotes a value, because it may be a secret.
type params map[string]json.RawMessage

func readParams(rawQuery string, body []byte) (params, error) {
	query, err := url.ParseQuery(rawQuery)
	if err != nil {
		return nil, invalid("the query is malformed; percent-encode its special characters")
	}
	p := params{}
	for name := range query {
		p[name], _ = json.Marshal(query.Get(name)) // Strings always encode.
	}
	body = bytes.TrimSpace(body)
	if len(body) > 0 && string(body) != "null" && !p.split(body) { // vault write -f sends null.
		return nil, invalid("failed to parse JSON input: the body must be a JSON object")
	}
	return p, nil
}

// split adds the members of a JSON object without copying their values. It reports whether raw is one valid object.
func (p params) split(raw []byte) bool {
	d := jsontext.NewDecoder(bytes.NewBuffer(raw), jsontext.AllowDuplicateNames(true))
	if first, err := d.ReadToken(); err != nil || first.Kind() != '{' {
		return false
	}
	for {
		token, err := d.ReadToken()
		if err != nil {
			return false
		} else if token.Kind() == '}' {
			_, err = d.ReadToken()
			return errors.Is(err, io.EOF)
		}
		name := token.String()
		value, err := d.ReadValue()
		if err != nil {
			return false
		}
		end := int(d.InputOffset())
		p[name] = raw[end-len(value) : end : end]
	}
}

// take removes a parameter. It returns nil for one that is absent or null.
func (p params) take(name string) json.RawMessage {
	raw := p[name]
	delete(p, name)
	if string(raw) == "null" {
		return nil
	}
	return raw
}

// join encodes fields whose names need no escaping. It is much cheaper than an encoder, which would validate the values again.
func (p params) join() encoded {
	size := len("{}")
	for name, value := range p {
		size += len(`"":,`) + len(name) + len(value)
	}
	out := append(make(encoded, 0, size), '{')
	for name, value := range p {
		if len(out) > 1 {
			out = append(out, ',')
		}
		out = append(append(out, `"`+name+`":`...), value...)
	}
	return append(out, '}')
}

func textOf(raw json.RawMessage) (text string) {
	if json.Unmarshal(raw, &text) != nil {
		return string(raw)
	}
	return text
}

func (p params) text(name string) string { return textOf(p.take(name)) }

func (p params) boolean(name string) (value, isGiven bool, err error) {
	text := p.text(name)
	if value, err = strconv.ParseBool(text); err != nil && text != "" {
		return false, false, invalid("%s must be true or false", name)
	}
	return value, text != "", nil
}

// count reads a number that is not negative. An empty string is refused, because an unset variable must not turn off a check.
func (p params) count(name string) (value int, isGiven bool, err error) {
	raw := p.take(name)
	if raw == nil {
		return 0, false, nil
	}
	if value, err = strconv.Atoi(textOf(raw)); err != nil || value < 0 {
		return 0, false, invalid("%s must be a whole number of at least 0", name)
	}
	return value, true, nil
}

const day = 24 * time.Hour

// days reads a duration, which is a number of seconds or has a unit.
func (p params) days(name string) (days int, isGiven bool, err error) {
	text := p.text(name)
	if text == "" {
		return 0, false, nil
	}
	if days, err := strconv.Atoi(strings.TrimSuffix(text, "d")); err == nil && strings.HasSuffix(text, "d") {
		return days, true, nil
	}
	if _, err := strconv.Atoi(text); err == nil {
		text += "s"
	}
	period, err := time.ParseDuration(text)
	if err != nil || period%day != 0 {
		return 0, false, invalid("%s must be a whole number of days, such as 720h or 30d", name)
	}
	return int(period / day), true, nil
}

// nested reads a JSON object. It returns nil if there is none.
func (p params) nested(name string) (inner params, _ error) {
	if raw := p.take(name); raw != nil && json.Unmarshal(raw, &inner) != nil {
		return nil, invalid("%s must be a JSON object", name)
	}
	return inner, nil
}

// otherDefaults are the defaults of Vault that are not zero, for parameters that HCP does not implement everywhere.
var otherDefaults = map[string]string{
	"type":                   "aes256-gcm96",
	"hash_algorithm":         "sha2-256",
	"algorithm":              "sha2-256",
	"marshaling_algorithm":   "asn1",
	"signature_algorithm":    "pss",
	"salt_length":            "auto",
	"min_decryption_version": "1",
}

func isZero(text string) bool {
	return slices.Contains([]string{"", "0", "0s", "false", "[]", "{}"}, text)
}

// refuseRest refuses a parameter that nothing has read, unless it has its default value. Clients send many of those.
func (p params) refuseRest() error {
	for _, name := range slices.Sorted(maps.Keys(p)) {
		if text := textOf(p[name]); !isZero(text) && text != otherDefaults[name] {
			return invalid("HCP does not implement the parameter %.64q here; omit it, or give it its default value", name)
		}
	}
	return nil
}
