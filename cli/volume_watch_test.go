package cli

import (
	"context"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// AU6: watch refused volumes, and the plural of any kind.
func TestVolumesCanBeWatched(t *testing.T) {
	t.Parallel()
	for _, word := range []string{"volume", "volumes"} {
		ctx, interrupt := context.WithCancel(t.Context())
		var reads atomic.Int64
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			volume := hcp.VolumeView{ID: "vol_1", Name: "data", State: hcp.VolumeDetached}
			switch reads.Add(1) {
			case 1:
			case 2:
				volume.State = hcp.VolumeAttached
			default:
				interrupt()
				return
			}
			answer(w, http.StatusOK, v1.Page[hcp.VolumeView]{Items: []hcp.VolumeView{volume}})
		}))
		r := newRun(t).against(server.URL)
		r.ctx, r.clock = ctx, noWaitClock{Clock: r.clock}
		got := r.hcpctl("watch", word, "--jq", `.type + " " + .object.state`)
		if got.out != "initial detached\nchanged attached\n" {
			t.Errorf("watch %s printed %q and %q", word, got.out, got.err)
		}
		interrupt()
		server.Close()
	}
}
