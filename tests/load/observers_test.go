package load

import (
	"os/exec"
	"strings"
)

// observerCosts runs in the test binary of hcpd, which has the trial datastore.
func observerCosts(b *bench) {
	out, err := exec.CommandContext(b.Context(), "go", "test", "-count=1", "-vet=off", "-v", "-timeout=30m", "-run=^TestObserverCost$",
		"../../cmd/hcpd").CombinedOutput()
	_, result, found := strings.Cut(string(out), "result: ")
	if err != nil || !found {
		b.Fatalf("%v:\n%s", err, out)
	}
	line, _, _ := strings.Cut(result, "\n")
	b.say("%s", line)
}
