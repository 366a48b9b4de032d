package spelling_test

import (
	"testing"

	"github.com/lotuscloud/hcp/internal/text/spelling"
)

func TestSuggest(t *testing.T) {
	words := []string{"state", "zone", "created_at", "labels"}
	for word, want := range map[string]string{"staet": "state", "creatd_at": "created_at", "cr": "created_at", "lables": "labels", "x": "", "": "", "quota": ""} {
		if got := spelling.Suggest(word, words); got != want {
			t.Errorf("%q: %q, want %q", word, got, want)
		}
	}
}
