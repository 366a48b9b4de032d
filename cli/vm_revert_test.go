package cli

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

// ST2: the prompt of a revert named no volume.
func TestTheRevertPromptNamesEveryVolume(t *testing.T) {
	var reverts atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !client.IsTried(r.URL.RequestURI()) {
			reverts.Add(1)
		}
		if r.ContentLength == 0 {
			refuse(w, hcp.WouldOverwrite("archive"), r.URL.Path)
			return
		}
		job := hcp.Job{Kind: hcp.JobRevert, State: hcp.JobQueued, Params: hcp.JobParams{Affected: []hcp.AffectedVolume{
			{Name: "data", Effect: hcp.VolumeEffectRevert},
			{Name: "archive", Effect: hcp.VolumeEffectOverwrite},
			{Name: "later", Effect: hcp.VolumeEffectDetach},
		}}}
		answer(w, http.StatusAccepted, hcp.AcceptedView{Job: job.View()})
	}))
	t.Cleanup(server.Close)
	revert := func(reply string, flags ...string) result {
		r := newRun(t).against(server.URL)
		r.term, r.stdin = command.Terminal{In: true, Err: true, Width: 200}, reply
		return r.hcpctl(slices.Concat(strings.Fields("vm snapshot revert db before --no-wait"), flags)...)
	}

	revert("yes\n").expect(t, hcp.ExitConflict, "", "would overwrite volumes that are not attached: archive")
	declined := revert("no\n", "--overwrite-detached-volumes")
	for _, sentence := range []string{
		"Volume data is reverted, and loses its newer data (except on vSphere).",
		"Volume archive is detached now. It is attached again and reverted, and loses its newer data (except on vSphere).",
		"Volume later is detached, and keeps its data.",
	} {
		declined.expect(t, hcp.ExitUsage, "", sentence)
	}
	if n := reverts.Load(); n != 0 {
		t.Fatalf("%d reverts were sent after a refused plan and a declined prompt", n)
	}
	revert("yes\n", "--overwrite-detached-volumes").expect(t, 0, "", "Volume archive is detached now")
	if n := reverts.Load(); n != 1 {
		t.Errorf("%d reverts were sent after the confirmation, want 1", n)
	}
}

func TestARevertConfirmsOnlyTheVolumesOfItsPrompt(t *testing.T) {
	for want, affected := range map[string][]hcp.AffectedVolume{
		`{"confirmed_volumes":[]}`:        nil,
		`{"confirmed_volumes":["vol_1"]}`: {{ID: "vol_1", Name: "data", Effect: hcp.VolumeEffectRevert}},
	} {
		sent := make(chan string, 1)
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if body, _ := io.ReadAll(r.Body); !client.IsTried(r.URL.RequestURI()) {
				sent <- strings.TrimSpace(string(body))
			}
			job := hcp.Job{Kind: hcp.JobRevert, State: hcp.JobQueued, Params: hcp.JobParams{Affected: affected}}
			answer(w, http.StatusAccepted, hcp.AcceptedView{Job: job.View()})
		}))
		t.Cleanup(server.Close)
		r := newRun(t).against(server.URL)
		r.term, r.stdin = command.Terminal{In: true, Err: true, Width: 200}, "yes\n"
		r.hcpctl(strings.Fields("vm snapshot revert db before --no-wait")...).expect(t, 0, "", "is lost")
		close(sent)
		if got := <-sent; got != want {
			t.Errorf("the request is %s, want %s", got, want)
		}
	}
}

func TestAVolumeAttachedDuringTheRevertPromptIsNotReverted(t *testing.T) {
	var plans atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !client.IsTried(r.URL.RequestURI()) {
			t.Error("the revert was sent")
		}
		job := hcp.Job{Kind: hcp.JobRevert, State: hcp.JobQueued}
		if plans.Add(1) > 1 {
			job.Params.Affected = []hcp.AffectedVolume{{Name: "data", Effect: hcp.VolumeEffectRevert}}
		}
		answer(w, http.StatusAccepted, hcp.AcceptedView{Job: job.View()})
	}))
	t.Cleanup(server.Close)
	r := newRun(t).against(server.URL)
	r.term, r.stdin = command.Terminal{In: true, Err: true, Width: 200}, "yes\n"
	r.hcpctl(strings.Fields("vm snapshot revert db before --no-wait")...).expect(t, hcp.ExitConflict, "", "changed while the prompt was open")
}
