package guesttext

import "testing"

func TestClean(t *testing.T) {
	for output, want := range map[string]string{
		"[\x1b[0;32m  OK  \x1b[0m]\tStarted é\r\n": "[  OK  ]\tStarted é\n",
		"\x1bc\x1b(B\x1b[?7lSeaBIOS":               "SeaBIOS",
		"a\x1b]0;title\x07b\x1bPdata\x1b\\c":       "abc",
		"a\x1b]0;unfinished\nb":                    "a\nb",
		"a\x9bb\u009bc\u202ed\x00\x08\x7f":         "abcd",
		"cut \x1b[0;3":                             "cut ",
		"cut \xc3":                                 "cut ",
	} {
		if got := Clean(output); got != want {
			t.Errorf("Clean(%q) = %q, want %q", output, got, want)
		}
	}
}
