package command

import (
	"encoding/json"
	"os"
	"slices"
	"testing"
)

func TestTheWebConsoleKnowsTheReservedFlags(t *testing.T) {
	const path = "api/web/src/kinds/reserved-flags.json"
	text, err := os.ReadFile("../../../" + path)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	if err := json.Unmarshal(text, &got); err != nil {
		t.Fatal(err)
	}
	if want := slices.Sorted(slices.Values(reservedFlags())); !slices.Equal(got, want) {
		t.Errorf("%s has %q, want %q", path, got, want)
	}
}
