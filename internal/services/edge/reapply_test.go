package edge

import (
	"slices"
	"testing"
)

func TestALongListOfDifferencesKeepsEveryRemovedCertificate(t *testing.T) {
	differences := append(slices.Repeat([]string{"add route a"}, 40), "remove certificate only-copy", "remove route b")
	want := append(slices.Repeat([]string{"add route a"}, 30), "remove certificate only-copy", "and 11 more")
	if got := shorten(differences); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
