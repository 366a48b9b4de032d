package sagatest_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// verb asks a VM for a job, or says what is to become of one.
func (s *scene) verb(verb hcp.Verb, args []string) {
	c := hcp.Command{Verb: verb, VM: s.id(args[0])}
	switch verb {
	case hcp.VerbStop, hcp.VerbReboot:
		c.Stop = &hcp.StopVM{Mode: hcp.StopGraceful}
		if len(args) > 1 {
			c.Stop.Mode = hcp.StopMode(args[1])
		}
	case hcp.VerbCancel, hcp.VerbRetry, hcp.VerbRetryUndo, hcp.VerbAbandon:
		st, _ := s.w.VM(c.VM)
		switch {
		case len(st.Jobs) > 0:
			c.Job = st.Jobs[0].ID
		case st.Last != nil:
			c.Job = st.Last.ID
		}
		c.Reason = "a person looked"
	}
	s.ask(c)
}

// ask sends it once; what came of it shows in the trace.
func (s *scene) ask(c hcp.Command) {
	if c.Key == nil {
		c.Key = s.w.NewKey(c.Verb)
	}
	s.last = c
	_, _ = s.w.Ask(c)
}

// show prints a VM, its jobs and its machines.
func (s *scene) show(name string) {
	id := s.id(name)
	st, ok := s.w.VM(id)
	if !ok {
		s.w.Note("%s does not exist", name)
		return
	}
	e := s.w.EndOf(id)
	line := fmt.Sprintf("%s is %s: %s, %s", name, st.VM.State(), e.Lifecycle, st.VM.Power)
	if e.Holding {
		line += ", holds quota"
	}
	if e.Conditions != "" {
		line += ", conditions " + e.Conditions
	}
	s.w.Note("%s", line)
	for _, j := range s.w.JobsOf(id) {
		line := fmt.Sprintf("  %s %s", j.Kind.Word(), j.State)
		if j.Error != nil {
			line += fmt.Sprintf(" (%s %s)", j.Error.Code, j.Error.Reason)
		}
		if e := j.Current().Error; e != nil && j.State == hcp.JobWaiting {
			line += fmt.Sprintf(" after %s %s", e.Code, e.Reason)
		}
		for _, r := range j.Residue {
			line += fmt.Sprintf(", left a %s named %s", r.Kind, strings.ReplaceAll(r.Name, id.Short(), "ID"))
		}
		if j.Abandoned != nil {
			line += ", abandoned: " + j.Abandoned.Reason
		}
		s.w.Note("%s", line)
	}
	machines := s.w.MachinesOf(id)
	for _, m := range machines {
		s.w.Note("  a machine is there, %s", m.Power)
	}
	if len(machines) == 0 {
		s.w.Note("  no machine is there")
	}
}

var jobID = regexp.MustCompile(`job_[0-9a-f]+`)

// output is what the trace got since the last time, in words that are the same in
// each run.
func (s *scene) output() string {
	lines := s.w.Lines()
	out := strings.Join(lines[s.shown:], "\n")
	s.shown = len(lines)
	out = jobID.ReplaceAllStringFunc(out, func(id string) string {
		i := slices.Index(s.jobs, id)
		if i < 0 {
			i = len(s.jobs)
			s.jobs = append(s.jobs, id)
		}
		return fmt.Sprintf("job %d", i+1)
	})
	for name, id := range s.names {
		out = strings.ReplaceAll(out, id.Short(), name)
	}
	return out
}
