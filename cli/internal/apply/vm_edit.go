package apply

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/cli/manifest"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
	"github.com/lotuscloud/hcp/internal/platform/atomicfile"
)

const editLong = `Edit a VM's name, labels, description, deletion protection, expiry, flavor, disks and power
state as YAML. The editor is $VISUAL, $EDITOR or vi, in that order.

When the editor exits, the changes are shown and applied after you confirm. If someone else
modified the VM in the meantime, nothing is applied, and the path of your edited file is printed.`

const editHead = `# Current state of %s. Save and exit to review and confirm your changes.
# Removing a field leaves it unchanged; labels and volumes are replaced by those listed here.
# Image, zone, networks and placement group cannot be changed.
`

func VMEditCommand(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "edit VM", Short: "Edit a VM in your editor", Long: editLong, Args: a.WantArgs(1, 1, "VM"),
		Example: command.Examples(command.Example("Change labels, size, deletion protection and more in one step", "vm edit web-1"),
			command.Example("Use another editor", "vm edit web-1 --editor nano")),
		ValidArgsFunction: a.CompleteOne(a.VMNames),
	}
	editor := cmd.Flags().String("editor", "", "editor command (default: VISUAL, EDITOR or vi)")
	yes := command.ConfirmFlag(cmd)
	w := &command.WaitFlags{}
	a.AddWatchFlags(cmd, w)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := w.Check(); err != nil {
			return err
		}
		return editVM(cmd.Context(), a, args[0], *editor, *yes, w)
	}
	return cmd
}

func editVM(ctx context.Context, a *command.App, name, editor string, yes bool, w *command.WaitFlags) error {
	p, err := a.ProjectFor(name)
	if err != nil {
		return err
	}
	now, err := p.GetVM(ctx, name)
	if err != nil {
		return a.About("vm", name, "get").Failed(err)
	}
	before, err := manifest.EditableVM(ctx, p, now)
	if err != nil {
		return a.About("vm", name, "get").Failed(err)
	}
	text, err := manifest.Write([]manifest.Document{before})
	if err != nil {
		return err
	}
	draft := &draft{a: a, editor: editor}
	edited, err := draft.edit(fmt.Sprintf(editHead, display.Printable(now.Name)), text, before)
	switch {
	case err != nil:
		return err
	case edited == nil && a.IsForPeople():
		a.Note("%s is unchanged", now.Name)
		return nil
	case edited == nil:
		return command.ShowMany(a, changeListing, []applied{})
	}
	if err := sendEdited(ctx, a, *edited, now, yes, w); err != nil {
		return draft.keep(err)
	}
	return draft.remove()
}

// sendEdited shows what the text changes, asks, and does it.
func sendEdited(ctx context.Context, a *command.App, d manifest.Document, before hcp.VMView, yes bool, w *command.WaitFlags) error {
	clients, err := clientsFor(a, &fileFlags{})
	if err != nil {
		return err
	}
	p := &plan{a: a, docs: []manifest.Document{d}, clients: clients}
	if p.world, err = manifest.Read(ctx, clients, p.docs); err != nil {
		return a.About("vm", before.Name, "get").Failed(err)
	}
	p.changes = manifest.Plan(p.world, p.docs)
	if err := p.judge(ctx); err != nil {
		return err
	}
	tellPlan(a, p.changes)
	meant := consent{destructive: true, stop: true} // the question is about it
	if err := p.refusal(meant); err != nil {
		return err
	}
	if p.changes[0].Verb != manifest.Keep {
		if err := a.Confirm(yes, "vm edit", []string{before.Name}, "changes", ""); err != nil {
			return err
		}
	}
	return p.run(ctx, w, meant)
}

// draft is the text that is edited, in a file of its own.
type draft struct {
	a            *command.App
	editor, path string
}

// edit opens the editor until the text is right. nil: it was left as it was.
func (d *draft) edit(head string, text []byte, before manifest.Document) (*manifest.Document, error) {
	f, err := os.CreateTemp("", "hcp-*.yaml")
	if err != nil {
		return nil, failure.Usage("unwritable", "cannot create a temporary file: %v", err)
	}
	d.path = f.Name()
	if err := f.Close(); err != nil {
		return nil, err
	}
	for wrong := ""; ; {
		shown := append([]byte(head+wrong), text...)
		if err := atomicfile.WriteFile(d.path, shown, atomicfile.OwnerOnly); err != nil {
			return nil, failure.Usage("unwritable", "cannot write %s: %v", d.path, err)
		}
		if err := d.open(); err != nil {
			return nil, d.keep(err)
		}
		after, err := os.ReadFile(d.path)
		switch {
		case err != nil:
			return nil, failure.Usage("unreadable", "cannot read %s: %v", d.path, err)
		case bytes.Equal(after, shown) && wrong != "":
			return nil, d.keep(failure.Usage("invalid_file", "the edited file is still invalid; nothing was done"))
		case bytes.Equal(after, shown):
			return nil, d.remove()
		}
		doc, err := before.Edited(d.path, after)
		if err == nil {
			return &doc, nil
		}
		text, wrong = withoutHead(after), "#\n# Validation failed: "+strings.ReplaceAll(err.Error(), "\n", "\n#   ")+"\n"
	}
}

// withoutHead is a text without the remarks that it begins with.
func withoutHead(text []byte) []byte {
	for bytes.HasPrefix(text, []byte("#")) {
		_, text, _ = bytes.Cut(text, []byte("\n"))
	}
	return text
}

func (d *draft) open() error {
	words := append(strings.Fields(cmp.Or(strings.TrimSpace(d.editor), strings.TrimSpace(d.a.Env["VISUAL"]),
		strings.TrimSpace(d.a.Env["EDITOR"]), "vi")), d.path)
	cmd := exec.Command(words[0], words[1:]...) // an interrupt is the editor's: it may hold unsaved text
	cmd.Stdin, cmd.Stdout, cmd.Stderr = d.a.IO.In, d.a.IO.Out, d.a.IO.Err
	if in, is := d.a.IO.In.(command.Interruptible); is { // the terminal itself
		cmd.Stdin = in.Reader
	}
	if err := cmd.Run(); err != nil {
		f := failure.Usage("no_editor", "editor %s failed: %v; nothing was done", words[0], err)
		f.Hint = "choose another editor with --editor or EDITOR"
		return f
	}
	return nil
}

// keep says where the text is of an edit that did not come to its end.
func (d *draft) keep(err error) error {
	f := *d.a.ExplainFailure(context.Background(), err)
	f.Message = strings.TrimSuffix(f.Message, ".") + ". Your changes are saved in " + d.path
	return &f
}

func (d *draft) remove() error {
	if err := os.Remove(d.path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return failure.Usage("unwritable", "cannot remove %s: %v", d.path, err)
	}
	return nil
}
