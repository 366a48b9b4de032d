package proxmox

import (
	"context"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// The ops of tasks that are journalled: what a task's end means depends on them.
const (
	opTaskCreate    = "create"
	opTaskConfigure = "configure"
	opTaskStart     = "start"
	opTaskStop      = "stop"
	opTaskDelete    = "delete"
)

// taskForm is UPID:node:pid:pstart:starttime:type:id:user: with hexadecimal numbers;
// the id may be empty or a file's name, the user may hold a token's name.
var taskForm = regexp.MustCompile(`^UPID:([A-Za-z0-9](?:[A-Za-z0-9-]*[A-Za-z0-9])?):[0-9A-Fa-f]{8}:[0-9A-Fa-f]{8,9}:[0-9A-Fa-f]{8}:([^:\s]+):([^:\s]*):([^:\s]+):$`)

type taskID struct{ upid, node, kind, id string }

func parseTask(upid string) (taskID, bool) {
	m := taskForm.FindStringSubmatch(upid)
	if m == nil {
		return taskID{}, false
	}
	return taskID{upid: upid, node: m[1], kind: m[2], id: m[3]}, true
}

// promised is the Task of an answer: Proxmox gives a UPID, or nothing when it was
// done at once.
func promised(upid, op string) drivers.Task {
	if upid == "" {
		return drivers.Finished("")
	}
	t, ok := parseTask(upid)
	if !ok {
		// Not polled by anybody; the caller looks at the object.
		return drivers.Task{Ref: hcp.TaskRef{ID: upid, Op: op}}
	}
	return drivers.Task{Ref: hcp.TaskRef{ID: upid, Host: t.node, Op: op}}
}

// task sends a changing request that is answered with a task.
func (d *Driver) task(ctx context.Context, method, path string, params url.Values, op string) (drivers.Task, error) {
	var upid string
	if err := d.api.change(ctx, method, path, params, &upid); err != nil {
		return drivers.Task{}, fail(err, opChange)
	}
	return promised(upid, op), nil
}

// carryOut sends a changing request and waits for its task.
func (d *Driver) carryOut(ctx context.Context, method, path string, params url.Values) error {
	var upid string
	if err := d.api.change(ctx, method, path, params, &upid); err != nil {
		return fail(err, opChange)
	}
	return d.await(ctx, upid)
}

type taskStatus struct {
	Status string `json:"status"`
	Exit   string `json:"exitstatus"`
}

func (s taskStatus) isOver() bool { return s.Status == "stopped" }

// isGood: warnings are no failure; taking them for one left machines behind.
func (s taskStatus) isGood() bool { return s.Exit == "OK" || strings.HasPrefix(s.Exit, "WARNINGS") }

// Poll asks after a task. An error says only that the node did not answer: the
// task goes on by itself.
func (d *Driver) Poll(ctx context.Context, ref hcp.TaskRef) (drivers.TaskStatus, error) {
	if ref.Op == opTaskCloneVolume {
		return d.copies.get(hcp.VMID(ref.ID)).status, nil
	}
	t, ok := parseTask(ref.ID)
	if !ok {
		return drivers.TaskStatus{State: drivers.TaskLost}, nil
	}
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	if ref.Op == opTaskMigrate || ref.Op == opTaskAbortMigration {
		return d.pollMigration(ctx, t, ref.Op)
	}
	s, err := d.taskStatus(ctx, t)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		d.clones.over(t.upid)
		return drivers.TaskStatus{State: drivers.TaskLost}, nil
	}
	if err != nil {
		return drivers.TaskStatus{}, err
	}
	isAborting := ref.Op == opTaskAwaitDriveMove || ref.Op == opTaskStopDriveMove
	if isAborting && s.isOver() || ref.Op == opTaskAwaitDriveMove && d.isSafeToStop(ctx, t) {
		return drivers.TaskStatus{State: drivers.TaskDone, Progress: 100}, nil
	}
	if !s.isOver() {
		return drivers.TaskStatus{State: drivers.TaskRunning, Progress: d.progress(ctx, t)}, nil
	}
	d.clones.over(t.upid)
	d.facts.drop(t.id)
	status, err := d.judge(ctx, t, ref.Op, s)
	if err != nil || status.State != drivers.TaskDone {
		return status, err
	}
	switch {
	case ref.Op == opTaskDelete:
		d.reportStrayDisks(ctx, t.id, t.node, func(resource) bool { return true })
		if s.Exit != "OK" {
			err = d.reportLeftoverDisks(ctx, t)
		}
	case ref.Op == drivers.OpShutdownOrPowerOff:
		var wasForced bool
		if wasForced, err = d.wasForcedOff(ctx, t); wasForced {
			status.Note = hcp.NoteForcedOff
		}
	}
	if e := classify(err, opRead); e != nil && e.Code != hcp.CodeProviderTimeout && e.Reason != away.Reason {
		// The task has succeeded, and a retry would not get the log either.
		d.log.WarnContext(ctx, "cannot read the log of a finished provider task", "task", t.upid, "error", err)
		return status, nil
	}
	return status, err
}

