package api_test

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// CP5: the owner validated a command against the last known power state while the API showed it as unknown.
func TestEveryCommandSaysWhetherItsVMIsUnreachable(t *testing.T) {
	w := newWorld(t)
	created := w.created("web")
	governor := persistence.Governor{Cluster: w.cluster.ID, Epoch: 1}
	must(t, w.store.PutObserved(t.Context(), governor, []hcp.Observed{{VM: created.ResourceID, Cluster: w.cluster.ID, Host: "h1", At: w.clock.Now()}}))
	for name, c := range map[string]struct {
		reach hcp.Reachability
		want  bool
	}{
		"cluster down":    {hcp.Reachability{}, true},
		"host down":       {hcp.Reachability{Reachable: true, Unreached: []string{"h1"}}, true},
		"other host down": {hcp.Reachability{Reachable: true, Unreached: []string{"h2"}}, false},
	} {
		must(t, w.store.PutReachability(t.Context(), governor, c.reach))
		for path, body := range map[string]any{
			"/vms/web/start": nil, "/vms/web/stop": "{}", "/vms/web/stop?dry_run=true": "{}", "/vms/web/pause": nil,
			"/bulk/stop": `{"vms":["web"]}`, "/bulk/start?dry_run=true": `{"vms":["web"]}`,
			"/jobs/" + string(created.JobID) + "/retry": nil,
		} {
			r := w.do("POST", "/v1/projects/demo"+path, w.token, body, "Idempotency-Key", w.ids.New(hcp.KindCommand))
			if r.status >= 300 || w.owner.last().Unreachable != c.want {
				t.Errorf("%s, %s: unreachable is %t: %d %s", name, path, w.owner.last().Unreachable, r.status, r.body)
			}
		}
	}
}
