package hcp_test

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Whatever a caller writes, a name that is taken stands in a path, a log and a list
// as what it is.
func FuzzCheckName(f *testing.F) {
	for _, s := range []string{"web-1", "a/b", "a\u202eb", "vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071", "lrn:x", "\xff", "..", "a\u200d", "group:x"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		if hcp.CheckName(s) == nil {
			_, _, isID := hcp.ParseID(strings.ToLower(s))
			if !utf8.ValidString(s) || strings.ContainsAny(s, "/\\%\n\r\x00\u202e\u2066") || isID || hcp.LooksLikeLRN(s) || s == ".." {
				t.Errorf("%q is taken", s)
			}
			for os, most := range map[hcp.OSKind]int{hcp.OSLinux: hcp.MaxHostnameLength, hcp.OSWindows: hcp.MaxWindowsHostname} {
				if h := hcp.Hostname(s, os); h == "" || len(h) > most || h != strings.Trim(h, "-") || strings.Trim(h, "abcdefghijklmnopqrstuvwxyz0123456789-") != "" {
					t.Errorf("%q gives the host name %q of %s", s, h, os)
				}
			}
		}
		if hcp.CheckHandle(s) == nil && (hcp.CheckName(s) != nil || strings.Contains(s, ":") || hcp.CheckSubject(s) != nil) {
			t.Errorf("%q is a handle and no name", s)
		}
		if hcp.CheckSubject(s) == nil && strings.ContainsFunc(s, hcp.IsHidden) {
			t.Errorf("%q is a subject that hides something", s)
		}
	})
}

// What is taken as an LRN reads back as the same one: no two texts name one thing.
func FuzzParseLRN(f *testing.F) {
	for _, s := range []string{"lrn:lotuscloud:compute:eu:prj_0193a5b2c4d87e0f9a1b2c3d4e5f6071:vm/vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071",
		"lrn:lotuscloud:compute:::cluster/cl_0193a5b2c4d87e0f9a1b2c3d4e5f6071", "lrn:", "lrn:lotuscloud:::::/", "lrn:lotuscloud:a:b:c:vm/"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		l, err := hcp.ParseLRN(s)
		if err == nil && l.String() != s {
			t.Errorf("%q reads as %q", s, l)
		}
		if err != nil && !hcp.IsCode(err, hcp.CodeInvalidRequest) {
			t.Errorf("%q: %v", s, err)
		}
	})
}