func (d *Driver) taskStatus(ctx context.Context, t taskID) (taskStatus, error) {
	var s taskStatus
	err := d.api.get(ctx, apiPath("nodes", t.node, "tasks", t.upid, "status"), nil, &s)
	return s, fail(err, opRead)
}

// await looks until a short task is over.
func (d *Driver) await(ctx context.Context, upid string) error {
	t, ok := parseTask(upid)
	if !ok {
		return nil // it was done at once
	}
	for pause := 20 * time.Millisecond; ; pause = min(2*pause, 2*time.Second) {
		s, err := d.taskStatus(ctx, t)
		switch {
		case err == nil && s.isOver():
			st, err := d.judge(ctx, t, "", s)
			if err == nil && st.Err != nil {
				err = st.Err
			}
			return err
		case err != nil && !hcp.IsCode(err, hcp.CodeProviderUnavailable) && !hcp.IsCode(err, hcp.CodeProviderTimeout):
			return err
		}
		if !waited(ctx, pause) {
			return hcp.Errorf(hcp.CodeOutcomeUnknown, "still_working", "the hypervisor task did not finish in time").WithCause(ctx.Err())
		}
	}
}

func waited(ctx context.Context, pause time.Duration) bool {
	t, cancel := context.WithTimeout(ctx, pause)
	defer cancel()
	<-t.Done()
	return ctx.Err() == nil
}

// judge says what the end of a task means for what was asked.
func (d *Driver) judge(ctx context.Context, t taskID, op string, s taskStatus) (drivers.TaskStatus, error) {
	done := drivers.TaskStatus{State: drivers.TaskDone, Progress: 100}
	if s.isGood() {
		if s.Exit != "OK" {
			d.log.WarnContext(ctx, "provider task finished with warnings", "task", t.upid, "exit", s.Exit, "log", d.tail(ctx, t))
		}
		switch {
		case op == opTaskDelete:
			return d.judgeDelete(ctx, t, done)
		case strings.HasPrefix(t.kind, "ha"):
			return d.judgeHA(ctx, t, done)
		}
		return done, nil
	}
	why, cause := meaning(s.Exit), localize(&apiError{what: "task " + t.upid, message: s.Exit}, t.node, "")
	switch {
	case offlineStorage(cause) != nil:
		why = classify(cause, opChange)
		cause = why.Err
	case op == opTaskStart && why == runsAlready, op == opTaskStop && why == notRunning:
		return done, nil
	case op == opTaskDelete && namesMissing(s.Exit, t.id):
		return d.judgeDelete(ctx, t, done)
	case op == opTaskCreate && why == exists:
		why = busy // whose it is, the next look tells
	case why == nil && strings.HasPrefix(t.kind, "ha") && containsAny(d.tail(ctx, t), "in error state"):
		why = haError
	case why == nil:
		why = hcp.Errorf(hcp.CodeInternal, "task_failed", "the hypervisor task failed")
	}
	d.api.nameBlocker(ctx, cause, t.node, t.id)
	d.log.WarnContext(ctx, "provider task failed", "task", t.upid, "exit", s.Exit, "log", d.tail(ctx, t))
	return drivers.TaskStatus{State: drivers.TaskFailed, Err: why.WithCause(cause)}, nil
}

