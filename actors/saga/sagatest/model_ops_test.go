package sagatest_test

import (
	"slices"
	"time"

	"github.com/lotuscloud/hcp/actors/saga/sagatest"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// step plays one random step.
func (p *player) step(o op) {
	w := p.w
	switch o.What {
	case "nothing":
	case "work":
		if w.IsDead() {
			w.Restart()
		}
		w.Work(o.N)
	case "tick":
		if w.IsDead() {
			w.Restart()
		}
		w.Tick(3 * time.Hour)
	case "create":
		p.create(o)
	case "kill":
		w.Kill()
	case "restart":
		w.Restart()
	case "stall":
		if !w.IsDead() {
			w.Stall()
		}
	case "thaw":
		w.Thaw(o.N)
	case "deliver":
		p.deliver()
	case "sweep":
		w.Sweep()
	case "scan":
		if !w.IsDead() {
			w.Scan()
		}
	case "freeze":
		if !p.isFrozen {
			p.isFrozen = true
			w.Freeze()
		}
	case "unfreeze":
		p.unfreeze()
	case "jump back":
		p.jump(-time.Duration(o.N*o.N) * time.Minute)
	case "jump ahead":
		p.jump(time.Duration(o.N*o.N*o.N) * 2 * time.Minute)
	case "slow":
		p.must(p.g.Slow(time.Duration(o.N+1) * 100 * time.Millisecond))
	case "break", "repair":
		p.isBroken = o.What == "break"
	case "run":
		for range 40 {
			w.Step()
		}
	case "quick":
		p.must(p.g.Slow(0))
	case "others stop", "others start", "others delete":
		p.others(o)
	default:
		p.ask(o)
	}
}

func (p *player) must(err error) {
	if err != nil {
		p.rt.Fatalf("%v\n%s", err, p.w.Trace())
	}
}

func (p *player) create(o op) {
	if len(p.m.vms) > 2 || p.isFrozen {
		return
	}
	v := p.w.NewVM("web-" + string(rune('a'+len(p.m.vms))))
	m := &modelVM{id: v.ID}
	c := sagatest.CreateOf(v, o.N%2 == 0)
	c.Key = p.w.NewKey(c.Verb)
	a, err := p.w.Command(c)
	p.must(err)
	m.accept(hcp.VerbCreate, verdict{kind: hcp.JobCreate}, &modelJob{isStarting: o.N%2 == 0}, a.Job)
	m.queue[0].isStarting = o.N%2 == 0
	p.m.vms = append(p.m.vms, m)
	p.asked = append(p.asked, asked{c, a})
}

// commands that a VM, or a job of it, is asked with.
var commands = map[string]hcp.Verb{"start": hcp.VerbStart, "stop": hcp.VerbStop, "force": hcp.VerbStop, "reboot": hcp.VerbReboot,
	"delete": hcp.VerbDelete, "refresh": hcp.VerbRefresh, "cancel": hcp.VerbCancel, "cancel last": hcp.VerbCancel,
	"retry": hcp.VerbRetry, "retry-undo": hcp.VerbRetryUndo, "abandon": hcp.VerbAbandon}

// ask sends a command to a VM, and compares the answer with the model's.
func (p *player) ask(o op) {
	if len(p.m.vms) == 0 || p.isFrozen {
		return
	}
	if o.What == "repeat" {
		p.repeat(o)
		return
	}
	v := p.m.vms[o.VM%len(p.m.vms)]
	c := hcp.Command{Verb: commands[o.What], VM: v.id, Stop: &hcp.StopVM{Mode: hcp.StopGraceful}}
	if o.What == "force" {
		c.Stop.Mode = hcp.StopForce
	}
	var job *modelJob
	switch c.Verb {
	case hcp.VerbCancel, hcp.VerbAbandon, hcp.VerbRetry, hcp.VerbRetryUndo:
		job = v.head()
		if n := len(v.queue); n > 0 && o.What == "cancel last" {
			job = v.queue[n-1]
		}
		if job == nil {
			job = v.last
		}
		if job == nil {
			return
		}
		c.Job, c.Reason = job.id, "the model's wish"
	}
	p.command(v, c, job)
}

// command sends one command as a client does that wants to know.
func (p *player) command(v *modelVM, c hcp.Command, job *modelJob) {
	is := v.judge(c.Verb, job)
	c.Key = p.w.NewKey(c.Verb)
	a, err := p.w.Command(c)
	switch {
	case err != nil && hcp.AsError(err).Reason != is.refused:
		p.rt.Fatalf("%s of %s is refused: %v; the model says %+v\n%s", c.Verb, v.id.Short(), err, is, p.w.Trace())
	case err != nil:
		return
	case is.refused != "":
		p.rt.Fatalf("%s of %s is taken; the model says %s\n%s", c.Verb, v.id.Short(), is.refused, p.w.Trace())
	case is.join != nil && a.Job != is.join.id:
		p.rt.Fatalf("%s of %s made a job; the model says that it joins %s\n%s", c.Verb, v.id.Short(), is.join.kind, p.w.Trace())
	}
	v.accept(c.Verb, is, job, a.Job)
	p.asked = append(p.asked, asked{c, a})
}

// repeat sends a command once more that was taken, with its key: it is answered as
// the first time, however long ago that was.
func (p *player) repeat(o op) {
	if len(p.asked) == 0 {
		return
	}
	old := p.asked[len(p.asked)-1-(o.VM*4+o.N)%len(p.asked)]
	a, err := p.w.Command(old.command)
	if err != nil || a.Job != old.answer.Job || string(a.Body) != string(old.answer.Body) || !a.Replayed {
		p.rt.Fatalf("%s, repeated: %+v %v; the first time %+v\n%s", old.command.Verb, a, err, old.answer, p.w.Trace())
	}
}

// harm says that the job of that kind which has the turn may fail.
func (v *modelVM) harm(kind hcp.JobKind) {
	if i := slices.IndexFunc(v.queue, func(j *modelJob) bool { return j.kind == kind }); i >= 0 {
		v.queue[i].isHarmed = true
	}
}

// tamper says that the jobs of a VM may fail from now on.
func (v *modelVM) tamper() {
	v.isTampered = true
	for _, j := range v.queue {
		j.isHarmed = true
	}
}

func (p *player) others(o op) {
	if len(p.m.vms) == 0 {
		return
	}
	v := p.m.vms[o.VM%len(p.m.vms)]
	for _, m := range p.w.MachinesOf(v.id) {
		if m.IsBusy {
			continue
		}
		p.w.Note("%s: somebody does %s", v.id.Short(), o.What)
		v.tamper()
		p.must(p.g.Act(o.What[len("others "):], m.ID))
	}
}

func (p *player) deliver() {
	for _, id := range p.w.Deliver() {
		v := p.vm(id)
		v.cameLate = true
		v.tamper()
	}
}

// tooLate removes what calls made that came more than hcp.LateWindow after their
// answer was lost: HCP lists it as an orphan, and the operator removes it.
func (p *player) tooLate() {
	for _, v := range p.m.vms {
		st, known := p.w.VM(v.id)
		isOver := v.lifecycle == hcp.LifecycleDeleted || v.lifecycle == hcp.LifecycleError
		if !known || !v.cameLate || !isOver || len(v.queue) > 0 || st.VM.Ref != nil || st.VM.MayBeLate(p.w.Now()) {
			continue
		}
		if machines := p.w.MachinesOf(v.id); len(machines) == 1 && !machines[0].IsBusy {
			p.orphans++
			p.must(p.g.Act("delete", machines[0].ID))
		}
	}
}

func (p *player) unfreeze() {
	if p.isFrozen {
		p.isFrozen = false
		p.w.Unfreeze()
	}
}

// jump makes the wall clock step. Ahead it may take a job beyond its deadline.
func (p *player) jump(d time.Duration) {
	p.w.Note("the clock jumps by %s", d)
	p.w.Clock.Jump(d)
	p.jumped += d
	if d > 0 {
		for _, v := range p.m.vms {
			for _, j := range v.queue {
				j.isHarmed = true
			}
		}
	}
}
