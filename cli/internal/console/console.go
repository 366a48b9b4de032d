package console

import (
	"cmp"
	"context"
	"fmt"
	"html"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"

	"github.com/adrg/xdg"
	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
	"github.com/lotuscloud/hcp/internal/platform/atomicfile"
)

var consoleListing = command.Listing[v1.ConsoleSession]{
	Noun: "console sessions", Name: func(c v1.ConsoleSession) string { return string(c.ID) },
	Columns: []command.Column[v1.ConsoleSession]{
		{Head: "ID", Keep: true, Cell: func(_ *command.App, c v1.ConsoleSession) string { return string(c.ID) }},
		{Head: "VM", Keep: true, Cell: func(_ *command.App, c v1.ConsoleSession) string { return c.Name }},
		{Head: "TYPE", Cell: func(_ *command.App, c v1.ConsoleSession) string { return string(c.Type) }},
		{Head: "WHO", Keep: true, Cell: func(_ *command.App, c v1.ConsoleSession) string { return c.Subject }},
		{Head: "FROM", Cell: func(_ *command.App, c v1.ConsoleSession) string { return display.OrDash(c.Source) }},
		{Head: "CONNECTED", Cell: func(a *command.App, c v1.ConsoleSession) string {
			if c.ConnectedAt == nil {
				return "-"
			}
			return a.When(*c.ConnectedAt)
		}},
		{Head: "ENDS", IsWide: true, Cell: func(_ *command.App, c v1.ConsoleSession) string { return display.RFC3339(c.EndsAt) }},
		{Head: "PROJECT", IsWide: true, Keep: true, Cell: func(a *command.App, c v1.ConsoleSession) string {
			return a.NameOf(string(c.Project))
		}},
	},
}

// consolePage is the way to a console, for scripts and for people without a browser here.
var consolePage = command.Listing[v1.Console]{
	Noun: "console sessions", Name: func(c v1.Console) string { return cmp.Or(c.URL, c.Socket) },
	Columns: []command.Column[v1.Console]{
		{Head: "TYPE", Cell: func(_ *command.App, c v1.Console) string { return string(c.Type) }},
		{Head: "URL", Keep: true, Cell: func(_ *command.App, c v1.Console) string { return cmp.Or(c.URL, c.Socket) }},
	},
}

