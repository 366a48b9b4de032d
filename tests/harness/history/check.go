package history

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Violation is something that must never be.
type Violation struct {
	Rule string
	Text string
}

func (v Violation) String() string { return v.Rule + ": " + v.Text }

// Rules that Check judges by.
const (
	RuleStored   = "acknowledged and not stored"
	RuleWrongEnd = "not where the last call left it"
	RuleEnds     = "a job does not end"
	RuleReason   = "a job failed without a reason of the catalogue"
	RuleOnce     = "one call, two effects"
	RuleAnswer   = "an answer that no caller can work with"
	RuleGap      = "a gap in the events"
	RuleFork     = "a fork in the events"
	RuleStream   = "a stream that differs from the log"
	RuleQuota    = "the quota drifts"
	RuleCapacity = "the capacity drifts"
	RuleLeak     = "held for nobody"
	RuleMachine  = "two machines for one VM"
	RuleOrphan   = "a machine that no VM accounts for"
	RuleMissing  = "a VM without its machine"
	RuleClones   = "clones and deletes do not add up"
	RuleEpoch    = "an epoch went back"
)

// Check compares what callers were told with what is stored. It returns nothing
// when all is well.
func Check(calls []Call, s Stored) []Violation {
	return slices.Concat(checkStored(calls, s), checkOnce(calls, s), checkAnswers(calls), checkJobs(s), checkEvents(s), checkStream(s),
		checkMachines(s), checkClones(s), checkEpochs(s.Epochs), checkDrift(s))
}

func violation(rule, format string, args ...any) Violation {
	return Violation{rule, fmt.Sprintf(format, args...)}
}

// checkStored: what was acknowledged is there, and each VM is where the last call
// of its caller left it, unless an outcome after that is not known.
func checkStored(calls []Call, s Stored) (found []Violation) {
	vms := map[hcp.VMID]int{}
	for i, v := range s.VMs {
		vms[v.ID] = i
	}
	jobs := map[hcp.JobID]int{}
	for i, j := range s.Jobs {
		jobs[j.ID] = i
	}
	last := map[hcp.VMID]Call{}
	described := map[hcp.VMID]Call{}
	unsure := map[hcp.VMID]bool{}
	for _, c := range calls {
		if c.Unknown() {
			unsure[c.VM] = true // a create of unknown outcome has no id: nothing follows from it
			continue
		}
		if !c.Acknowledged() {
			continue
		}
		if _, there := vms[c.VM]; !there {
			found = append(found, violation(RuleStored, "%s of %s was acknowledged by %s: there is no VM %s", c.Kind, c.Name, lastNode(c), c.VM))
			continue
		}
		switch c.Kind {
		case Update:
			described[c.VM] = c
			continue
		case Cancel:
			continue // it has no job of its own; the one that it cancels is judged by itself
		}
		i, there := jobs[c.Job]
		delete(last, c.VM)
		switch {
		case !there:
			found = append(found, violation(RuleStored, "%s of %s was acknowledged by %s: there is no job %s", c.Kind, c.Name, lastNode(c), c.Job))
		case s.Jobs[i].Target.ID != c.VM:
			found = append(found, violation(RuleStored, "%s of %s was acknowledged: job %s is of VM %s, not %s", c.Kind, c.Name, c.Job, s.Jobs[i].Target.ID, c.VM))
		case s.Jobs[i].State == hcp.JobSucceeded:
			last[c.VM] = c // a job that failed says itself where it left the VM
		}
	}
	for id, c := range last {
		v := s.VMs[vms[id]]
		if want := restsIn(c.Kind); !unsure[id] && !slices.Contains(want, v.State) {
			found = append(found, violation(RuleWrongEnd, "%s of %s succeeded last, the VM is %s", c.Kind, c.Name, v.State))
		}
	}
	for id, c := range described {
		if v := s.VMs[vms[id]]; !unsure[id] && v.Description != c.Value {
			found = append(found, violation(RuleStored, "the description %q of %s was acknowledged, stored is %q", c.Value, c.Name, v.Description))
		}
	}
	return found
}

func lastNode(c Call) string {
	if len(c.Tries) == 0 {
		return "nobody"
	}
	return c.Tries[len(c.Tries)-1].Node
}