// judgeDelete: a delete is done when no node has the machine any more, not when Proxmox
// says so. It carried a marker: what has none is a stranger who got the id since.
func (d *Driver) judgeDelete(ctx context.Context, t taskID, done drivers.TaskStatus) (drivers.TaskStatus, error) {
	m, err := d.locate(ctx, hcp.ProviderRef{ID: t.id, Host: t.node})
	if err != nil {
		return drivers.TaskStatus{}, err
	}
	if m == nil || m.conf.marker() == "" {
		return done, nil
	}
	return drivers.TaskStatus{State: drivers.TaskFailed, Err: hcp.Errorf(hcp.CodeVerificationFailed, "still_there",
		"the hypervisor reported the VM as deleted, but it still exists")}, nil
}

// judgeHA: the task of a machine under high availability only asks the manager,
// which acts seconds later.
func (d *Driver) judgeHA(ctx context.Context, t taskID, done drivers.TaskStatus) (drivers.TaskStatus, error) {
	m, err := d.locate(ctx, hcp.ProviderRef{ID: t.id, Host: t.node})
	if err != nil || m == nil {
		return done, err
	}
	s, err := d.state(ctx, m)
	if err != nil {
		return drivers.TaskStatus{}, err
	}
	want := hcp.PowerStopped
	if t.kind == "hastart" {
		want = hcp.PowerRunning
	}
	if s.power() == want {
		return done, nil
	}
	if s.HA.State == haStateError {
		return drivers.TaskStatus{State: drivers.TaskFailed, Err: d.explainHAError(ctx, m)}, nil
	}
	return drivers.TaskStatus{State: drivers.TaskRunning}, nil
}

type logLine struct {
	Text string `json:"t"`
}

func (d *Driver) taskLog(ctx context.Context, t taskID) (text []string, err error) {
	limit := "500"
	if t.kind == "qmigrate" || t.kind == "qmmove" { // They log a line every second, and only the last ones show the progress.
		limit = "0"
	}
	var lines []logLine
	err = d.api.get(ctx, apiPath("nodes", t.node, "tasks", t.upid, "log"), url.Values{"limit": {limit}}, &lines)
	for _, l := range lines {
		text = append(text, l.Text)
	}
	return text, fail(err, opRead)
}

// tail is the end of a task's log, for operators. Without it the task is judged all the same.
func (d *Driver) tail(ctx context.Context, t taskID) []string {
	lines, _ := d.taskLog(ctx, t)
	return lines[max(0, len(lines)-20):]
}

func containsAny(lines []string, parts ...string) bool {
	text := strings.Join(lines, "\n")
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(text, part) })
}

var percent = regexp.MustCompile(`\((\d{1,3})(?:\.\d+)?%\)`)

// progress reads the last percentage that a long copy wrote into its log.
func (d *Driver) progress(ctx context.Context, t taskID) int {
	if !slices.Contains([]string{"qmclone", "qmcreate", "qmconfig", "qmmove"}, t.kind) {
		return 0
	}
	n, _ := lastPercentage(d.tail(ctx, t))
	return min(n, 99)
}

func lastPercentage(log []string) (n int, ok bool) {
	for _, line := range slices.Backward(log) {
		if m := percent.FindStringSubmatch(line); m != nil {
			n, _ = strconv.Atoi(m[1])
			return n, true
		}
	}
	return 0, false
}
