package cli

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
	"github.com/lotuscloud/hcp/internal/platform/atomicfile"
)

var consoleListing = listing[v1.ConsoleSession]{
	noun: "console sessions", name: func(c v1.ConsoleSession) string { return string(c.ID) },
	columns: []column[v1.ConsoleSession]{
		{head: "ID", keep: true, cell: func(_ *app, c v1.ConsoleSession) string { return string(c.ID) }},
		{head: "VM", keep: true, cell: func(_ *app, c v1.ConsoleSession) string { return c.Name }},
		{head: "TYPE", cell: func(_ *app, c v1.ConsoleSession) string { return string(c.Type) }},
		{head: "WHO", keep: true, cell: func(_ *app, c v1.ConsoleSession) string { return c.Subject }},
		{head: "FROM", cell: func(_ *app, c v1.ConsoleSession) string { return orDash(c.Source) }},
		{head: "CONNECTED", cell: func(a *app, c v1.ConsoleSession) string {
			if c.ConnectedAt == nil {
				return "-"
			}
			return a.when(*c.ConnectedAt)
		}},
		{head: "ENDS", isWide: true, cell: func(_ *app, c v1.ConsoleSession) string { return rfc3339(c.EndsAt) }},
		{head: "PROJECT", isWide: true, keep: true, cell: func(a *app, c v1.ConsoleSession) string { return a.nameOf(string(c.Project)) }},
	},
}

// consolePage is the way to a console, for scripts and for people without a browser here.
var consolePage = listing[v1.Console]{
	noun: "console sessions", name: func(c v1.Console) string { return cmp.Or(c.URL, c.Socket) },
	columns: []column[v1.Console]{
		{head: "TYPE", cell: func(_ *app, c v1.Console) string { return string(c.Type) }},
		{head: "URL", keep: true, cell: func(_ *app, c v1.Console) string { return cmp.Or(c.URL, c.Socket) }},
	},
}

func (a *app) vmConsole() *cobra.Command {
	cmd := &cobra.Command{
		Use: "console VM", Short: "Open the graphical or serial console of a running VM", Args: a.wantArgs(1, 1, "VM"),
		Long: "Open the graphical console of a running VM in a browser, or its serial console in this terminal (press Ctrl-] to exit). " +
			"With --type spice the console opens in remote-viewer, with clipboard sharing and automatic resizing if the guest runs spice-vdagent. " +
			"With --type rdp and an operator token, hcpctl tunnels a local port to the console of a Hyper-V VM and prints how to connect to it. " +
			"If no browser is available, or with -o, the console URL is printed instead. Anyone who has the URL can use it, once, within one minute. " +
			"Run hcpctl zone capabilities to see which console types are available.",
		Example: examples(
			example{"Open the graphical console in a browser", "vm console web-1"},
			example{"Attach to the serial console in this terminal", "vm console web-1 --type serial"},
			example{"Open a SPICE console in remote-viewer", "vm console web-1 --type spice"},
			example{"Tunnel RDP to a Hyper-V VM (operators)", "vm console web-1 --project demo --type rdp"},
			example{"Write a virt-viewer connection file for VNC", "vm console web-1 --viewer web-1.vv"},
			example{"Print only the console URL", "vm console web-1 -o name"}),
		ValidArgsFunction: a.completeOne(a.vmNames),
	}
	typ := cmd.Flags().String("type", string(hcp.ConsoleVNC), "console type: vnc, spice (opens in remote-viewer), serial or rdp (operators)")
	isWeb := cmd.Flags().Bool("web", false, "open in a browser, even for a serial console")
	file := cmd.Flags().String("viewer", "", "write a .vv file for virt-viewer and proxy the console while the viewer is connected")
	a.completeFlag(cmd, "type", func(context.Context, string) ([]string, error) {
		return []string{string(hcp.ConsoleVNC), string(hcp.ConsoleSPICE), string(hcp.ConsoleSerial), string(hcp.ConsoleRDP)}, nil
	})
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		isLine, isSPICE := hcp.ConsoleType(*typ) == hcp.ConsoleSerial, hcp.ConsoleType(*typ) == hcp.ConsoleSPICE
		if *file != "" && (isLine || *isWeb) {
			return usage("invalid_flag", "--viewer requires a graphical console and cannot be combined with --web")
		}
		if isSPICE && *isWeb {
			return usage("invalid_flag", "browsers do not support SPICE: use --web with --type vnc or serial")
		}
		if hcp.ConsoleType(*typ) == hcp.ConsoleRDP {
			if *isWeb || *file != "" {
				return usage("invalid_flag", "--type rdp cannot be combined with --web or --viewer")
			}
			if isOps, _ := a.isOps(); isOps { // Otherwise the code below reports the error or the server's refusal.
				return a.rdpConsole(cmd.Context(), args[0])
			}
		}
		p, err := a.projectFor(args[0])
		if err != nil {
			return err
		}
		con, err := p.OpenConsole(cmd.Context(), args[0], hcp.ConsoleType(*typ))
		if err != nil {
			return a.about("vm", args[0], "console").failed(err)
		}
		switch {
		case isSPICE && (*file != "" || a.global.output == formatTable):
			return a.about("vm", args[0], "console").ended(a.forSPICE(cmd.Context(), p, con, args[0], *file))
		case *file != "":
			return a.about("vm", args[0], "console").ended(a.forViewer(cmd.Context(), p, con, args[0], *file))
		case isLine && !*isWeb && a.global.output == formatTable:
			return a.about("vm", args[0], "console").ended(a.attach(cmd.Context(), p, con, args[0]))
		case a.global.output == formatTable && a.term.out && a.openBrowser(con.URL):
			a.note("Opening the %s console of %s in your browser.", con.Type, args[0])
			return nil
		}
		return showOne(a, consolePage, con)
	}
	return cmd
}

