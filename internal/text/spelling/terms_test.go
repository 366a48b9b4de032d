package spelling

import (
	"encoding/json"
	"os"
	"strings"
	"testing"
)

func TestTheWebConsoleSpellsTermsAsLabelsDo(t *testing.T) {
	const path = "api/web/src/ui/terms.json"
	text, err := os.ReadFile("../../../" + path)
	if err != nil {
		t.Fatal(err)
	}
	var console []string
	if err := json.Unmarshal(text, &console); err != nil {
		t.Fatal(err)
	}
	for _, term := range strings.Fields(strings.ToLower(labelTerms)) {
		if got, want := wordsOf(term, strings.Join(console, " "))[0], wordsOf(term, labelTerms)[0]; got != want {
			t.Errorf("%s spells %s as %s", path, want, got)
		}
	}
}
