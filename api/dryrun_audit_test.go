package api_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// UI5: the audit record of a refused dry run looked like that of a real attempt.
func TestTheAuditRecordOfADryRunSaysSo(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	stranger := w.issue("vera", hcp.ScopeTenant)
	for _, c := range []struct {
		name, query, token string
		isDryRun           bool
	}{
		{"refused by its handler", "?dry_run=true", w.token, true},
		{"refused before its query is read", "?dry_run=true", stranger, true},
		{"real", "", w.token, false},
		{"explicitly real", "?dry_run=false", stranger, false},
		{"ambiguous", "?dry_run=true&dry_run=false", stranger, false},
	} {
		rows := w.auditOf(w.do("DELETE", demoPath+"/vms/missing"+c.query, c.token, nil))
		if len(rows) != 1 || rows[0].DryRun != c.isDryRun {
			t.Fatalf("%s: the audit records are %+v", c.name, rows)
		}
		// Any other record keeps the text that earlier releases have sealed.
		text, err := json.Marshal(rows[0])
		must(t, err)
		if strings.Contains(string(text), "dry_run") != c.isDryRun {
			t.Errorf("%s: the record is written as %s", c.name, text)
		}
	}
}