func restsIn(k Kind) []hcp.State {
	switch k {
	case Create, Start, Reboot:
		return []hcp.State{hcp.StateRunning}
	case Stop:
		return []hcp.State{hcp.StateStopped}
	}
	return []hcp.State{hcp.StateDeleted}
}

// checkOnce: a name was given to one create, so that two VMs of one name are two
// effects of one call; and a VM is created by one job.
func checkOnce(calls []Call, s Stored) (found []Violation) {
	asked := map[string]bool{}
	for _, c := range calls {
		if c.Kind == Create {
			asked[c.Name] = true
		}
	}
	byName := map[string][]hcp.VMID{}
	for _, v := range s.VMs {
		byName[v.Name] = append(byName[v.Name], v.ID)
	}
	for name, ids := range byName {
		if asked[name] && len(ids) > 1 {
			found = append(found, violation(RuleOnce, "the one create of %s made %d VMs: %v", name, len(ids), ids))
		}
	}
	creates := map[hcp.VMID]int{}
	for _, j := range s.Jobs {
		if j.Kind == hcp.JobCreate {
			creates[j.Target.ID]++
		}
	}
	for id, n := range creates {
		if n > 1 {
			found = append(found, violation(RuleOnce, "%d jobs create the VM %s", n, id))
		}
	}
	byJob := map[hcp.JobID]Call{}
	for _, c := range calls {
		if !c.Acknowledged() || c.Job == "" || c.Kind != Create {
			continue
		}
		if other, twice := byJob[c.Job]; twice {
			found = append(found, violation(RuleOnce, "the job %s was given to %s and to %s", c.Job, other.Name, c.Name))
		}
		byJob[c.Job] = c
	}
	return append(found, checkUnasked(calls, s)...)
}

// checkUnasked: a VM whose callers heard back on all that they asked for has no job that
// none of them was told of. One more is a command that was applied twice, or applied and
// refused.
func checkUnasked(calls []Call, s Stored) (found []Violation) {
	told, unsure := map[hcp.JobID]bool{}, map[hcp.VMID]bool{}
	known := map[hcp.VMID]string{}
	for _, c := range calls {
		told[c.Job] = true
		known[c.VM] = c.Name
		unsure[c.VM] = unsure[c.VM] || c.Unknown()
	}
	for _, j := range s.Jobs {
		if name, ours := known[j.Target.ID]; ours && !unsure[j.Target.ID] && !told[j.ID] {
			var its []Call
			for _, c := range calls {
				if c.VM == j.Target.ID {
					its = append(its, c)
				}
			}
			found = append(found, violation(RuleOnce, "nobody was told of %s %s of %s, whose calls were %+v", j.Kind, j.ID, name, its))
		}
	}
	return found
}

// checkAnswers: whatever happens to the nodes, an answer of 5xx is a 503 that says that the
// same call may be repeated, and when.
func checkAnswers(calls []Call) (found []Violation) {
	for _, c := range calls {
		for _, t := range c.Tries {
			if t.Status >= 500 && (t.Status != http.StatusServiceUnavailable || !t.Retryable || !t.RetryAfter) {
				found = append(found, violation(RuleAnswer, "%s of %s: %s answered %d %s/%s", c.Kind, c.Name, t.Node, t.Status, t.Code, t.Reason))
			}
		}
	}
	return found
}

// checkJobs: each is final, and says why when it did not succeed.
func checkJobs(s Stored) (found []Violation) {
	for _, j := range s.Jobs {
		switch {
		case !j.State.Final():
			found = append(found, violation(RuleEnds, "%s %s of %s is %s", j.Kind, j.ID, j.Target.Name, j.State))
		case j.State == hcp.JobSucceeded || j.State == hcp.JobCancelled:
		case j.Error == nil || !j.Error.Code.Known() || j.Error.Reason == "":
			found = append(found, violation(RuleReason, "%s %s of %s is %s: %+v", j.Kind, j.ID, j.Target.Name, j.State, j.Error))
		}
	}
	return found
}

func checkDrift(s Stored) (found []Violation) {
	for _, d := range s.QuotaDrift {
		found = append(found, Violation{RuleQuota, d})
	}
	for _, d := range s.CapacityDrift {
		found = append(found, Violation{RuleCapacity, d})
	}
	for _, l := range s.Leaks {
		found = append(found, Violation{RuleLeak, l})
	}
	return found
}
