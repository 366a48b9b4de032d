package cli

import (
	"context"
	"errors"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/drivers/sim/simctl"
	"github.com/lotuscloud/hcp/internal/text/scalar"
)

// simCommands drive the simulated hypervisor. They speak to it, not to HCP, and
// need no token.
func (a *app) simCommands() *cobra.Command {
	sim := a.group("sim", "Inject faults into the simulated hypervisor",
		a.simDelay(), a.simFail(), a.simHang(), a.simLoseTask(),
		a.simOpFault("drop", "Drop the next calls before they take effect", (*simctl.Client).Drop,
			example{"Simulate a lost request", "sim drop power_on"}, example{"Drop three calls", "sim drop power_on --count 3"}),
		a.simOpFault("commit-then-drop", "Apply the next calls, then drop the connection without responding", (*simctl.Client).CommitThenDrop,
			example{"Simulate a lost response", "sim commit-then-drop clone"}, example{"Affect two calls", "sim commit-then-drop clone --count 2"}),
		a.simOpFault("commit-noop", "Report success for the next calls without applying them", (*simctl.Client).CommitNoop,
			example{"Simulate a delete that has no effect", "sim commit-noop delete"}, example{"Affect every call until sim clear", "sim commit-noop delete --count -1"}),
		a.simRelease(), a.simClear(), a.simDown(), a.simUp(), a.simHost(), a.simBoot(), a.simPassword(), a.simExpire(), a.simOmit(),
		a.simOOB(), a.simList(), a.simCount(), a.simResetCounts(), a.simSessions(), a.simStatus())
	sim.Long = "Inject faults into the simulated hypervisor to rehearse an outage. These commands connect directly to the simulator: set --sim or HCP_SIM to the URL that hcpd sim " +
		"or hcpd --dev printed.\n\nOperations: " + joinWords(simapi.Ops()) + ", or * for all."
	sim.PersistentFlags().StringVar(&a.sim, "sim", "", "URL of the simulated hypervisor (env HCP_SIM)")
	return sim
}

// simDone is what a control without a result answers.
type simDone struct {
	Control string `json:"control"`
	Target  string `json:"target,omitempty"`
}

var simDoneListing = listing[simDone]{
	noun: "controls", name: func(d simDone) string { return d.Control },
	columns: []column[simDone]{
		{head: "CONTROL", keep: true, cell: func(_ *app, d simDone) string { return d.Control }},
		{head: "TARGET", cell: func(_ *app, d simDone) string { return d.Target }},
	},
}

// simClient finds the simulated hypervisor: flag, environment, context.
func (a *app) simClient() (*simctl.Client, error) {
	raw := a.sim
	if raw == "" {
		raw = a.env[envSim]
	}
	if raw == "" {
		x, err := a.chosenContext()
		if err != nil {
			return nil, err
		}
		raw = x.Sim
	}
	if raw == "" {
		return nil, usage("no_sim", "no simulator URL is set: pass --sim or set %s to the URL that hcpd printed", envSim).
			withTry(a.commandLine("sim", "status", "--sim", "http://127.0.0.1:8090"))
	}
	u, err := url.Parse(raw)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, usage("invalid_sim", "invalid simulator URL %q", raw)
	}
	a.simURL = strings.TrimRight(raw, "/")
	return simctl.NewClient(a.simURL), nil
}

// simFailed makes the failure of a control's error.
func (a *app) simFailed(err error) error {
	if err == nil {
		return nil
	}
	if isCancelled(err) {
		return a.about("", "", "").failed(err)
	}
	f := &failure{Code: hcp.CodeUnavailable, Reason: reasonUnreachable, Cause: err,
		Message: "the simulated hypervisor at " + a.simURL + " is unreachable (" + firstLine(err.Error()) + ")", Hint: "check --sim and that hcpd sim is running"}
	if e, ok := errors.AsType[*simapi.Error](err); ok {
		f.Reason, f.Message, f.Hint = e.Code, e.Message, ""
		switch {
		case e.Status == 404:
			f.Code, f.Try = hcp.CodeNotFound, a.commandLine("sim", "list")
		case e.Status < 500:
			f.Code, f.Try = hcp.CodeInvalidRequest, a.commandLine("sim", "status")
		default:
			f.Code, f.Try = hcp.CodeInternal, a.commandLine("sim", "status")
		}
	}
	return f
}

// simControl runs a control that has no result but that it was done.
func (a *app) simControl(ctx context.Context, name, target string, do func(context.Context, *simctl.Client) error) error {
	c, err := a.simClient()
	if err != nil {
		return err
	}
	if err := do(ctx, c); err != nil {
		return a.simFailed(err)
	}
	return showOne(a, simDoneListing, simDone{name, target})
}

func parseOp(s string) (simapi.Op, error) {
	op := simapi.Op(strings.ReplaceAll(s, "-", "_"))
	if op == "*" || op.Known() {
		return op, nil
	}
	var names []string
	for _, o := range simapi.Ops() {
		names = append(names, string(o))
	}
	f := usage("unknown_operation", "unknown simulator operation %q", s)
	if near := suggestWord(string(op), names); near != "" {
		f.Message += "; did you mean " + near + "?"
	}
	f.Hint = "valid operations are " + strings.Join(names, ", ")
	return "", f
}

func opWords(context.Context, string) ([]string, error) {
	return strings.Split(joinWords(simapi.Ops()), ", "), nil
}

