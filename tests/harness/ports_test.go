package harness

import (
	"slices"
	"testing"
)

// Two control planes got the same port, because it stayed free until a node had bound it.
func TestAPortIsReservedOnlyOnce(t *testing.T) {
	var all []string
	for range 40 {
		ports, err := freePorts(t, 10)
		if err != nil {
			t.Fatal(err)
		}
		for _, port := range ports {
			if slices.Contains(all, port) {
				t.Fatalf("%s was handed out twice", port)
			}
			all = append(all, port)
		}
	}
}
