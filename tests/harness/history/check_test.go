package history

import (
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// good is a short history without fault: web was made, stopped and described, db
// was made and deleted, and the try that made db was repeated.
func good() ([]Call, Stored) {
	at := func(n int) time.Duration { return time.Duration(n) * time.Second }
	calls := []Call{
		{Caller: "a", Kind: Create, Name: "web", VM: "vm_1", Job: "job_1", Status: 202, Ended: at(1), Tries: []Try{{Node: "n1", Status: 202}}},
		{Caller: "b", Kind: Create, Name: "db", VM: "vm_2", Job: "job_2", Status: 202, Ended: at(2),
			Tries: []Try{{Node: "n1", Broken: "EOF"}, {Node: "n2", Status: 503, Retryable: true, RetryAfter: true}, {Node: "n3", Status: 202}}},
		{Caller: "a", Kind: Stop, Name: "web", VM: "vm_1", Job: "job_3", Status: 202, Ended: at(3)},
		{Caller: "a", Kind: Update, Name: "web", VM: "vm_1", Status: 200, Value: "7", Ended: at(4)},
		{Caller: "b", Kind: Delete, Name: "db", VM: "vm_2", Job: "job_4", Status: 202, Ended: at(5)},
		{Caller: "b", Kind: Start, Name: "db", VM: "vm_2", Status: 404, Ended: at(6)},
	}
	job := func(id hcp.JobID, kind hcp.JobKind, vm hcp.VMID) v1.OpsJob {
		j := v1.OpsJob{Cluster: "cl_1"}
		j.ID, j.Kind, j.State, j.Target.ID = id, kind, hcp.JobSucceeded, vm
		return j
	}
	vm := func(id hcp.VMID, name string, state hcp.State, ref string) v1.OpsVM {
		v := v1.OpsVM{Cluster: "cl_1", ProviderRef: &hcp.ProviderRef{ID: ref}}
		v.ID, v.Name, v.State = id, name, state
		return v
	}
	web := vm("vm_1", "web", hcp.StateStopped, "100")
	web.Description = "7"
	return calls, Stored{
		VMs:    []v1.OpsVM{web, vm("vm_2", "db", hcp.StateDeleted, "101")},
		Jobs:   []v1.OpsJob{job("job_1", hcp.JobCreate, "vm_1"), job("job_2", hcp.JobCreate, "vm_2"), job("job_3", hcp.JobStop, "vm_1"), job("job_4", hcp.JobDelete, "vm_2")},
		Events: []Event{{"e1", "vm_1", 1, 1, "p"}, {"e2", "vm_2", 1, 2, "p"}, {"e4", "vm_1", 2, 4, "p"}, {"e3", "cl_1", 1, 3, ""}, {"e5", "vm_2", 2, 5, "p"}},
		// The reader began behind e1.
		Streamed: []hcp.EventID{"e2", "e4", "e5"}, Project: "p",
		Sims:   []Sim{{Cluster: "cl_1", Name: "sim-1", Machines: []Machine{{"100", "vm_1"}, {"7", ""}}, Clones: 2, Deletes: 1}},
		Epochs: []Epoch{{at(1), "cl_1", 1, 5, "n1"}, {at(2), "cl_1", 2, 6, "n2"}, {at(3), "cl_1", 2, 7, "n2"}, {at(3), "cl_2", 1, 1, "n1"}},
	}
}

// A check that cannot fail proves nothing: each rule notices what it is for, and
// nothing else does.
func TestEachRuleNoticesWhatItIsFor(t *testing.T) {
	for what, c := range map[string]struct {
		rule string
		seed func(calls []Call, s *Stored) []Call
	}{
		"nothing is wrong": {"", func(c []Call, _ *Stored) []Call { return c }},
		"a VM is lost": {RuleStored, func(c []Call, s *Stored) []Call {
			s.VMs = s.VMs[:1]
			s.Jobs[1].State = hcp.JobFailed
			s.Jobs[1].Error = fault()
			return c
		}},
		"a job is lost": {RuleStored, func(c []Call, s *Stored) []Call {
			s.Jobs = append(s.Jobs[:2], s.Jobs[3])
			return c
		}},
		"a job of another VM": {RuleStored, func(c []Call, s *Stored) []Call { s.Jobs[2].Target.ID = "vm_2"; return c }},
		"an update is lost":   {RuleStored, func(c []Call, s *Stored) []Call { s.VMs[0].Description = "6"; return c }},
		"a stop is undone":    {RuleWrongEnd, func(c []Call, s *Stored) []Call { s.VMs[0].State = hcp.StateRunning; return c }},
		"an unknown start after it": {"", func(c []Call, s *Stored) []Call {
			s.VMs[0].State = hcp.StateRunning
			return append(c, Call{Kind: Start, VM: "vm_1"})
		}},
		"a job hangs":                {RuleEnds, func(c []Call, s *Stored) []Call { s.Jobs[2].State = hcp.JobWaiting; return c }},
		"a failure without a reason": {RuleReason, func(c []Call, s *Stored) []Call { s.Jobs[2].State = hcp.JobFailed; return c }},
		"a failure with a reason": {"", func(c []Call, s *Stored) []Call {
			s.Jobs[2].State, s.Jobs[2].Error, s.VMs[0].State = hcp.JobFailed, fault(), hcp.StateRunning
			return c
		}},
		"an invented code": {RuleReason, func(c []Call, s *Stored) []Call {
			s.Jobs[2].State, s.Jobs[2].Error = hcp.JobFailed, &hcp.Fault{Code: "OOPS", Reason: "x"}
			return c
		}},
		"one create makes two VMs": {RuleOnce, func(c []Call, s *Stored) []Call {
			v := s.VMs[1]
			v.ID, v.ProviderRef = "vm_3", nil
			s.VMs = append(s.VMs, v)
			return c
		}},
		"two jobs create one VM": {RuleOnce, func(c []Call, s *Stored) []Call {
			j := s.Jobs[0]
			j.ID, s.Sims[0].Clones, s.Sims[0].Deletes = "job_5", 3, 2
			s.Jobs = append(s.Jobs, j)
			return c
		}},
		"two creates get one job": {RuleOnce, func(c []Call, s *Stored) []Call {
			return append([]Call{{Kind: Create, Name: "third", VM: "vm_1", Job: "job_1", Status: 202}}, c...)
		}},
		"a stop is applied twice": {RuleOnce, func(c []Call, s *Stored) []Call {
			j := s.Jobs[2]
			j.ID = "job_5"
			s.Jobs = append(s.Jobs, j)
			return c
		}},
		"503 without a time":    {RuleAnswer, func(c []Call, _ *Stored) []Call { c[1].Tries[1].RetryAfter = false; return c }},
		"500 to a caller":       {RuleAnswer, func(c []Call, _ *Stored) []Call { c[1].Tries[0] = Try{Node: "n1", Status: 500}; return c }},
		"an event is missing":   {RuleGap, func(c []Call, s *Stored) []Call { s.Events[2].Seq = 3; return c }},
		"a journal begins late": {RuleGap, func(c []Call, s *Stored) []Call { s.Events[3].Seq = 2; return c }},
		"two events of one seq": {RuleFork, func(c []Call, s *Stored) []Call { s.Events[2].Seq = 1; return c }},
		"a position is missing": {RuleGap, func(c []Call, s *Stored) []Call { s.Events[4].Pos = 6; return c }},
		"a position twice": {RuleFork, func(c []Call, s *Stored) []Call {
			s.Events = append(s.Events, Event{"e6", "cl_1", 2, 5, ""})
			return c
		}},
		"published out of order": {RuleFork, func(c []Call, s *Stored) []Call {
			s.Events[1].Pos, s.Events[4].Pos, s.Streamed = 5, 2, []hcp.EventID{"e5", "e4", "e2"}
			return c
		}},
		// Two nodes said at once that a quota was passed, and it was called a fork.
		"events of no actor have no order": {"", func(c []Call, s *Stored) []Call {
			s.Events = append(s.Events, Event{"e6", "", 8, 7, ""}, Event{"e7", "", 9, 6, ""})
			return c
		}},
		"never published":        {RuleGap, func(c []Call, s *Stored) []Call { s.Events[4].Pos, s.Streamed = 0, s.Streamed[:2]; return c }},
		"the stream skips one":   {RuleStream, func(c []Call, s *Stored) []Call { s.Streamed = []hcp.EventID{"e2", "e5"}; return c }},
		"the stream repeats one": {RuleStream, func(c []Call, s *Stored) []Call { s.Streamed = []hcp.EventID{"e2", "e4", "e4", "e5"}; return c }},
		"the stream ends early":  {RuleStream, func(c []Call, s *Stored) []Call { s.Streamed = s.Streamed[:2]; return c }},
		"the stream is empty":    {RuleStream, func(c []Call, s *Stored) []Call { s.Streamed = []hcp.EventID{}; return c }},
		"a machine twice": {RuleMachine, func(c []Call, s *Stored) []Call {
			s.Sims[0].Machines = append(s.Sims[0].Machines, Machine{"102", "vm_1"})
			s.Sims[0].Deletes = 0
			return c
		}},
		"a machine is gone": {RuleMissing, func(c []Call, s *Stored) []Call { s.Sims[0].Machines, s.Sims[0].Deletes = nil, 2; return c }},
		"another machine":   {RuleMissing, func(c []Call, s *Stored) []Call { s.Sims[0].Machines[0].ID = "103"; return c }},
		"a delete left its machine": {RuleOrphan, func(c []Call, s *Stored) []Call {
			s.Sims[0].Machines[1].Marker, s.Sims[0].Deletes = "vm_2", 0
			return c
		}},
		"a machine of nobody": {RuleOrphan, func(c []Call, s *Stored) []Call {
			s.Sims[0].Machines[1].Marker, s.Sims[0].Deletes = "vm_9", 0
			return c
		}},
		"a second clone was removed": {RuleClones, func(c []Call, s *Stored) []Call { s.Sims[0].Clones, s.Sims[0].Deletes = 3, 2; return c }},
		"an epoch goes back":         {RuleEpoch, func(c []Call, s *Stored) []Call { s.Epochs[2].Epoch = 1; return c }},
		"a seq goes back":            {RuleEpoch, func(c []Call, s *Stored) []Call { s.Epochs[2].Seq = 5; return c }},
		"two holders of one epoch":   {RuleEpoch, func(c []Call, s *Stored) []Call { s.Epochs[2].Holder = "n1"; return c }},
		"the quota drifts":           {RuleQuota, func(c []Call, s *Stored) []Call { s.QuotaDrift = []string{"x"}; return c }},
		"something is leaked":        {RuleLeak, func(c []Call, s *Stored) []Call { s.Leaks = []string{"x"}; return c }},
		"who counts nothing is not asked": {"", func(c []Call, s *Stored) []Call {
			s.Sims[0].Uncounted, s.Sims[0].Clones = true, 0
			return c
		}},
		"a cancel has no job of its own": {"", func(c []Call, _ *Stored) []Call {
			return append(c, Call{Caller: "a", Kind: Cancel, Name: "web", VM: "vm_1", Status: 202})
		}},
		"a reboot that left it stopped": {RuleWrongEnd, func(c []Call, s *Stored) []Call {
			c[2].Kind, s.Jobs[2].Kind = Reboot, hcp.JobReboot
			return c
		}},
		"the capacity drifts": {RuleCapacity, func(c []Call, s *Stored) []Call { s.CapacityDrift = []string{"x"}; return c }},
	} {
		t.Run(what, func(t *testing.T) {
			calls, stored := good()
			calls = c.seed(calls, &stored)
			found := Check(calls, stored)
			for _, v := range found {
				if v.Rule != c.rule {
					t.Errorf("not expected: %s", v)
				}
			}
			if c.rule != "" && len(found) == 0 {
				t.Errorf("nobody noticed; want: %s", c.rule)
			}
		})
	}
}

func fault() *hcp.Fault { return &hcp.Fault{Code: hcp.CodeProviderUnavailable, Reason: "unreachable"} }

func TestOutageIsTheLongestWaitOfOneCaller(t *testing.T) {
	ack := func(caller string, ms ...int) (calls []Call) {
		for _, at := range ms {
			calls = append(calls, Call{Caller: caller, Status: 200, Ended: time.Duration(at) * time.Millisecond})
		}
		return calls
	}
	for what, c := range map[string]struct {
		calls []Call
		want  int
	}{
		"no caller":                       {nil, 0},
		"the fault counts, not before":    {ack("a", 100, 900, 1400, 1700), 400},
		"the longest, not the first":      {ack("a", 1100, 1200, 1900), 700},
		"up to the end":                   {ack("a", 1100, 1200), 800},
		"nothing came":                    {ack("a", 100, 3000), 1000},
		"two callers do not help another": {append(ack("a", 1100, 1900), ack("b", 1300, 1500, 1700, 1950)...), 800},
		"a refusal is no acknowledgement": {append(ack("a", 1100, 1900), Call{Caller: "a", Status: 503, Ended: 1500 * time.Millisecond}), 800},
		"who never heard anything at all": {[]Call{{Caller: "a"}}, 1000},
	} {
		if got := Outage(c.calls, time.Second, 2*time.Second); got != time.Duration(c.want)*time.Millisecond {
			t.Errorf("%s: %v, want %d ms", what, got, c.want)
		}
	}
}

func TestQuantile(t *testing.T) {
	d := []time.Duration{5, 1, 4, 2, 3}
	if Quantile(d, .5) != 3 || Quantile(d, 1) != 5 || Quantile(d, 0) != 1 || Quantile(nil, .5) != 0 {
		t.Errorf("%v %v %v", Quantile(d, .5), Quantile(d, 1), Quantile(d, 0))
	}
}
