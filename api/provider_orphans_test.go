package api_test

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

func TestTheStatusNamesAProviderThatIsNotComparedLongAfterARestore(t *testing.T) {
	t.Parallel()
	for age, want := range map[time.Duration]bool{time.Minute: false, time.Hour: true} {
		w := newWorld(t)
		w.allowSubnets()
		resume, err := json.Marshal(hcp.Judged{At: w.clock.Now().Add(-age)})
		must(t, err)
		record := persistence.Record{Kind: persistence.RecordJudged, ID: hcp.JudgedID, Body: resume}
		w.commit(persistence.Commit{Records: []persistence.RecordChange{{Record: record}}})

		attention := w.status().Attention
		got := slices.ContainsFunc(attention, func(a v1.Attention) bool { return a.Reason == "provider_not_compared" && a.Subject == "net" })
		if got != want {
			t.Errorf("%v after the restore, the status has %+v", age, attention)
		}
	}
}
