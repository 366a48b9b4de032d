package kinds

import (
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

// budget list printed nine decimal places.
func TestOnlyTablesRoundMoney(t *testing.T) {
	budget := v1.Resource{Fields: map[string]any{"spent": "410.506849315"}}
	for format, want := range map[string]string{command.FormatTable: "410.51", "csv": "410.506849315"} {
		var a command.App
		a.Global.Output = format
		if got := (referenceNames{}).cell(&a, budget, v1.KindField{Name: "spent", Money: true}); got != want {
			t.Errorf("the format %s shows %s, want %s", format, got, want)
		}
	}
}
