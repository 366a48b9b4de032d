package world

import (
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// action is one decoded request that changes the world.
type action interface {
	target() simapi.Target
	// begin refuses, or prepares what others see while the task runs.
	begin(w *World) *simapi.Error
	// effect does it. It checks again: much may have happened since begin.
	effect(w *World) *simapi.Error
	// abort takes back what begin showed.
	abort(w *World)
	// adopt gives a stored action the machine id that begin picked.
	adopt(id string)
}

// Outcome says how a call is to be answered.
type Outcome struct {
	Task    simapi.Task   // of a call that changes the world
	Err     *simapi.Error // answer this instead
	DelayMS int           // of a read: answer so much later
	Hang    string        // answer when Release names this task, or never
	Cut     bool          // cut the connection instead of an answer
}

// Do takes one call that changes the world. The order of the faults: hang, fail,
// drop before, noop; then the work; then lose, drop after.
func (w *World) Do(op simapi.Op, body []byte) Outcome {
	act, err := decode(op, body)
	if err != nil {
		return Outcome{Err: err}
	}
	w.count(op, 1, 0)
	f := w.takeFaults(op)
	t := w.newTask(op, act)
	switch {
	case f.Hang && !f.HangAnswer:
		t.Limbo = true
		w.keep(t, body)
		return Outcome{Hang: t.ID}
	case f.Fail != "" && !f.FailInTask:
		return Outcome{Err: simapi.Errorf(string(f.Fail), "%s failed because of an injected fault (control fail)", op)}
	case f.DropBefore:
		return Outcome{Cut: true}
	case f.Noop:
		t.State = simapi.TaskDone
		return Outcome{Task: t.Task}
	case f.Lose == "before":
		return Outcome{Task: t.Task}
	}
	if err := w.begin(t); err != nil {
		return Outcome{Err: err}
	}
	if f.FailInTask {
		t.Doom = string(f.Fail)
	}
	t.Lost = f.Lose == "after"
	answer := t.Task
	switch {
	case f.Hang:
		w.lock(t)
		w.keep(t, body)
	case f.DelayMS > 0:
		t.Began, t.Due = w.now, w.now+int64(f.DelayMS)
		w.lock(t)
		w.keep(t, body)
	default:
		w.end(t)
		// Without delay an error of the effect is the answer, as if it were of begin.
		if t.Error != nil && t.Doom == "" {
			return Outcome{Err: t.Error, Cut: f.DropAfter}
		}
		if !t.Lost && t.Doom == "" {
			answer = t.Task
		}
	}
	answer.Machine = t.Machine
	return Outcome{Task: answer, Cut: f.DropAfter}
}

// Gate takes the faults of one call that only reads; the read itself comes after
// whatever the outcome asks for.
func (w *World) Gate(op simapi.Op) Outcome {
	w.count(op, 1, 0)
	f := w.takeFaults(op)
	switch {
	case f.Hang:
		t := w.newTask(op, nil)
		t.Limbo = true
		w.tasks[t.ID] = t
		return Outcome{Hang: t.ID}
	case f.Fail != "":
		return Outcome{Err: simapi.Errorf(string(f.Fail), "%s failed because of an injected fault (control fail)", op)}
	case f.DropBefore || f.DropAfter:
		return Outcome{Cut: true}
	}
	return Outcome{DelayMS: f.DelayMS}
}

// Released is the outcome of a call that hung, once Release has named it.
func (w *World) Released(id string) Outcome {
	t := w.tasks[id]
	if t == nil {
		return Outcome{Cut: true}
	}
	if t.State == simapi.TaskFailed {
		return Outcome{Err: t.Error}
	}
	return Outcome{Task: t.Task}
}

// decode makes the action of a request.
func decode(op simapi.Op, body []byte) (action, *simapi.Error) {
	var act action
	switch op {
	case simapi.OpClone:
		act = &clone{}
	case simapi.OpConfigure:
		act = &size{}
	case simapi.OpResize:
		act = &resize{}
	case simapi.OpPowerOn, simapi.OpPowerOff, simapi.OpShutdown, simapi.OpReset:
		act = &power{op: op}
	case simapi.OpDelete:
		act = &remove{}
	case simapi.OpSnapshot, simapi.OpRevert, simapi.OpDeleteSnapshot:
		act = &snapshot{op: op}
	case simapi.OpAttach, simapi.OpDetach:
		act = &attach{op: op}
	case simapi.OpCreateVolume:
		act = &createVolume{}
	case simapi.OpDeleteVolume:
		act = &deleteVolume{}
	case simapi.OpCopyVolume:
		act = &copyVolume{}
	case simapi.OpCopyToPool:
		act = &copyToPool{}
	case simapi.OpSetHA:
		act = &setHA{}
	case simapi.OpGrowVolume:
		act = &growVolume{}
	case simapi.OpOpenConsole, simapi.OpCloseConsole:
		act = &console{op: op}
	case simapi.OpImportImage:
		act = &importImage{}
	case simapi.OpRetire:
		act = &retire{}
	case simapi.OpWriteDisk:
		act = &writeDisk{}
	case simapi.OpBeginExport, simapi.OpEndExport:
		act = &export{op: op}
	case simapi.OpWriteVolume:
		act = &writeVolume{}
	case simapi.OpCloneDisk:
		act = &cloneDisk{}
	case simapi.OpAddNIC, simapi.OpRemoveNIC:
		act = &changeNIC{op: op}
	case simapi.OpSetISO:
		act = &setISO{}
	case simapi.OpMigrate:
		act = &migrate{}
	case simapi.OpAbortMigration:
		act = &abortMigration{}
	case simapi.OpMark:
		act = &mark{}
	case simapi.OpUnmark:
		act = &unmark{}
	case simapi.OpPause, simapi.OpSuspend, simapi.OpResume:
		act = &hold{op: op}
	default:
		return nil, simapi.Errorf(simapi.CodeNoPath, "unknown operation %q", op)
	}
	return act, simapi.Decode(body, act)
}
