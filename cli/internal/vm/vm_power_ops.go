package cli

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
)

func operatorReasonFlag(cmd *cobra.Command) *string {
	return cmd.Flags().String("reason", "", "reason to record in the project's audit log (operators only, and required for them)")
}

// isOperatorPower reports whether a start or stop uses the operators' routes, which have no selectors. A tenant's
// --reason counts too, so that it is refused and not ignored.
func (a *app) isOperatorPower(picked *pickFlags) bool {
	isOps, _ := a.isOps() // Either path reports the error.
	return isOps && !picked.isGiven() || !isOps && a.given("reason")
}

func (a *app) opsStart(ctx context.Context, w *waitFlags, refs []string, reason string) error {
	return a.opsPower(ctx, "start", w, refs, reason, func(string) error { return nil },
		func(ctx context.Context, o *client.Ops, vm string, opts ...client.CallOption) (client.Accepted, error) {
			return o.StartVM(ctx, vm, reason, opts...)
		})
}

func (a *app) opsStop(ctx context.Context, w *waitFlags, refs []string, in v1.OpsStopVM, confirm func(identity string) error) error {
	return a.opsPower(ctx, "stop", w, refs, in.Reason, confirm,
		func(ctx context.Context, o *client.Ops, vm string, opts ...client.CallOption) (client.Accepted, error) {
			return o.StopVM(ctx, vm, in, opts...)
		})
}

// opsPower resolves all VMs before it changes any, so that the confirmation can say which ones are meant.
func (a *app) opsPower(ctx context.Context, verb string, w *waitFlags, refs []string, reason string, confirm func(identity string) error,
	send func(ctx context.Context, o *client.Ops, vm string, opts ...client.CallOption) (client.Accepted, error)) error {
	if err := w.check(); err != nil {
		return err
	}
	if isOps, err := a.isOps(); err == nil && !isOps {
		return usage("invalid_flag", "--reason applies only to an operator token; omit it")
	}
	o, err := a.ops()
	if err != nil {
		return err
	}
	if err := wantReason(reason); err != nil {
		return err
	}
	refs = unique(refs)
	ids := map[string]string{}
	var identities strings.Builder
	for _, ref := range refs {
		id, identity, err := a.opsVMToChange(ctx, o, ref)
		if err != nil {
			return err
		}
		ids[ref] = id
		identities.WriteString(identity)
	}
	if err := confirm(identities.String()); err != nil {
		return err
	}
	show := a.newProgress(w.progress)
	results, err := forEach(ctx, a, refs, func(ctx context.Context, ref string) (mutation, error) {
		return a.opsMutateOne(ctx, o, a.about("vm", ref, verb), w, show, func(ctx context.Context, opts ...client.CallOption) (client.Accepted, error) {
			return send(ctx, o, ids[ref], opts...)
		})
	})
	show.close()
	return showPartial(a, a.mutationListing(w), results, len(refs), err)
}