// ended makes what a person wants to hear of the end of a console.
func (s about) ended(err error) error {
	why, text, is := client.ConsoleEnded(err)
	switch {
	case !is && err == nil, why == hcp.ConsoleLeft:
		return nil
	case !is:
		return s.failed(err)
	case why == hcp.ConsoleVMStopped, why == hcp.ConsoleVMDeleted, why == hcp.ConsoleTimeOver:
		s.a.note("Console session ended: %s.", text)
		return nil
	}
	code := hcp.CodeUnavailable
	if why == hcp.ConsoleRevoked {
		code = hcp.CodeForbidden
	}
	return &failure{Code: code, Reason: string(why), Message: "the console session ended: " + text, Try: s.a.commandLine("vm", "console", s.name), Cause: err}
}

// openBrowser brings the address there by a file that only its owner reads: everybody on
// the machine sees the arguments of a program.
func (a *app) openBrowser(url string) bool {
	program, args := "", []string{}
	switch {
	case runtime.GOOS == "darwin":
		program = "open"
	case runtime.GOOS == "windows":
		program, args = "rundll32", []string{"url.dll,FileProtocolHandler"}
	case a.env["DISPLAY"] != "" || a.env["WAYLAND_DISPLAY"] != "":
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

func (a *app) consoleCommands() *cobra.Command {
	tenant := reads[v1.ConsoleSession]{a, "console", consoleListing, ofProject(a, (*client.Project).ListConsoles), oneOfProject(a, (*client.Project).GetConsole)}
	ops := reads[v1.ConsoleSession]{a, "console", consoleListing, ofOps(a, (*client.Ops).ListConsoles), oneOfOps(a, (*client.Ops).GetConsole)}
	list := &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List console sessions", Args: a.wantArgs(0, 0, ""),
		Long:    "List console sessions that are open or have a token that is still valid. With an operator token, list the sessions of all projects.",
		Example: examples(example{"List the project's sessions", "console list"}, example{"Include expiry times", "console list -o wide"}),
		RunE: func(cmd *cobra.Command, _ []string) error {
			page, _, err := a.consoles(cmd.Context())
			return listPage(a, "console", consoleListing, page, err)
		},
	}
	end := &cobra.Command{
		Use: "end ID...", Short: "End console sessions", Args: a.wantArgs(1, -1, "console"),
		Long:    "End console sessions, including those of other users. Connected users are notified immediately. They can open a new session unless you first remove their role.",
		Example: examples(example{"End a session after a confirmation prompt", "console end con_0193a5b2c4d87e0f9a1b2c3d4e5f6071"}, example{"Skip the confirmation prompt", "console end con_0193a5b2c4d87e0f9a1b2c3d4e5f6071 --yes"}),
		ValidArgsFunction: a.completeMany(func(ctx context.Context, _ string) (ids []string, err error) {
			page, _, err := a.consoles(ctx)
			for _, c := range page.Items {
				ids = append(ids, string(c.ID))
			}
			return ids, err
		}),
	}
	flag, yes := keyFlag(end), confirmFlag(end)
	end.RunE = func(cmd *cobra.Command, args []string) error {
		isOps, err := a.isOps()
		if err != nil {
			return err
		}
		if err := a.confirm(*yes, "console end", args, "console", "Anyone who is using the console is disconnected."); err != nil {
			return err
		}
		key := a.key(flag)
		items, err := forEach(cmd.Context(), a, unique(args), func(ctx context.Context, id string) (removed, error) {
			if err := a.endConsole(ctx, isOps, id, client.WithKey(key)); err != nil {
				return removed{}, a.about("console", id, "end").withKey(key).failed(err)
			}
			return a.gone(id), nil
		})
		return showPartial(a, removedListing, items, len(args), err)
	}
	get := a.getCommand("console", "Show console sessions", tenant, ops, example{"Look up by ID", "console get con_0193a5b2c4d87e0f9a1b2c3d4e5f6071"},
		example{"Print who opened it", "console get con_0193a5b2c4d87e0f9a1b2c3d4e5f6071 --jq .subject"})
	return a.group("console", "Manage console sessions", list, get, end)
}

// consoles are those that the caller may see.
func (a *app) consoles(ctx context.Context) (page v1.Page[v1.ConsoleSession], isOps bool, err error) {
	if isOps, err = a.isOps(); err != nil {
		return page, isOps, err
	}
	if isOps {
		o, err := a.ops()
		if err != nil {
			return page, isOps, err
		}
		page, err = o.ListConsoles(ctx)
		return page, isOps, err
	}
	p, err := a.project()
	if err != nil {
		return page, isOps, err
	}
	page, err = p.ListConsoles(ctx)
	return page, isOps, err
}

func (a *app) endConsole(ctx context.Context, isOps bool, id string, key client.CallOption) error {
	if isOps {
		o, err := a.ops()
		if err != nil {
			return err
		}
		return o.EndConsole(ctx, id, key)
	}
	p, err := a.project()
	if err != nil {
		return err
	}
	return p.EndConsole(ctx, id, key)
}
