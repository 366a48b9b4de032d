package hcp

import (
	"fmt"
	"io"
	"log/slog"
)

// Secret is a string that cannot print: every way of formatting, marshalling or
// logging it gives "[secret]". Reveal is the one way out, easy to find.
// It must not be the key of a map: encoding/json writes such keys as they are.
type Secret string

// SecretBytes is Secret for bytes; whoever needs them takes them as []byte.
type SecretBytes []byte

const secretMask = "[secret]"

// Reveal returns the text. Callers hand it to the one place that needs it.
func (s Secret) Reveal() string { return string(s) }

func (s Secret) String() string   { return secretMask }
func (s Secret) GoString() string { return secretMask }

// Format catches every verb, %x and %d included.
func (s Secret) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, secretMask) }

func (s Secret) MarshalJSON() ([]byte, error) { return []byte(`"` + secretMask + `"`), nil }
func (s Secret) MarshalText() ([]byte, error) { return []byte(secretMask), nil }
func (s Secret) LogValue() slog.Value         { return slog.StringValue(secretMask) }

func (s SecretBytes) String() string               { return secretMask }
func (s SecretBytes) GoString() string             { return secretMask }
func (s SecretBytes) Format(f fmt.State, _ rune)   { _, _ = io.WriteString(f, secretMask) }
func (s SecretBytes) MarshalJSON() ([]byte, error) { return []byte(`"` + secretMask + `"`), nil }
func (s SecretBytes) MarshalText() ([]byte, error) { return []byte(secretMask), nil }
func (s SecretBytes) LogValue() slog.Value         { return slog.StringValue(secretMask) }
