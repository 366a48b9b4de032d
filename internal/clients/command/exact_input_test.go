package command

import (
	"context"
	"errors"
	"strings"
	"testing"
)

func TestTypedInputEndsWithCtrlD(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]struct {
		text string
		err  error
	}{
		"word\x04":          {text: "word"},
		"word\r\x04":        {text: "word"},
		"a\rb\r\x04":        {text: "a\nb\n"},
		"\x7fwä\x7fo\x04":   {text: "wo"},
		"word\x03":          {err: context.Canceled},
		"123456789\x7f\x04": {err: tooLarge(8)},
	} {
		if got, err := readTyped(strings.NewReader(keys), 8); string(got) != want.text || !errors.Is(err, want.err) {
			t.Errorf("%q gives %q, %v; want %+v", keys, got, err, want)
		}
	}
}
