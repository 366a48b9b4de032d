package api

import (
	"strings"
	"testing"
)

// movedPackages maps the internal packages whose types a released signature names to their present folders. Another
// module cannot import them, so no program depends on their paths, but apidiff identifies a type by its path.
var movedPackages = map[string]string{
	"admission":            "engine/admission",
	"backend/backuptarget": "services/backups/backuptarget",
	"cephtest":             "dev/cephtest",
	"diskcopy":             "compute/diskcopy",
	"kind":                 "engine/kind",
	"netsetup":             "services/networking/netsetup",
	"notify":               "services/subscriptions/notify",
	"resource":             "engine/resource",
	"turns":                "platform/turns",
	"vmmetrics":            "compute/vmmetrics",
}

// isOnlyMoved reports whether the two types in a message of apidiff are equal once moved packages have their present paths.
func isOnlyMoved(message string) bool {
	const internal = modulePath + "/internal/"
	_, change, _ := strings.Cut(message, ": changed from ")
	moved := change
	for released, present := range movedPackages {
		moved = strings.ReplaceAll(moved, internal+released+".", internal+present+".")
	}
	before := moved[:max(len(moved)-len(" to "), 0)/2]
	return moved != change && moved == before+" to "+before
}

func TestOnlyTheMoveOfAnInternalPackageIsAccepted(t *testing.T) {
	const released, present = modulePath + "/internal/kind.", modulePath + "/internal/engine/kind."
	for change, want := range map[string]bool{
		"changed from " + released + "Registry to " + present + "Registry":  true,
		"changed from " + released + "Registry to " + present + "Kind":      false,
		"changed from " + released + "Registry to *" + present + "Registry": false,
		"changed from T to T": false,
		"removed":             false,
	} {
		if got := isOnlyMoved("Deps.Kinds: " + change); got != want {
			t.Errorf("%s: got %t, want %t", change, got, want)
		}
	}
}
