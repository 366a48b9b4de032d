package sqlite_test

import (
	"database/sql"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/dev/sqlitetest"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlite"
	"github.com/lotuscloud/hcp/persistence/storetest"
)

var compact = hcp.Installation{Formats: map[hcp.Format]time.Time{hcp.FormatCompactRows: time.Unix(1, 0)}}

func TestContractWithCompactRows(t *testing.T) {
	storetest.Run(t, func(t *testing.T) persistence.Store {
		s := open(t, sqlitetest.Path(t), true)
		must(t, s.UseFormats(t.Context(), compact))
		return s
	})
}

func countRows(t *testing.T, s *sqlite.Store, rows string) (n int) {
	t.Helper()
	must(t, s.DB.QueryRow(t.Context(), `select count(*) from `+rows).Scan(&n))
	return n
}

func TestRowsStayPlainWhileTheFirstReleaseCanStart(t *testing.T) {
	path := sqlitetest.Path(t)
	s := open(t, path, true)
	db, err := sql.Open("sqlite", path)
	must(t, err)
	defer func() { must(t, db.Close()) }()
	must(t, s.Commit(t.Context(), storetest.LoadRoom()))
	for packed, change := range []string{`insert into meta values ('former_schema', '18')`, `delete from meta where name = 'former_schema'`} {
		_, err = db.Exec(change)
		must(t, err)
		must(t, s.UseFormats(t.Context(), compact))
		must(t, s.Commit(t.Context(), storetest.CreateCommit(ident.Random())))
		for table, each := range map[string]int{"vms": 1, "jobs": 1, "events": 3, "audit": 1, "idempotency": 1} {
			if n := countRows(t, s, table+` where not json_valid(cast(body as text))`); n != packed*each {
				t.Errorf("after %q, %s has %d compressed rows", change, table, n)
			}
		}
	}
}

// Nodes learn of a format at different moments, so each encoding must be able to change the other's holds.
func TestHoldsCrossEncodings(t *testing.T) {
	s := open(t, sqlitetest.Path(t), true)
	must(t, s.Commit(t.Context(), storetest.LoadRoom()))
	c := storetest.CreateCommit(ident.Random())
	for i, step := range []struct {
		formats hcp.Installation
		rows    int
	}{{rows: len(c.Holds[0].Amounts)}, {compact, 1}, {rows: 1}, {compact, 1}} {
		must(t, s.UseFormats(t.Context(), step.formats))
		c.VM.Flavor.VCPUs++
		c.Holds[0].Amounts = hcp.HoldsOf(c.VM.Flavor)
		must(t, s.Commit(t.Context(), c))
		c.Epoch, c.Seq, c.Key, c.Audit = 1, c.Seq+1, nil, nil
		drift, err := s.VerifyQuota(t.Context(), "")
		if rows := countRows(t, s, "quota_holds"); err != nil || len(drift) > 0 || rows != step.rows {
			t.Errorf("step %d: %d rows, drift %v, %v", i, rows, drift, err)
		}
	}
}

func TestSearchedTextSurvivesCompression(t *testing.T) {
	s, ids := open(t, sqlitetest.Path(t), true), ident.Random()
	must(t, s.UseFormats(t.Context(), compact))
	must(t, s.Commit(t.Context(), storetest.LoadRoom()))
	c := storetest.CreateCommit(ids)
	v := c.VM
	v.Ref, v.UserData, v.Counterpart = &hcp.ProviderRef{ID: "7", Host: `rack "1"\é`}, []byte("secret"), &hcp.Counterpart{}
	v.ISO, v.PendingISO = &hcp.ISO{ID: hcp.ImageID(ids.New(hcp.KindImage))}, &hcp.ISO{ID: hcp.ImageID(ids.New(hcp.KindImage))}
	terms := []string{`"ref":{"id":"7","host":"rack \"1\"\\é"`, `"user_data":`, `"counterpart":{`, `"image":{"id":"` + string(v.Image.ID) + `"`,
		`iso":{"id":"` + string(v.ISO.ID) + `"`, `iso":{"id":"` + string(v.PendingISO.ID) + `"`}
	for range 2 {
		network, volume := ids.New(hcp.KindNetwork), ids.New(hcp.KindVolume)
		v.NICs, v.Volumes = append(v.NICs, hcp.NIC{Network: hcp.NetworkID(network)}), append(v.Volumes, hcp.Volume{ID: hcp.VolumeID(volume)})
		terms = append(terms, `{"network":"`+network+`","on":`, volume)
	}
	must(t, s.Commit(t.Context(), c))
	var body string
	must(t, s.DB.QueryRow(t.Context(), `select body from vms where not json_valid(body)`).Scan(&body))
	for _, term := range terms {
		if !strings.Contains(body, term) {
			t.Errorf("the stored body lacks %s", term)
		}
	}
}
