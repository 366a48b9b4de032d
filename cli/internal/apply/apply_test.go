package apply

import (
	"bytes"
	"context"
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/cli/manifest"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clock"
)

// A job a line filled more lines than a screen has, and painting them anew spoilt it.
func TestManyJobsAreCountedOnOneLine(t *testing.T) {
	for live, want := range map[bool]string{
		false: "5 jobs running, 50 done, 1 of them failed\n",
		true:  "\r\x1b[2K0 jobs running, 55 done, 1 of them failed\n",
	} {
		var out bytes.Buffer
		p := &countProgress{w: &out, live: live, ended: map[hcp.JobID]bool{}}
		for _, state := range []hcp.JobState{hcp.JobRunning, hcp.JobSucceeded} {
			for i := range 55 {
				j := hcp.JobView{ID: hcp.JobID(fmt.Sprint(i)), State: state}
				if state.Final() && i == 0 {
					j.State = hcp.JobFailed
				}
				p.Update(j)
			}
		}
		p.Close()
		if got := out.String(); !bytes.HasSuffix([]byte(got), []byte(want)) || !live && got != want {
			t.Errorf("live %v: %q", live, got)
		}
	}
}

// Few changes keep the line that each job has elsewhere.
func TestFewJobsAreShownOneByOne(t *testing.T) {
	a := command.NewApp(command.Program{Clock: clock.Real(), Env: command.Environment{}})
	a.Global.Output = command.FormatTable
	working := manifest.Change{Steps: []manifest.Step{{}}}
	few, many := make([]manifest.Change, 100), make([]manifest.Change, manyChanges)
	few[0] = working
	for i := range many {
		many[i] = working
	}
	if _, counts := newApplyProgress(a, command.ProgressAuto, few).(*countProgress); counts {
		t.Error("one change among many that are as they should be is counted")
	}
	if _, counts := newApplyProgress(a, command.ProgressAuto, many).(*countProgress); !counts {
		t.Error("many changes are shown one by one")
	}
}

// Changes whose turn came while hcpd started again were given up after a second and a half:
// of 400 machines three were missing.
func TestAnApplyOutlastsARestartOfTheServer(t *testing.T) {
	down := hcp.Errorf(hcp.CodeUnavailable, command.ReasonUnreachable, "the server is unreachable")
	for name, c := range map[string]struct {
		err   error
		downs int
		tries int
		isOut bool
	}{
		"a restart":               {down, 10, 11, true},
		"a server that is gone":   {down, 1000, 62, false},
		"a refusal":               {hcp.Errorf(hcp.CodeQuotaExceeded, "", "no"), 1000, 1, false},
		"a zone that is not back": {hcp.Errorf(hcp.CodeUnavailable, hcp.ReasonZoneAway, "away"), 1000, 1, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				tries := 0
				r := &applying{
					plan: &plan{a: command.NewApp(command.Program{Clock: clock.Real(), Env: command.Environment{}})},
					show: command.SilentProgress{},
				}
				_, err := r.send(t.Context(), manifest.Step{Send: func(context.Context, manifest.Clients) (client.Accepted, error) {
					if tries++; tries <= c.downs {
						return client.Accepted{}, c.err
					}
					return client.Accepted{}, nil
				}})
				if tries != c.tries || (err == nil) != c.isOut {
					t.Errorf("%d tries, %v", tries, err)
				}
			})
		})
	}
}
