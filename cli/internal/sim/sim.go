package sim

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
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
	"github.com/lotuscloud/hcp/internal/text/scalar"
)

// Commands drive the simulated hypervisor. They speak to it, not to HCP, and
// need no token.
func Commands(a *command.App) *cobra.Command {
	sim := a.Group("sim", "Inject faults into the simulated hypervisor",
		simDelay(a), simFail(a), simHang(a), simLoseTask(a),
		simOpFault(a, "drop", "Drop the next calls before they take effect", (*simctl.Client).Drop,
			command.Example("Simulate a lost request", "sim drop power_on"), command.Example("Drop three calls", "sim drop power_on --count 3")),
		simOpFault(a, "commit-then-drop", "Apply the next calls, then drop the connection without responding", (*simctl.Client).CommitThenDrop,
			command.Example("Simulate a lost response", "sim commit-then-drop clone"),
			command.Example("Affect two calls", "sim commit-then-drop clone --count 2")),
		simOpFault(a, "commit-noop", "Report success for the next calls without applying them", (*simctl.Client).CommitNoop,
			command.Example("Simulate a delete that has no effect", "sim commit-noop delete"),
			command.Example("Affect every call until sim clear", "sim commit-noop delete --count -1")),
		simRelease(a), simClear(a), simDown(a), simUp(a), simHost(a), simBoot(a), simPassword(a), simExpire(a), simOmit(a),
		simOOB(a), simList(a), simCount(a), simResetCounts(a), simSessions(a), simStatus(a))
	sim.Long = "Inject faults into the simulated hypervisor to rehearse an outage. These commands connect directly to the simulator: set --sim or HCP_SIM to the URL that hcpd sim " +
		"or hcpd --dev printed.\n\nOperations: " + display.JoinWords(simapi.Ops()) + ", or * for all."
	sim.PersistentFlags().StringVar(&a.Sim, "sim", "", "URL of the simulated hypervisor (env HCP_SIM)")
	return sim
}

// simDone is what a control without a result answers.
type simDone struct {
	Control string `json:"control"`
	Target  string `json:"target,omitempty"`
}

var simDoneListing = command.Listing[simDone]{
	Noun: "controls", Name: func(d simDone) string { return d.Control },
	Columns: []command.Column[simDone]{
		{Head: "CONTROL", Keep: true, Cell: func(_ *command.App, d simDone) string { return d.Control }},
		{Head: "TARGET", Cell: func(_ *command.App, d simDone) string { return d.Target }},
	},
}

// simClient finds the simulated hypervisor: flag, environment, context.
func simClient(a *command.App) (*simctl.Client, error) {
	raw := a.Sim
	if raw == "" {
		raw = a.Env[command.EnvSim]
	}
	if raw == "" {
		x, err := a.ChosenContext()
		if err != nil {
			return nil, err
		}
		raw = x.Sim
	}
	if raw == "" {
		return nil, failure.Usage("no_sim", "no simulator URL is set: pass --sim or set %s to the URL that hcpd printed", command.EnvSim).
			WithTry(a.CommandLine("sim", "status", "--sim", "http://127.0.0.1:8090"))
	}
	u, err := url.Parse(raw)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, failure.Usage("invalid_sim", "invalid simulator URL %q", raw)
	}
	a.SimURL = strings.TrimRight(raw, "/")
	return simctl.NewClient(a.SimURL), nil
}

// simFailed makes the failure of a control's error.
func simFailed(a *command.App, err error) error {
	if err == nil {
		return nil
	}
	if command.IsCancelled(err) {
		return a.About("", "", "").Failed(err)
	}
	f := &failure.Error{Code: hcp.CodeUnavailable, Reason: command.ReasonUnreachable, Cause: err,
		Message: "the simulated hypervisor at " + a.SimURL + " is unreachable (" + display.FirstLine(err.Error()) + ")",
		Hint:    "check --sim and that hcpd sim is running"}
	if e, ok := errors.AsType[*simapi.Error](err); ok {
		f.Reason, f.Message, f.Hint = e.Code, e.Message, ""
		switch {
		case e.Status == 404:
			f.Code, f.Try = hcp.CodeNotFound, a.CommandLine("sim", "list")
		case e.Status < 500:
			f.Code, f.Try = hcp.CodeInvalidRequest, a.CommandLine("sim", "status")
		default:
			f.Code, f.Try = hcp.CodeInternal, a.CommandLine("sim", "status")
		}
	}
	return f
}

// simControl runs a control that has no result but that it was done.
func simControl(ctx context.Context, a *command.App, name, target string, do func(context.Context, *simctl.Client) error) error {
	c, err := simClient(a)
	if err != nil {
		return err
	}
	if err := do(ctx, c); err != nil {
		return simFailed(a, err)
	}
	return command.ShowOne(a, simDoneListing, simDone{name, target})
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
	f := failure.Usage("unknown_operation", "unknown simulator operation %q", s)
	if near := command.SuggestWord(string(op), names); near != "" {
		f.Message += "; did you mean " + near + "?"
	}
	f.Hint = "valid operations are " + strings.Join(names, ", ")
	return "", f
}

