package snapshots

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/bucket"
)

const headerSize, segmentSize = len(magic) + bucket.SaltSize, bucket.SegmentSize

func TestOnlyAWholeBackupOpens(t *testing.T) {
	database, source := make([]byte, 2*segmentSize), Source{Version: "1.34", Revision: 7}
	_, _ = rand.Read(database)
	sealed := func(snapshot []byte) []byte {
		var backup bytes.Buffer
		err := seal(&backup, "key", "name", source, func(w io.Writer) error {
			_, err := w.Write(snapshot)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		return backup.Bytes()
	}
	sum := sha256.Sum256(database)
	good := sealed(slices.Concat(database, sum[:]))
	var opened bytes.Buffer
	got, err := unseal(bytes.NewReader(good), "key", "name", &opened)
	if err != nil || got != source || !bytes.Equal(opened.Bytes(), database) {
		t.Fatalf("got %+v and %d bytes: %v", got, opened.Len(), err)
	}
	changed := slices.Clone(good)
	changed[len(changed)-1]++
	for what, c := range map[string]struct {
		backup    []byte
		key, name string
	}{
		"another key":       {good, "other", "name"},
		"another name":      {good, "key", "other"},
		"a changed byte":    {changed, "key", "name"},
		"only one segment":  {good[:headerSize+segmentSize+16], "key", "name"},
		"no segment":        {good[:headerSize], "key", "name"},
		"a cut snapshot":    {sealed(database), "key", "name"},
		"an empty snapshot": {sealed(nil), "key", "name"},
	} {
		if _, err := unseal(bytes.NewReader(c.backup), c.key, c.name, io.Discard); err == nil {
			t.Error("a backup opens with", what)
		}
	}
}

func TestAMonthOfBackupsLeavesAShortList(t *testing.T) {
	start, requests := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC), map[int]string{5: "expired", 25*24 + 5: "kept"}
	var backups []k8s.Backup
	for hour := range 30*24 + 1 {
		now := start.Add(time.Duration(hour) * time.Hour)
		if !IsDue(backups, requests[hour], now) {
			t.Fatal("no backup is due at", now)
		}
		expired := Expired(backups, 7, now)
		backup, _ := parseName(Name(now, "1.34", requests[hour]))
		backups = append(slices.DeleteFunc(backups, func(b k8s.Backup) bool { return slices.Contains(expired, b.Name) }), backup)
		if IsDue(backups, requests[hour], now.Add(59*time.Minute)) {
			t.Fatal("a second backup is due after", now)
		}
	}
	const hourly, daily, requested = 25, 6, 1
	if len(backups) != hourly+daily+requested || backups[0].Name != "20270124-000000-v1.34-auto" || IsDue(backups, "kept", start) {
		t.Errorf("the backups are %v", backups)
	}
	if !IsDue(backups, "", start) {
		t.Error("backups from the future stop the schedule")
	}
}

// The engine tests have a real database, whose root is too small for a branch page.
func TestAKeyIsFoundBelowABranch(t *testing.T) {
	const pageSize = 128
	page := func(flags uint16, keys string, elements ...[4]uint32) []byte {
		content, _ := binary.Append(nil, binary.LittleEndian, pageHeader{Flags: flags, Count: uint16(len(elements))})
		content, _ = binary.Append(content, binary.LittleEndian, elements)
		return slices.Concat(content, []byte(keys), make([]byte, pageSize))[:pageSize]
	}
	file := slices.Concat(
		page(branchPage, "am", [4]uint32{32, 1, 1}, [4]uint32{17, 1, 2}),
		page(2, "a1", [4]uint32{0, 16, 1, 1}),
		page(2, "m2z3", [4]uint32{0, 32, 1, 1}, [4]uint32{0, 18, 1, 1}))
	for key, want := range map[string]byte{"a": '1', "m": '2', "z": '3', "b": 0} {
		f := boltFile{file: bytes.NewReader(file), pageSize: pageSize}
		if got := file[f.find(0, key)]; got != want || (f.err != nil) != (want == 0) {
			t.Errorf("%s has %q (%v); want %q", key, got, f.err, want)
		}
	}
}

func TestALaterBackupIsFound(t *testing.T) {
	now := time.Now()
	backups := []k8s.Backup{
		{Name: "monday", TakenAt: now.Add(-4 * day)},
		{Name: "friday", TakenAt: now.Add(-time.Hour)},
		{Name: "meanwhile", TakenAt: now.Add(time.Second)},
	}
	for name, want := range map[string]string{"expired": "friday", "monday": "friday", "friday": "", "meanwhile": ""} {
		if got := LatestAfter(backups, name, now); got != want {
			t.Errorf("after %s: got %q, want %q", name, got, want)
		}
	}
}