func VMCommand(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "console VM", Short: "Open the graphical or serial console of a running VM", Args: a.WantArgs(1, 1, "VM"),
		Long: "Open the graphical console of a running VM in a browser, or its serial console in this terminal (press Ctrl-] to exit). " +
			"With --type spice the console opens in remote-viewer, with clipboard sharing and automatic resizing if the guest runs spice-vdagent. " +
			"With --type rdp and an operator token, hcpctl tunnels a local port to the console of a Hyper-V VM and prints how to connect to it. " +
			"If no browser is available, or with -o, the console URL is printed instead. Anyone who has the URL can use it, once, within one minute. " +
			"Run hcpctl zone capabilities to see which console types are available.",
		Example: command.Examples(
			command.Example("Open the graphical console in a browser", "vm console web-1"),
			command.Example("Attach to the serial console in this terminal", "vm console web-1 --type serial"),
			command.Example("Open a SPICE console in remote-viewer", "vm console web-1 --type spice"),
			command.Example("Tunnel RDP to a Hyper-V VM (operators)", "vm console web-1 --project demo --type rdp"),
			command.Example("Write a virt-viewer connection file for VNC", "vm console web-1 --viewer web-1.vv"),
			command.Example("Print only the console URL", "vm console web-1 -o name")),
		ValidArgsFunction: a.CompleteOne(a.VMNames),
	}
	typ := cmd.Flags().String("type", string(hcp.ConsoleVNC), "console type: vnc, spice (opens in remote-viewer), serial or rdp (operators)")
	isWeb := cmd.Flags().Bool("web", false, "open in a browser, even for a serial console")
	file := cmd.Flags().String("viewer", "", "write a .vv file for virt-viewer and proxy the console while the viewer is connected")
	a.CompleteFlag(cmd, "type", func(context.Context, string) ([]string, error) {
		return []string{string(hcp.ConsoleVNC), string(hcp.ConsoleSPICE), string(hcp.ConsoleSerial), string(hcp.ConsoleRDP)}, nil
	})
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		isLine, isSPICE := hcp.ConsoleType(*typ) == hcp.ConsoleSerial, hcp.ConsoleType(*typ) == hcp.ConsoleSPICE
		if *file != "" && (isLine || *isWeb) {
			return failure.Usage("invalid_flag", "--viewer requires a graphical console and cannot be combined with --web")
		}
		if isSPICE && *isWeb {
			return failure.Usage("invalid_flag", "browsers do not support SPICE: use --web with --type vnc or serial")
		}
		if hcp.ConsoleType(*typ) == hcp.ConsoleRDP {
			if *isWeb || *file != "" {
				return failure.Usage("invalid_flag", "--type rdp cannot be combined with --web or --viewer")
			}
			if isOps, _ := a.IsOps(); isOps { // Otherwise the code below reports the error or the server's refusal.
				return rdpConsole(cmd.Context(), a, args[0])
			}
		}
		p, err := a.ProjectFor(args[0])
		if err != nil {
			return err
		}
		con, err := p.OpenConsole(cmd.Context(), args[0], hcp.ConsoleType(*typ))
		if err != nil {
			return a.About("vm", args[0], "console").Failed(err)
		}
		switch {
		case isSPICE && (*file != "" || a.Global.Output == command.FormatTable):
			return ended(a.About("vm", args[0], "console"), forSPICE(cmd.Context(), a, p, con, args[0], *file))
		case *file != "":
			return ended(a.About("vm", args[0], "console"), forViewer(cmd.Context(), a, p, con, args[0], *file))
		case isLine && !*isWeb && a.Global.Output == command.FormatTable:
			return ended(a.About("vm", args[0], "console"), attach(cmd.Context(), a, p, con, args[0]))
		case a.Global.Output == command.FormatTable && a.Term.Out && openBrowser(a, con.URL):
			a.Note("Opening the %s console of %s in your browser.", con.Type, args[0])
			return nil
		}
		return command.ShowOne(a, consolePage, con)
	}
	return cmd
}

// ended makes what a person wants to hear of the end of a console.
func ended(s command.About, err error) error {
	why, text, is := client.ConsoleEnded(err)
	switch {
	case !is && err == nil, why == hcp.ConsoleLeft:
		return nil
	case !is:
		return s.Failed(err)
	case why == hcp.ConsoleVMStopped, why == hcp.ConsoleVMDeleted, why == hcp.ConsoleTimeOver:
		s.App.Note("Console session ended: %s.", text)
		return nil
	}
	code := hcp.CodeUnavailable
	if why == hcp.ConsoleRevoked {
		code = hcp.CodeForbidden
	}
	return &failure.Error{
		Code:    code,
		Reason:  string(why),
		Message: "the console session ended: " + text,
		Try:     s.App.CommandLine("vm", "console", s.Name),
		Cause:   err,
	}
}

// openBrowser brings the address there by a file that only its owner reads: everybody on
// the machine sees the arguments of a program.
func openBrowser(a *command.App, url string) bool {
	program, args := "", []string{}
	switch {
	case runtime.GOOS == "darwin":
		program = "open"
	case runtime.GOOS == "windows":
		program, args = "rundll32", []string{"url.dll,FileProtocolHandler"}
	case a.Env["DISPLAY"] != "" || a.Env["WAYLAND_DISPLAY"] != "":
		program = "xdg-open"
	}
	path, err := exec.LookPath(program)
	if err != nil {
		return false
	}
	page := filepath.Join(xdg.CacheHome, "hcpctl", "console.html")
	if os.MkdirAll(filepath.Dir(page), 0o700) != nil {
		return false
	}
	content := fmt.Sprintf("<!doctype html><meta name=referrer content=no-referrer><meta http-equiv=refresh content=\"0;url=%s\">", html.EscapeString(url))
	if atomicfile.WriteFile(page, []byte(content), atomicfile.OwnerOnly) != nil {
		return false
	}
	return exec.Command(path, append(args, page)...).Run() == nil
}

