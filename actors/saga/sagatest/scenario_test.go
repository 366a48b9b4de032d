package sagatest_test

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/actors/saga/sagatest"
	"github.com/lotuscloud/hcp/actors/steps"
	"github.com/lotuscloud/hcp/domain/hcp"
)

var update = flag.Bool("update", false, "write what the scenarios print into their files")

// TestScenarios plays testdata/*.txt: blocks of commands, and below ---- what they
// led to. The commands are those of (*scene).do; every call to the provider, every
// answer and every death shows in the output, with the time since the beginning.
func TestScenarios(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txt")
	must(t, err)
	if len(files) < 10 {
		t.Fatalf("%d scenarios were found", len(files))
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			t.Parallel()
			play(t, file)
		})
	}
}

func play(t *testing.T, file string) {
	raw, err := os.ReadFile(file)
	must(t, err)
	g := ground(t)
	s := &scene{t: t, g: g, names: map[string]hcp.VMID{}, strikes: map[string]*planned{}}
	s.w = sagatest.New(t, g, steps.Definitions())
	defer s.w.Close()
	s.w.OnCall = s.onCall
	s.w.OnCommit = s.onCommit
	var out []string
	for _, block := range strings.Split(strings.TrimSpace(string(raw)), "\n\n") {
		input, _, _ := strings.Cut(block, "----")
		input = strings.TrimSpace(input)
		ran := false
		for _, line := range strings.Split(input, "\n") {
			if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") {
				s.do(line)
				ran = true
			}
		}
		if ran {
			input += "\n----\n" + s.output()
		}
		out = append(out, strings.TrimRight(input, "\n"))
	}
	if wrong := s.w.Check(); len(wrong) > 0 {
		t.Errorf("the books at the end: %s", strings.Join(wrong, "; "))
	}
	got := strings.Join(out, "\n\n") + "\n"
	if *update {
		must(t, os.WriteFile(file, []byte(got), 0o644))
		return
	}
	if got != string(raw) {
		t.Errorf("it went otherwise:\n%s", difference(string(raw), got))
	}
}

// difference shows the first line that differs, with what is around it.
func difference(want, got string) string {
	a, b := strings.Split(want, "\n"), strings.Split(got, "\n")
	i := 0
	for i < min(len(a), len(b)) && a[i] == b[i] {
		i++
	}
	from := max(i-3, 0)
	return fmt.Sprintf("line %d, written:\n%s\nplayed:\n%s", i+1, strings.Join(a[from:min(i+6, len(a))], "\n"), strings.Join(b[from:min(i+6, len(b))], "\n"))
}

// scene is one scenario as it is played.
type scene struct {
	t       *testing.T
	g       *sagatest.Ground
	w       *sagatest.World
	names   map[string]hcp.VMID
	strikes map[string]*planned // by method of the driver
	commit  sagatest.CommitStrike
	at      map[string]string // command to do when a method is about to be called
	shown   int               // lines of the trace that were printed
	last    hcp.Command
	jobs    []string
}

// planned is a strike that waits for its call.
type planned struct {
	strike sagatest.Strike
	always bool
}

func (s *scene) onCall(c sagatest.Call) sagatest.Strike {
	if line, ok := s.at[c.Op]; ok {
		delete(s.at, c.Op)
		s.w.Note("just before %s:", c)
		s.do(line)
	}
	p := s.strikes[c.Op]
	if p == nil {
		return sagatest.Pass
	}
	if !p.always {
		delete(s.strikes, c.Op)
	}
	return p.strike
}

func (s *scene) onCommit(int) sagatest.CommitStrike {
	strike := s.commit
	s.commit = sagatest.CommitPass
	return strike
}

// verbs that ask a VM for a job.
var verbs = map[string]hcp.Verb{"start": hcp.VerbStart, "stop": hcp.VerbStop, "reboot": hcp.VerbReboot, "delete": hcp.VerbDelete,
	"refresh": hcp.VerbRefresh, "cancel": hcp.VerbCancel, "retry": hcp.VerbRetry, "retry-undo": hcp.VerbRetryUndo, "abandon": hcp.VerbAbandon}

// do plays one command:
//
//	create NAME [off]              start|stop|reboot|delete|refresh NAME [force]
//	cancel|retry|retry-undo|abandon NAME   of the job that has the turn, or the last
//	again                          the last of these once more, with its key
//	call METHOD STRIKE [always]    what becomes of the next call of a driver's method
//	clear                          takes that back
//	commit STRIKE                  what becomes of the next commit
//	at METHOD COMMAND              when it is about to be called
//	step [N], run, rest            the next thing, all until nothing is left, and sweeps
//	wait DURATION, jump DURATION   time passes; the wall clock steps
//	kill, restart, stall, thaw     of the process
//	deliver, sweep, freeze, unfreeze, timeout DURATION, slow DURATION
//	lock, unlock                   a backup holds the machines: tasks that stop them fail
//	machine start|stop|delete|copy NAME   somebody does it behind HCP's back
//	show NAME                      the VM, its jobs, its machines
func (s *scene) do(line string) {
	word, rest, _ := strings.Cut(line, " ")
	args := strings.Fields(rest)
	switch word {
	case "create":
		v := s.w.NewVM(args[0])
		s.names[args[0]] = v.ID
		s.ask(sagatest.CreateOf(v, len(args) < 2))
	case "again":
		s.ask(s.last)
	case "call":
		method, strike, _ := strings.Cut(rest, " ")
		strike, always := strings.CutSuffix(strike, " always")
		s.strikes[method] = &planned{sagatest.Strike(strike), always}
	case "clear":
		clear(s.strikes)
	case "commit":
		s.commit = sagatest.CommitStrike(rest)
	case "at":
		method, command, _ := strings.Cut(rest, " ")
		s.at = map[string]string{method: command}
	case "step":
		n := 1
		if len(args) > 0 {
			_, err := fmt.Sscan(args[0], &n)
			must(s.t, err)
		}
		for range n {
			s.w.Step()
		}
	case "show":
		s.show(args[0])
	case "machine":
		for _, m := range s.w.MachinesOf(s.id(args[1])) {
			must(s.t, s.g.Act(args[0], m.ID))
		}
	default:
		if verb, ok := verbs[word]; ok {
			s.verb(verb, args)
			return
		}
		s.time(word, rest)
	}
}

// time plays what moves the world on.
func (s *scene) time(word, rest string) {
	var d time.Duration
	if rest != "" {
		var err error
		d, err = time.ParseDuration(rest)
		must(s.t, err)
	}
	do := map[string]func(){
		"run": s.w.Settle, "rest": s.w.Rest, "kill": s.w.Kill, "restart": s.w.Restart, "stall": s.w.Stall, "thaw": func() { s.w.Thaw(0) },
		"deliver": func() { s.w.Deliver() }, "sweep": s.w.Sweep, "freeze": s.w.Freeze, "unfreeze": s.w.Unfreeze,
		"wait": func() { s.w.Wait(d) }, "jump": func() { s.w.Clock.Jump(d) }, "slow": func() { must(s.t, s.g.Slow(d)) },
		"lock": func() { must(s.t, s.g.Lock(true)) }, "unlock": func() { must(s.t, s.g.Lock(false)) },
		"timeout": func() { s.w.Policy.StepTimeout = d; s.w.Restart() },
	}[word]
	if do == nil {
		s.t.Fatalf("there is no command %q", word)
	}
	do()
}

func (s *scene) id(name string) hcp.VMID {
	id, ok := s.names[name]
	if !ok {
		s.t.Fatalf("there is no VM %q", name)
	}
	return id
}
