package selfbackup

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
)

const day = 24 * time.Hour

var (
	daily = policy{interval: day, keep: 2}
	noon  = time.Date(2027, 3, 10, 12, 0, 0, 0, time.UTC)
)

func ago(d time.Duration) string { return nameAt(noon.Add(-d)) }

// safe is an installation that has a recent copy on its target, and whose key has been exported.
func safe() situation {
	nas := backend.Provider{ID: "t1", Name: "nas", Endpoint: "/nas"}
	s := situation{now: noon, keyID: "file:1", target: &backuptarget.Target{Provider: nas}}
	s.Local = result{Name: ago(time.Hour), At: noon.Add(-time.Hour), Place: "n1", Target: "t1", KeyID: "file:1"}
	s.Copy, s.ExportedKeys = s.Local, []string{"file:1"}
	s.Copy.Place = "/nas"
	return s
}

func TestWhatIsDueAndWhatTheStatusReports(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(*situation)
		isDue   bool
		reasons string
	}{
		"all is well":        {func(*situation) {}, false, ""},
		"a day later":        {func(s *situation) { s.now = noon.Add(day) }, true, ""},
		"two days later":     {func(s *situation) { s.now = noon.Add(2 * day) }, true, "hcp_backup_old hcp_backup_only_local"},
		"the clock is back":  {func(s *situation) { s.now = noon.Add(-day) }, true, ""},
		"new":                {func(s *situation) { s.Local, s.Copy = result{}, result{} }, true, "hcp_backup_missing hcp_backup_only_local"},
		"another leader":     {func(s *situation) { s.Local.Place = "n2" }, true, ""},
		"the files are gone": {func(s *situation) { s.Local.Name = ago(time.Minute) }, true, ""},
		"no target":          {func(s *situation) { s.target = nil }, false, "hcp_backup_only_local"},
		"another target":     {func(s *situation) { s.target.ID = "t2" }, true, "hcp_backup_only_local"},
		"a moved target":     {func(s *situation) { s.target.Endpoint = "/new" }, false, "hcp_backup_only_local"},
		"the same disk":      {func(s *situation) { s.Copy.IsBesideStore = true }, false, "hcp_backup_only_local"},
		"a full target":      {func(s *situation) { s.Copy.Error = "full" }, false, "hcp_backup_copy_failing"},
		"a failed backup":    {func(s *situation) { s.Local.Error, s.isSample = "full", true }, false, "hcp_backup_failing"},
		"a rotated key":      {func(s *situation) { s.keyID = "file:2" }, true, "master_key_not_exported"},
		"a key in Vault":     {func(s *situation) { s.keyID, s.Local.KeyID = "vault:1", "vault:1" }, false, ""},
	} {
		s := safe()
		c.change(&s)
		var reasons []string
		for _, a := range daily.attention(s) {
			reasons = append(reasons, a.Reason)
		}
		if isDue := daily.isDue(s, "n1", []string{ago(time.Hour)}); isDue != c.isDue || strings.Join(reasons, " ") != c.reasons {
			t.Errorf("%s: due %v with %v, want %v with %q", name, isDue, reasons, c.isDue, c.reasons)
		}
	}
	if list := (policy{isDisabled: true}).attention(safe()); len(list) != 1 || list[0].Reason != "hcp_backup_disabled" {
		t.Errorf("without backups, the status has %v", list)
	}
}

func TestRetention(t *testing.T) {
	for name, c := range map[string]struct{ names, expired []string }{
		"daily":               {[]string{ago(3 * day), ago(2 * day), ago(day), ago(0)}, []string{ago(3 * day), ago(2 * day)}},
		"a burst":             {[]string{ago(day), ago(2 * time.Minute), ago(time.Minute), ago(0)}, nil},
		"after a long outage": {[]string{ago(90 * day), ago(0)}, nil},
		"from a wrong clock":  {[]string{ago(9 * day), ago(0), ago(-day), ago(-2 * day)}, nil},
	} {
		if got := daily.expired(c.names, noon); !slices.Equal(got, c.expired) {
			t.Errorf("%s: %v expire, want %v", name, got, c.expired)
		}
	}
	labels := map[string]label{
		ago(9 * day): {KeyID: "file:1"}, ago(8 * day): {KeyID: "file:1"}, ago(day): {KeyID: "file:2"}, ago(0): {KeyID: "file:2"},
	}
	if got := expiredCopies(daily, labels, safe()); !slices.Equal(got, []string{ago(9 * day)}) {
		t.Errorf("%v expire, but the last copy that the exported key opens must stay", got)
	}
}

func TestARestoreNeverFallsBackToAnotherBackup(t *testing.T) {
	locked := hcp.Errorf(hcp.CodeUnavailable, "key_mismatch", "another key")
	own, foreign := Copy{Name: ago(day), Installation: "a"}, Copy{Name: ago(0), Installation: "b", Err: locked}
	rotated, twin := Copy{Name: ago(0), Installation: "a", Err: locked}, Copy{Name: ago(0), Installation: "b"}
	for _, c := range []struct {
		all        []Copy
		name, want string
	}{
		{[]Copy{own, foreign}, Latest, own.Name},
		{[]Copy{foreign}, Latest, "key_mismatch"},
		{[]Copy{own, rotated}, Latest, "key_mismatch"},
		{[]Copy{own, rotated}, own.Name, own.Name},
		{[]Copy{own, twin}, Latest, "ambiguous"},
		{[]Copy{own}, "yesterday", "no_backup"},
		{[]Copy{own, {Name: ago(-day), Installation: "a"}}, Latest, "ambiguous"},
		{nil, Latest, "no_backup"},
	} {
		chosen, err := choose(c.all, c.name, noon)
		if err != nil {
			chosen.Name = hcp.AsError(err).Reason
		}
		if chosen.Name != c.want {
			t.Errorf("%s of %v is %s, want %s", c.name, c.all, chosen.Name, c.want)
		}
	}
}

func TestABackupStopsBeforeItFillsTheDisk(t *testing.T) {
	var free atomic.Uint64
	free.Store(10 << 30)
	g := Guard{Dir: t.TempDir(), Clock: clock.Real(), FreeSpace: func(string) (Space, error) {
		return Space{Free: free.Load(), Total: 100 << 30}, nil
	}}
	earlier, err := BeforeUpgrade(t.Context(), g, 26, func(_ context.Context, file, _ string) error {
		return os.WriteFile(file, []byte("whole"), 0o600)
	})
	if err != nil {
		t.Fatal(err)
	}
	_, err = BeforeUpgrade(t.Context(), g, 26, func(ctx context.Context, file, _ string) error {
		err := os.WriteFile(file, []byte("half"), 0o600)
		free.Store(1 << 30)
		<-ctx.Done()
		return errors.Join(err, ctx.Err())
	})
	if hcp.AsError(err).Reason != reasonDiskFull {
		t.Errorf("the error is %v", err)
	}
	left, _ := filepath.Glob(filepath.Join(g.Dir, "*"))
	if content, _ := os.ReadFile(earlier); len(left) != 1 || string(content) != "whole" {
		t.Errorf("the failed backup has left %v, and the earlier one has %q", left, content)
	}
}
