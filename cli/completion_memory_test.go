package cli

import (
	"runtime"
	"testing"
	"weak"
)

func TestACommandTreeCanBeCollected(t *testing.T) {
	root := weak.Make(testRoot(t))
	runtime.GC()
	if root.Value() != nil {
		t.Error("a global variable keeps the command tree")
	}
}
