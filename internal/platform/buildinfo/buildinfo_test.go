package buildinfo

import (
	"runtime/debug"
	"testing"
)

func TestTheLinkerVersionComesBeforeTheModuleVersion(t *testing.T) {
	module := func(version string) *debug.BuildInfo { return &debug.BuildInfo{Main: debug.Module{Version: version}} }
	for _, c := range []struct {
		name, linked string
		info         *debug.BuildInfo
		want         string
	}{
		{"package", "1.2.3", module("v1.0.0"), "1.2.3"},
		{"go install of a tag", "", module("v1.0.0"), "v1.0.0"},
		{"go install of a commit", "", module("v0.0.0-20261229120000-0123456789ab"), "v0.0.0-20261229120000-0123456789ab"},
		{"build without version control", "", module("(devel)"), "dev"},
		{"build from a list of files", "", module(""), "dev"},
		{"build without modules", "", nil, "dev"},
	} {
		if got := choose(c.linked, c.info); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
