package api_test

import (
	"testing"

	"github.com/lotuscloud/hcp/api"
)

func TestSlashInKnowsTheRoutesOfServices(t *testing.T) {
	t.Parallel()
	for id, want := range map[string]bool{"ops.vlans.get": true, "ops.vlans.set": true, "subnets.get": false} {
		if got := (api.Route{ID: id}).SlashIn("subnet"); got != want {
			t.Errorf("%s: got %t, want %t", id, got, want)
		}
	}
}