func (a *app) simOpFault(name, short string, set func(*simctl.Client, context.Context, simapi.Op, int) error, list ...example) *cobra.Command {
	cmd := &cobra.Command{Use: name + " OP", Short: short, Args: a.wantArgs(1, 1, "operation"), Example: examples(list...),
		ValidArgsFunction: a.completeOne(opWords)}
	count := cmd.Flags().Int("count", 1, "number of calls to affect (-1 for all until sim clear)")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		op, err := parseOp(args[0])
		if err != nil {
			return err
		}
		return a.simControl(cmd.Context(), name, string(op), func(ctx context.Context, c *simctl.Client) error { return set(c, ctx, op, *count) })
	}
	return cmd
}

func (a *app) simDelay() *cobra.Command {
	return &cobra.Command{
		Use: "delay OP DURATION", Short: "Add latency to an operation (0s removes it)", Args: a.wantArgs(2, 2, "operation and the duration"),
		Example:           examples(example{"Delay every clone by 20 seconds", "sim delay clone 20s"}, example{"Remove the delay", "sim delay clone 0s"}),
		ValidArgsFunction: a.completeOne(opWords),
		RunE: func(cmd *cobra.Command, args []string) error {
			op, err := parseOp(args[0])
			if err != nil {
				return err
			}
			d, err := parseDelay(args[1])
			if err != nil {
				return err
			}
			return a.simControl(cmd.Context(), "delay", string(op), func(ctx context.Context, c *simctl.Client) error { return c.Delay(ctx, op, d) })
		},
	}
}

func parseDelay(s string) (time.Duration, error) {
	d, err := scalar.Duration(s)
	if err != nil || d < 0 {
		return 0, usage("invalid_argument", "invalid duration %q; use a value such as 20s or 1500ms", s)
	}
	return d, nil
}

func (a *app) simFail() *cobra.Command {
	cmd := &cobra.Command{
		Use: "fail OP CODE", Short: "Fail the next calls without applying them", Args: a.wantArgs(2, 2, "operation and the code"),
		Long: "Fail the next calls of an operation without applying them. CODE is an HTTP status (500) or a simulator error code (such as locked, no_capacity or " +
			"unauthorized). The code ok removes the fault.",
		Example:           examples(example{"Fail the next power-on", "sim fail power_on 500"}, example{"Fail the task of every clone until sim clear", "sim fail clone no_capacity --count -1 --in-task"}),
		ValidArgsFunction: a.completeOne(opWords),
	}
	count := cmd.Flags().Int("count", 1, "number of calls to affect (-1 for all until sim clear)")
	inTask := cmd.Flags().Bool("in-task", false, "accept the call and fail its task instead")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		op, err := parseOp(args[0])
		if err != nil {
			return err
		}
		if err := checkFailCode(args[1]); err != nil {
			return err
		}
		return a.simControl(cmd.Context(), "fail", string(op), func(ctx context.Context, c *simctl.Client) error {
			set := c.Fail
			if *inTask {
				set = c.FailInTask
			}
			return set(ctx, op, args[1], *count)
		})
	}
	return cmd
}

// checkFailCode takes what the hypervisor takes: a status or a word.
func checkFailCode(code string) error {
	var parsed simapi.FailCode
	if parsed.UnmarshalJSON([]byte(code)) == nil || parsed.UnmarshalJSON([]byte(strconv.Quote(code))) == nil {
		return nil
	}
	return usage("invalid_argument", "%q is not an HTTP error status or a simulator error code", code)
}

func (a *app) simHang() *cobra.Command {
	cmd := &cobra.Command{
		Use: "hang OP", Short: "Block calls until sim release, then apply them late", Args: a.wantArgs(1, 1, "operation"),
		Example:           examples(example{"Block every clone", "sim hang clone"}, example{"Respond to one clone with a task that never finishes", "sim hang clone --count 1 --answer"}),
		ValidArgsFunction: a.completeOne(opWords),
	}
	count := cmd.Flags().Int("count", 0, "number of calls to affect (0 for all until sim release)")
	answered := cmd.Flags().Bool("answer", false, "respond with a task that never finishes")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		op, err := parseOp(args[0])
		if err != nil {
			return err
		}
		return a.simControl(cmd.Context(), "hang", string(op), func(ctx context.Context, c *simctl.Client) error {
			if *answered {
				return c.HangTask(ctx, op, *count)
			}
			return c.Hang(ctx, op, *count)
		})
	}
	return cmd
}

func (a *app) simLoseTask() *cobra.Command {
	cmd := &cobra.Command{
		Use: "lose-task OP", Short: "Respond to the next calls with a task that is then lost", Args: a.wantArgs(1, 1, "operation"),
		Example:           examples(example{"Lose the task after it takes effect", "sim lose-task clone"}, example{"Lose the task before it takes effect", "sim lose-task clone --when before"}),
		ValidArgsFunction: a.completeOne(opWords),
	}
	count := cmd.Flags().Int("count", 1, "number of calls to affect (-1 for all until sim clear)")
	when := cmd.Flags().String("when", "after", "when to lose the task: before or after it takes effect")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		op, err := parseOp(args[0])
		if err != nil {
			return err
		}
		return a.simControl(cmd.Context(), "lose-task", string(op), func(ctx context.Context, c *simctl.Client) error {
			return c.LoseTask(ctx, op, *when, *count)
		})
	}
	return cmd
}
