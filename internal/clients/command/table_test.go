package command

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clock"
)

// Each line of a watch was a table of its own, as wide as its own values: nothing
// stood below its head.
func TestRowsThatComeLaterStandBelowTheirHead(t *testing.T) {
	for _, isTerminal := range []bool{true, false} {
		var out bytes.Buffer
		a := NewApp(Program{
			Env:   Environment{},
			Clock: stillClock{},
			Term:  Terminal{Out: isTerminal, Width: 100, NoColor: true},
			IO:    Streams{Out: &out, Err: &out},
		})
		a.Global.Output = FormatTable
		show, _ := WatchedRows(a, VMListing)
		vm := func(name string, state hcp.State, ip string) hcp.VMView {
			v := hcp.VMView{Name: name, State: state, Zone: "local", CreatedAt: testNow.Add(-time.Hour)}
			if ip != "" {
				v.Addresses = []hcp.Address{{IP: ip}}
			}
			return v
		}
		for _, rows := range [][]hcp.VMView{
			{vm("db", hcp.StateStopped, ""), vm("web-1", hcp.StateStopped, "")},
			{vm("db", hcp.StateStarting, "")}, {vm("db", hcp.StateRunning, "192.168.100.117")}, {vm("web-1", hcp.StateRestarting, "")}, {vm("another", hcp.StateCreating, "")},
		} {
			if err := show("changed", rows...); err != nil {
				t.Fatal(err)
			}
		}
		lines := strings.Split(strings.TrimSpace(out.String()), "\n")
		if len(lines) != 7 || strings.Count(out.String(), "NAME") != 1 {
			t.Fatalf("%d lines:\n%s", len(lines), out.String())
		}
		for _, l := range lines[1:] {
			if strings.Index(l, "local") != strings.Index(lines[0], "ZONE") {
				t.Errorf("a row does not stand below its head:\n%s", out.String())
				break
			}
		}
	}
}

// A job's id alone takes 36 columns; with step and error the line was wider than
// 80 and wrapped.
func TestAListOfJobsFitsItsScreen(t *testing.T) {
	jobs := []hcp.JobView{
		{ID: "job_0193a5b2c4d87e0f9a1b2c3d4e5f6071", Kind: hcp.JobCreate, State: hcp.JobRunning, Target: hcp.JobTarget{Name: "web-1"}, CreatedAt: testNow.Add(-time.Minute),
			Steps: []hcp.StepView{{Name: "configure", State: hcp.StepRunning}}},
		{ID: "job_0193a5b2c4d87e0f9a1b2c3d4e5f6072", Kind: hcp.JobRefresh, State: hcp.JobNeedsAttention, Target: hcp.JobTarget{Name: "a-machine-with-a-long-name"},
			CreatedAt: testNow.Add(-30 * time.Hour), Error: &hcp.Fault{Code: hcp.CodeVerificationFailed}},
	}
	for width, columns := range map[int]string{80: "ID KIND STATE VM AGE", 200: "ID KIND STATE VM STEP ERROR AGE"} {
		var out bytes.Buffer
		a := NewApp(Program{
			Env:   Environment{},
			Clock: stillClock{},
			Term:  Terminal{Out: true, Width: width, NoColor: true},
			IO:    Streams{Out: &out, Err: &out},
		})
		a.Global.Output = FormatTable
		if err := PrintTable(a, JobListing, jobs); err != nil {
			t.Fatal(err)
		}
		lines := strings.Split(strings.TrimRight(out.String(), "\n"), "\n")
		if got := strings.Join(strings.Fields(lines[0]), " "); got != columns {
			t.Errorf("at %d columns: %s", width, got)
		}
		for i, l := range lines {
			if display.Width(l) > width || i > 0 && !strings.Contains(l, string(jobs[i-1].ID)) {
				t.Errorf("at %d columns: %q", width, l)
			}
		}
	}
}

// testNow is the time of every run in tests.
var testNow = time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)

// stillClock tells one time; its timers are the machine's.
type stillClock struct{ clock.Clock }

func (stillClock) Now() time.Time { return testNow }
