package revocation

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
)

// GapMarkers returns the names of empty files that mark a copy of the journal, given by file name, as lacking its end. With
// them in its directory, a node replays the copy, but counts the restore as covered only if it has the next entry itself.
func GapMarkers(copied map[string][]byte) (names []string) {
	ends := map[string]contents{}
	for name, text := range copied {
		installation, rest, _ := strings.Cut(name, "-")
		var p position
		if _, err := fmt.Sscanf(rest, "%d-%d-", &p.Chain, &p.Seq); err != nil {
			continue
		}
		found := ends[installation]
		found.reach(p)
		for line := range bytes.Lines(text) {
			if _, body, _ := bytes.Cut(line, []byte(" ")); json.Unmarshal(body, &p) == nil {
				found.reach(p)
			}
		}
		ends[installation] = found
	}
	for installation, found := range ends {
		names = append(names, fmt.Sprintf("%s-%d-%d-gap.log", installation, found.end.Chain, found.end.Seq+1))
	}
	return names
}
