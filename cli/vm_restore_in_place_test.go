package cli

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"reflect"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

func TestARestoreInPlaceOverwritesOnlyWhatItsPromptNamed(t *testing.T) {
	t.Parallel()
	sent := make(chan v1.RestoreInPlace, 2)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("dry_run") {
			answer(w, http.StatusOK, v1.RestorePlan{Backup: "bak_1", TakenAt: testNow, Disks: []v1.RestoredDisk{
				{Disk: "boot", Action: v1.DiskOverwritten},
				{Disk: "data", Volume: "vol_1", VolumeName: "renamed", Action: v1.DiskOverwritten},
				{Disk: "logs", Volume: "vol_2", Action: v1.DiskNotAttached},
			}})
			return
		}
		var in v1.RestoreInPlace
		if err := json.NewDecoder(r.Body).Decode(&in); err != nil {
			t.Error(err)
		}
		sent <- in
		answer(w, http.StatusAccepted, hcp.AcceptedView{})
	}))
	t.Cleanup(server.Close)

	for reply, code := range map[string]int{"no\n": hcp.ExitUsage, "yes\n": hcp.ExitOK} {
		r := newRun(t).against(server.URL)
		r.term, r.stdin = command.Terminal{In: true, Err: true, Width: 80}, reply
		r.hcpctl("vm", "restore-in-place", "web", "--backup", "nightly", "--no-wait").
			expect(t, code, "", "is lost on: boot disk, volume renamed.\nLeft as it is: volume logs")
	}
	if len(sent) != 1 {
		t.Fatalf("%d restores were requested, want 1", len(sent))
	}
	if got := <-sent; !reflect.DeepEqual(got, v1.RestoreInPlace{Backup: "bak_1", Disks: []string{"boot", "data"}}) {
		t.Errorf("the request is %+v", got)
	}
}