func opWords(context.Context, string) ([]string, error) {
	return strings.Split(display.JoinWords(simapi.Ops()), ", "), nil
}

func simOpFault(
	a *command.App, name, short string, set func(*simctl.Client, context.Context, simapi.Op, int) error, list ...command.ExampleLine,
) *cobra.Command {
	cmd := &cobra.Command{Use: name + " OP", Short: short, Args: a.WantArgs(1, 1, "operation"), Example: command.Examples(list...),
		ValidArgsFunction: a.CompleteOne(opWords)}
	count := cmd.Flags().Int("count", 1, "number of calls to affect (-1 for all until sim clear)")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		op, err := parseOp(args[0])
		if err != nil {
			return err
		}
		return simControl(cmd.Context(), a, name, string(op), func(ctx context.Context, c *simctl.Client) error {
			return set(c, ctx, op, *count)
		})
	}
	return cmd
}

func simDelay(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "delay OP DURATION", Short: "Add latency to an operation (0s removes it)", Args: a.WantArgs(2, 2, "operation and the duration"),
		Example: command.Examples(command.Example("Delay every clone by 20 seconds", "sim delay clone 20s"),
			command.Example("Remove the delay", "sim delay clone 0s")),
		ValidArgsFunction: a.CompleteOne(opWords),
		RunE: func(cmd *cobra.Command, args []string) error {
			op, err := parseOp(args[0])
			if err != nil {
				return err
			}
			d, err := parseDelay(args[1])
			if err != nil {
				return err
			}
			return simControl(cmd.Context(), a, "delay", string(op), func(ctx context.Context, c *simctl.Client) error {
				return c.Delay(ctx, op, d)
			})
		},
	}
}

func parseDelay(s string) (time.Duration, error) {
	d, err := scalar.Duration(s)
	if err != nil || d < 0 {
		return 0, failure.Usage("invalid_argument", "invalid duration %q; use a value such as 20s or 1500ms", s)
	}
	return d, nil
}

func simFail(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "fail OP CODE", Short: "Fail the next calls without applying them", Args: a.WantArgs(2, 2, "operation and the code"),
		Long: "Fail the next calls of an operation without applying them. CODE is an HTTP status (500) or a simulator error code (such as locked, no_capacity or " +
			"unauthorized). The code ok removes the fault.",
		Example: command.Examples(command.Example("Fail the next power-on", "sim fail power_on 500"),
			command.Example("Fail the task of every clone until sim clear", "sim fail clone no_capacity --count -1 --in-task")),
		ValidArgsFunction: a.CompleteOne(opWords),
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
		return simControl(cmd.Context(), a, "fail", string(op), func(ctx context.Context, c *simctl.Client) error {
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
	return failure.Usage("invalid_argument", "%q is not an HTTP error status or a simulator error code", code)
}

func simHang(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "hang OP", Short: "Block calls until sim release, then apply them late", Args: a.WantArgs(1, 1, "operation"),
		Example: command.Examples(command.Example("Block every clone", "sim hang clone"),
			command.Example("Respond to one clone with a task that never finishes", "sim hang clone --count 1 --answer")),
		ValidArgsFunction: a.CompleteOne(opWords),
	}
	count := cmd.Flags().Int("count", 0, "number of calls to affect (0 for all until sim release)")
	answered := cmd.Flags().Bool("answer", false, "respond with a task that never finishes")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		op, err := parseOp(args[0])
		if err != nil {
			return err
		}
		return simControl(cmd.Context(), a, "hang", string(op), func(ctx context.Context, c *simctl.Client) error {
			if *answered {
				return c.HangTask(ctx, op, *count)
			}
			return c.Hang(ctx, op, *count)
		})
	}
	return cmd
}

func simLoseTask(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "lose-task OP", Short: "Respond to the next calls with a task that is then lost", Args: a.WantArgs(1, 1, "operation"),
		Example: command.Examples(command.Example("Lose the task after it takes effect", "sim lose-task clone"),
			command.Example("Lose the task before it takes effect", "sim lose-task clone --when before")),
		ValidArgsFunction: a.CompleteOne(opWords),
	}
	count := cmd.Flags().Int("count", 1, "number of calls to affect (-1 for all until sim clear)")
	when := cmd.Flags().String("when", "after", "when to lose the task: before or after it takes effect")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		op, err := parseOp(args[0])
		if err != nil {
			return err
		}
		return simControl(cmd.Context(), a, "lose-task", string(op), func(ctx context.Context, c *simctl.Client) error {
			return c.LoseTask(ctx, op, *when, *count)
		})
	}
	return cmd
}
