package vm

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

func operatorReasonFlag(cmd *cobra.Command) *string {
	return cmd.Flags().String("reason", "", "reason to record in the project's audit log (operators only, and required for them)")
}

// isOperatorPower reports whether a start or stop uses the operators' routes, which have no selectors. A tenant's
// --reason counts too, so that it is refused and not ignored.
func isOperatorPower(a *command.App, picked *command.PickFlags) bool {
	isOps, _ := a.IsOps() // Either path reports the error.
	return isOps && !picked.IsGiven() || !isOps && a.Given("reason")
}

func opsStart(ctx context.Context, a *command.App, w *command.WaitFlags, refs []string, reason string) error {
	return opsPower(ctx, a, "start", w, refs, reason, func(string) error { return nil },
		func(ctx context.Context, o *client.Ops, vm string, opts ...client.CallOption) (client.Accepted, error) {
			return o.StartVM(ctx, vm, reason, opts...)
		})
}

func opsStop(
	ctx context.Context, a *command.App, w *command.WaitFlags, refs []string, in v1.OpsStopVM, confirm func(identity string) error,
) error {
	return opsPower(ctx, a, "stop", w, refs, in.Reason, confirm,
		func(ctx context.Context, o *client.Ops, vm string, opts ...client.CallOption) (client.Accepted, error) {
			return o.StopVM(ctx, vm, in, opts...)
		})
}

// opsPower resolves all VMs before it changes any, so that the confirmation can say which ones are meant.
func opsPower(ctx context.Context, a *command.App, verb string, w *command.WaitFlags, refs []string, reason string,
	confirm func(identity string) error,
	send func(ctx context.Context, o *client.Ops, vm string, opts ...client.CallOption) (client.Accepted, error)) error {
	if err := w.Check(); err != nil {
		return err
	}
	if isOps, err := a.IsOps(); err == nil && !isOps {
		return failure.Usage("invalid_flag", "--reason applies only to an operator token; omit it")
	}
	o, err := a.Ops()
	if err != nil {
		return err
	}
	if err := command.WantReason(reason); err != nil {
		return err
	}
	refs = command.Unique(refs)
	ids := map[string]string{}
	var identities strings.Builder
	for _, ref := range refs {
		id, identity, err := a.OpsVMToChange(ctx, o, ref)
		if err != nil {
			return err
		}
		ids[ref] = id
		identities.WriteString(identity)
	}
	if err := confirm(identities.String()); err != nil {
		return err
	}
	show := a.NewProgress(w.Progress)
	results, err := command.ForEach(ctx, a, refs, func(ctx context.Context, ref string) (command.Mutation, error) {
		return a.OpsMutateOne(ctx, o, a.About("vm", ref, verb), w, show,
			func(ctx context.Context, opts ...client.CallOption) (client.Accepted, error) {
				return send(ctx, o, ids[ref], opts...)
			})
	})
	show.Close()
	return command.ShowPartial(a, a.MutationListing(w), results, len(refs), err)
}
