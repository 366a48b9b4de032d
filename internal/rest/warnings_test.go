package rest

import (
	"slices"
	"strings"
	"testing"
)

func TestWarningsFitIntoHeaders(t *testing.T) {
	got := warningHeaders([]string{"café is 100%\r\nfull", strings.Repeat("a", maxWarningBytes), "last"})
	if want := []string{"caf%C3%A9 is 100%25%0D%0Afull", "further warnings were omitted (2)"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
