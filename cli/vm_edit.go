package cli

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

	"github.com/lotuscloud/hcp"
	"github.com/lotuscloud/hcp/cli/manifest"
	"github.com/lotuscloud/hcp/internal/atomicfile"
)

const editLong = `Change a virtual machine as text: its name, labels, description, protection, expiry, flavor,
disks and power. The editor is $VISUAL or $EDITOR, else vi.

What would change is shown when the editor ends, and is done after a yes. When somebody else has
changed the machine meanwhile nothing is done. Your text is kept then, and its file is named.`

const editHead = `# %s as it is now. Save it and leave the editor; what changes is shown, and asked about.
# A line that is taken away changes nothing; labels and volumes become those that stand here.
# Image, zone, networks and placement group cannot be changed.
`

func (a *app) vmEdit() *cobra.Command {
	cmd := &cobra.Command{
		Use: "edit VM", Short: "Change a virtual machine in your editor", Long: editLong, Args: a.wantArgs(1, 1, "VM"),
		Example:           examples(example{"labels, sizes, protection and more at once", "vm edit web-1"}, example{"in another editor", "vm edit web-1 --editor nano"}),
		ValidArgsFunction: a.completeOne(a.vmNames),
	}
	editor := cmd.Flags().String("editor", "", "command that edits a file (default: VISUAL, EDITOR or vi)")
	yes := confirmFlag(cmd)
	w := &waitFlags{}
	a.addWatchFlags(cmd, w)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := w.check(); err != nil {
			return err
		}
		return a.editVM(cmd.Context(), args[0], *editor, *yes, w)
	}
	return cmd
}

func (a *app) editVM(ctx context.Context, name, editor string, yes bool, w *waitFlags) error {
	p, err := a.projectFor(name)
	if err != nil {
		return err
	}
	now, err := p.GetVM(ctx, name)
	if err != nil {
		return a.about("vm", name, "get").failed(err)
	}
	before, err := manifest.EditableVM(ctx, p, now)
	if err != nil {
		return a.about("vm", name, "get").failed(err)
	}
	text, err := manifest.Write([]manifest.Document{before})
	if err != nil {
		return err
	}
	draft := &draft{a: a, editor: editor}
	edited, err := draft.edit(fmt.Sprintf(editHead, printable(now.Name)), text, before)
	switch {
	case err != nil:
		return err
	case edited == nil && a.isForPeople():
		a.note("%s is as it was", now.Name)
		return nil
	case edited == nil:
		return showMany(a, changeListing, []applied{})
	}
	if err := a.sendEdited(ctx, *edited, now, yes, w); err != nil {
		return draft.keep(err)
	}
	return draft.remove()
}

// sendEdited shows what the text changes, asks, and does it.
func (a *app) sendEdited(ctx context.Context, d manifest.Document, before hcp.VMView, yes bool, w *waitFlags) error {
	clients, err := a.clientsFor(&fileFlags{})
	if err != nil {
		return err
	}
	p := &plan{a: a, docs: []manifest.Document{d}, clients: clients}
	if p.world, err = manifest.Read(ctx, clients, p.docs); err != nil {
		return a.about("vm", before.Name, "get").failed(err)
	}
	p.changes = manifest.Plan(p.world, p.docs)
	if err := p.judge(ctx); err != nil {
		return err
	}
	a.tellPlan(p.changes)
	meant := consent{destructive: true, stop: true} // the question is about it
	if err := p.refusal(meant); err != nil {
		return err
	}
	if p.changes[0].Verb != manifest.Keep {
		if err := a.confirm(yes, "vm edit", []string{before.Name}, "changes", ""); err != nil {
			return err
		}
	}
	return p.run(ctx, w, meant)
}

// draft is the text that is edited, in a file of its own.
type draft struct {
	a            *app
	editor, path string
}

// edit opens the editor until the text is right. nil: it was left as it was.
func (d *draft) edit(head string, text []byte, before manifest.Document) (*manifest.Document, error) {
	f, err := os.CreateTemp("", "hcp-*.yaml")
	if err != nil {
		return nil, usage("unwritable", "there is no place for the text: %v", err)
	}
	d.path = f.Name()
	if err := f.Close(); err != nil {
		return nil, err
	}
	for wrong := ""; ; {
		shown := append([]byte(head+wrong), text...)
		if err := atomicfile.WriteFile(d.path, shown, atomicfile.OwnerOnly); err != nil {
			return nil, usage("unwritable", "%s cannot be written: %v", d.path, err)
		}
		if err := d.open(); err != nil {
			return nil, d.keep(err)
		}
		after, err := os.ReadFile(d.path)
		switch {
		case err != nil:
			return nil, usage("unreadable", "%s cannot be read: %v", d.path, err)
		case bytes.Equal(after, shown) && wrong != "":
			return nil, d.keep(usage("invalid_file", "the text is still not right; nothing was done"))
		case bytes.Equal(after, shown):
			return nil, d.remove()
		}
		doc, err := before.Edited(d.path, after)
		if err == nil {
			return &doc, nil
		}
		text, wrong = withoutHead(after), "#\n# This is not right yet: "+strings.ReplaceAll(err.Error(), "\n", "\n#   ")+"\n"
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
	words := append(strings.Fields(cmp.Or(strings.TrimSpace(d.editor), strings.TrimSpace(d.a.env["VISUAL"]), strings.TrimSpace(d.a.env["EDITOR"]), "vi")), d.path)
	cmd := exec.Command(words[0], words[1:]...) // an interrupt is the editor's: it may hold unsaved text
	cmd.Stdin, cmd.Stdout, cmd.Stderr = d.a.io.In, d.a.io.Out, d.a.io.Err
	if in, is := d.a.io.In.(interruptible); is { // the terminal itself
		cmd.Stdin = in.r
	}
	if err := cmd.Run(); err != nil {
		f := usage("no_editor", "the editor %s did not end well: %v; nothing was done", words[0], err)
		f.Hint = "choose another one with --editor, or in EDITOR"
		return f
	}
	return nil
}

// keep says where the text is of an edit that did not come to its end.
func (d *draft) keep(err error) error {
	f := *d.a.explainFailure(context.Background(), err)
	f.Message = strings.TrimSuffix(f.Message, ".") + ". Your text is in " + d.path
	return &f
}

func (d *draft) remove() error {
	if err := os.Remove(d.path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return usage("unwritable", "%s is left: %v", d.path, err)
	}
	return nil
}
