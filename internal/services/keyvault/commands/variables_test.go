package commands

import (
	"maps"
	"testing"
)

// PF6: a JSON object with a byte order mark lost its fields, and became one variable.
func TestFieldsAreReadInEveryEncoding(t *testing.T) {
	for name, value := range map[string]string{
		"UTF-8":             `{"u":"a"}`,
		"UTF-8 with a mark": "\ufeff{\"u\":\"a\"}\r\n",
		"UTF-16":            "\xff\xfe{\x00\"\x00u\x00\"\x00:\x00\"\x00a\x00\"\x00}\x00",
	} {
		version := secretVersion{secret: "db"}
		got, err := variablesOf([]source{{secretVersion: version}}, map[secretVersion]secretValue{version: {"db", []byte(value)}})
		if err != nil || !maps.Equal(got, map[string]string{"U": "a"}) {
			t.Errorf("%s gives %q and %v", name, got, err)
		}
	}
}
