package cli

import (
	"context"

	"github.com/lotuscloud/hcp"
	"github.com/lotuscloud/hcp/api/client"
)

// opsVM is what the operators' routes call a VM: its id or LRN. A name is a project's:
// it is looked up there.
func (a *app) opsVM(ctx context.Context, o *client.Ops, ref string) (string, error) {
	if _, err := hcp.ParseLRN(ref); err == nil || hcp.IsID(hcp.KindVM, ref) {
		return ref, nil
	}
	t, err := a.signedIn()
	if err != nil {
		return "", err
	}
	if t.project == "" {
		return "", usage("no_project", "VM name %q is only unique within a project: pass --project, or use the VM's ID", ref).
			withTry(a.commandLine("vm", "list", "--name", ref))
	}
	page, err := o.ListVMs(ctx, client.ListVMs{Project: t.project, Name: ref, PageSize: 1})
	switch {
	case err != nil:
		return "", a.about("vm", ref, "").failed(err)
	case len(page.Items) == 0:
		return "", a.about("vm", ref, "").failed(hcp.NotFound("VM"))
	}
	return string(page.Items[0].ID), nil
}