func Commands(a *command.App) *cobra.Command {
	tenant := command.Reads[v1.ConsoleSession]{
		App:     a,
		Noun:    "console",
		Listing: consoleListing,
		List:    command.OfProject(a, (*client.Project).ListConsoles),
		Get:     command.OneOfProject(a, (*client.Project).GetConsole),
	}
	ops := command.Reads[v1.ConsoleSession]{
		App:     a,
		Noun:    "console",
		Listing: consoleListing,
		List:    command.OfOps(a, (*client.Ops).ListConsoles),
		Get:     command.OneOfOps(a, (*client.Ops).GetConsole),
	}
	list := &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List console sessions", Args: a.WantArgs(0, 0, ""),
		Long: "List console sessions that are open or have a token that is still valid. With an operator token, list the sessions of all projects.",
		Example: command.Examples(command.Example("List the project's sessions", "console list"),
			command.Example("Include expiry times", "console list -o wide")),
		RunE: func(cmd *cobra.Command, _ []string) error {
			page, _, err := consoles(cmd.Context(), a)
			return command.ListPage(a, "console", consoleListing, page, err)
		},
	}
	end := &cobra.Command{
		Use: "end ID...", Short: "End console sessions", Args: a.WantArgs(1, -1, "console"),
		Long: "End console sessions, including those of other users. Connected users are notified immediately. They can open a new session unless you first remove their role.",
		Example: command.Examples(
			command.Example("End a session after a confirmation prompt", "console end con_0193a5b2c4d87e0f9a1b2c3d4e5f6071"),
			command.Example("Skip the confirmation prompt", "console end con_0193a5b2c4d87e0f9a1b2c3d4e5f6071 --yes")),
		ValidArgsFunction: a.CompleteMany(func(ctx context.Context, _ string) (ids []string, err error) {
			page, _, err := consoles(ctx, a)
			for _, c := range page.Items {
				ids = append(ids, string(c.ID))
			}
			return ids, err
		}),
	}
	flag, yes := command.KeyFlag(end), command.ConfirmFlag(end)
	end.RunE = func(cmd *cobra.Command, args []string) error {
		isOps, err := a.IsOps()
		if err != nil {
			return err
		}
		if err := a.Confirm(*yes, "console end", args, "console", "Anyone who is using the console is disconnected."); err != nil {
			return err
		}
		key := a.Key(flag)
		items, err := command.ForEach(cmd.Context(), a, command.Unique(args), func(ctx context.Context, id string) (command.Removed, error) {
			if err := endConsole(ctx, a, isOps, id, client.WithKey(key)); err != nil {
				return command.Removed{}, a.About("console", id, "end").WithKey(key).Failed(err)
			}
			return a.Gone(id), nil
		})
		return command.ShowPartial(a, command.RemovedListing, items, len(args), err)
	}
	get := a.GetCommand("console", "Show console sessions", tenant, ops,
		command.Example("Look up by ID", "console get con_0193a5b2c4d87e0f9a1b2c3d4e5f6071"),
		command.Example("Print who opened it", "console get con_0193a5b2c4d87e0f9a1b2c3d4e5f6071 --jq .subject"))
	return a.Group("console", "Manage console sessions", list, get, end)
}

// consoles are those that the caller may see.
func consoles(ctx context.Context, a *command.App) (page v1.Page[v1.ConsoleSession], isOps bool, err error) {
	if isOps, err = a.IsOps(); err != nil {
		return page, isOps, err
	}
	if isOps {
		o, err := a.Ops()
		if err != nil {
			return page, isOps, err
		}
		page, err = o.ListConsoles(ctx)
		return page, isOps, err
	}
	p, err := a.Project()
	if err != nil {
		return page, isOps, err
	}
	page, err = p.ListConsoles(ctx)
	return page, isOps, err
}

func endConsole(ctx context.Context, a *command.App, isOps bool, id string, key client.CallOption) error {
	if isOps {
		o, err := a.Ops()
		if err != nil {
			return err
		}
		return o.EndConsole(ctx, id, key)
	}
	p, err := a.Project()
	if err != nil {
		return err
	}
	return p.EndConsole(ctx, id, key)
}
