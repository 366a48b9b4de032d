package api_test

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// An operator was made to say why, and the words stood nowhere; blanks were taken, too.
func TestTheReasonStandsInTheAuditLog(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.created("web")
	for path, body := range map[string]map[string]any{
		"/v1/ops/freezes": {"scope": "verb", "target": "reboot"}, "/v1/ops/system/resume": {}, "/v1/ops/jobs/" + string(a.JobID) + "/abandon": {},
	} {
		body["reason"] = " \t\n"
		if r := w.do("POST", path, w.ops, body); r.status != 400 || r.problem(t).Errors[0].Pointer != "/reason" {
			t.Errorf("%s takes blanks for a reason: %d %s", path, r.status, r.body)
		}
		body["reason"] = " looked\x00at "
		r := w.do("POST", path, w.ops, body)
		rows := w.auditOf(r)
		if len(rows) > 0 && rows[0].Reason == "looked at" {
			continue
		}
		// The stand-in of the actors writes its own row; what it was told is what counts.
		if cmd := w.owner.last(); cmd.Verb != hcp.VerbAbandon || cmd.Call.Reason != "looked at" || cmd.Reason != "looked at" {
			t.Errorf("%s answered %d; its audit rows are %+v", path, r.status, rows)
		}
	}
}
