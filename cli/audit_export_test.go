package cli

import (
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cli/internal/event"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// anExport has two seals of three rows each: lines 1 to 3 and 5 to 7, behind the
// beginning. The heads are what its server kept apart.
func anExport(t *testing.T) (lines []string, heads string) {
	t.Helper()
	encode := func(v any) string {
		b, err := json.Marshal(v)
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	lines = append(lines,
		encode(event.ExportLine{Chain: &v1.AuditChain{PublicKey: base64.StdEncoding.EncodeToString(key.Public().(ed25519.PublicKey)),
			Items: []hcp.SealedAudit{}}}))
	var last hcp.AuditHead
	for seal := range 2 {
		var marks []hcp.AuditMark
		for i := range 3 {
			r := hcp.AuditRecord{ID: hcp.AuditID(fmt.Sprintf("aud_%d%d", seal, i)), Kind: hcp.AuditCall, Time: testNow, Actor: "mallory", Action: "vm.delete", Result: "ok"}
			text := encode(r)
			lines = append(lines, text)
			marks = append(marks, hcp.AuditMark{ID: r.ID, At: testNow.UnixMicro(), Hash: hcp.HashAudit(text)})
		}
		s := hcp.SealAudit(last, marks, testNow, key)
		last = s.AuditHead
		lines = append(lines, encode(event.ExportLine{Seal: &s}))
		heads += encode(last) + "\n"
	}
	return lines, heads
}

// verifyExport runs audit verify on the lines; with heads unless they are empty.
func verifyExport(t *testing.T, lines []string, heads string) result {
	t.Helper()
	dir := t.TempDir()
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	args := []string{"audit", "verify", "--file", write("audit.jsonl", strings.Join(lines, "\n")+"\n")}
	if heads != "" {
		args = append(args, "--heads", write("heads.jsonl", heads))
	}
	return newRun(t).hcpctl(args...)
}

// An export was good with invented rows in it: rows were looked up by their id, and
// lines that no seal names were dropped.
func TestAnExportWithALineThatNoSealCoversIsBad(t *testing.T) {
	good, heads := anExport(t)
	if r := verifyExport(t, good, heads); r.code != 0 || !strings.Contains(r.out, "6 rows verified") {
		t.Fatalf("the export as it was written: exit %d\n%s%s", r.code, r.out, r.err)
	}
	forged := func(text string) string { return strings.Replace(text, "mallory", "innocent", 1) }
	other := strings.Replace(forged(good[2]), "aud_01", "aud_99", 1)
	wrapped := func(text, id string) string {
		b, err := json.Marshal(event.ExportLine{Row: &event.ExportedRow{ID: hcp.AuditID(id), AuditRow: hcp.AuditRow{Text: text}}})
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	with := func(i int, more ...string) []string { return slices.Insert(slices.Clone(good), i, more...) }
	instead := func(i int, more ...string) []string { return slices.Replace(slices.Clone(good), i, i+1, more...) }
	beside := func(i int) []string { return instead(i, strings.TrimSuffix(good[i], "}")+","+other[1:]) }
	for what, c := range map[string]struct {
		lines []string
		says  string
	}{
		"the true row hidden, an invented one beside it": {instead(2, wrapped(good[2], "aud_01"), other), "line 3 "},
		"the true row hidden":                            {instead(2, wrapped(good[2], "aud_01")), "line 3 "},
		"a row inserted":                                 {with(2, other), "line 3 "},
		"a row inserted before the seal":                 {with(4, other), "line 5 "},
		"an id used again behind its row":                {with(3, forged(good[2])), "line 4 "},
		"an id used again before its row":                {with(2, forged(good[2])), "aud_01"},
		"rows swapped":                                   {slices.Replace(slices.Clone(good), 2, 4, good[3], good[2]), "line 3 "},
		"garbage":                                        {with(2, "garbage"), "line 3 "},
		"garbage before a changed row":                   {slices.Replace(with(2, "garbage"), 4, 5, forged(good[3])), "line 3 "},
		"a changed row before garbage":                   {slices.Replace(with(3, "garbage"), 1, 2, forged(good[1])), "aud_00"},
		"a row without JSON":                             {instead(2, "garbage"), "aud_01"},
		"a row deleted":                                  {slices.Delete(slices.Clone(good), 2, 3), "aud_01"},
		"the last row of a seal deleted":                 {slices.Delete(slices.Clone(good), 3, 4), "aud_02"},
		"a row in the line of a seal":                    {beside(4), "line 5 "},
		"a row in the first line":                        {beside(0), "line 1 "},
		"a second beginning":                             {with(4, good[0]), "line 5 "},
		"a row behind the last seal":                     {append(slices.Clone(good), other), "line 10 "},
		"a seal deleted":                                 {slices.Delete(slices.Clone(good), 4, 5), "line 2 "},
	} {
		if r := verifyExport(t, c.lines, heads); r.code != 1 || !strings.Contains(r.err, c.says) {
			t.Errorf("%s: exit %d, want 1 and %q\n%s%s", what, r.code, c.says, r.out, r.err)
		}
	}
}

// An export that somebody had written anew with a key of their own, or cut to its
// first line, was called as it was written: nothing said what that is worth.
func TestAnExportWithoutHeadsIsGoodOnlyAsFarAsItsOwnKeyGoes(t *testing.T) {
	good, heads := anExport(t)
	for _, lines := range [][]string{good, good[:1]} {
		if r := verifyExport(t, lines, ""); r.code != 0 || !strings.Contains(r.err, "--heads") {
			t.Errorf("%d lines without heads: exit %d, and it does not say what is not proved\n%s%s", len(lines), r.code, r.out, r.err)
		}
	}
	if r := verifyExport(t, good, heads); r.code != 0 || strings.Contains(r.err, "--heads") {
		t.Errorf("with heads: exit %d\n%s%s", r.code, r.out, r.err)
	}
	if r := verifyExport(t, good[:1], heads); r.code != 1 {
		t.Errorf("the first line alone, with heads: exit %d", r.code)
	}
}

// A log that was not sealed any more was good, however long its rows waited.
func TestALogThatIsNotSealedIsNotGood(t *testing.T) {
	since := testNow.Add(-time.Minute)
	for want, chain := range map[string]v1.AuditChain{
		"":             {Unsealed: 3},
		"not_sealed":   {Unsealed: 3, WaitingSince: &since},
		"note_changed": {Spoiled: 1},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			if err := json.NewEncoder(w).Encode(chain); err != nil {
				t.Error(err)
			}
		}))
		r := newRun(t).against(server.URL).hcpctl("audit", "verify")
		server.Close()
		if (r.code == 0) != (want == "") || !strings.Contains(r.err, want) {
			t.Errorf("%q: exit %d\n%s%s", want, r.code, r.out, r.err)
		}
	}
}
