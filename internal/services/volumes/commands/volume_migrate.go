package commands

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

func volumeMigrate(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "migrate VOLUME", Short: "Migrate a volume to another storage class (operators)", Args: a.WantArgs(1, 1, "volume"),
		Long: "Copy a volume to the pool of a storage class, and then delete the source. The volume keeps its ID and its serial number. " +
			"It must be detached, or its VM must be stopped, and no snapshot of the VM may include it.",
		Example: command.Examples(command.Example("Put a volume on shared storage", "volume migrate data --project demo --storage-class shared"),
			command.Example("Check whether that is possible", "volume migrate data --project demo --storage-class shared --dry-run")),
	}
	var in v1.MigrateVolume
	cmd.Flags().StringVar(&in.StorageClass, "storage-class", "", "one of the storage classes of the volume's cluster")
	w := a.AddWaitFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := w.Check(); err != nil {
			return err
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		t, err := a.SignedIn()
		switch {
		case err != nil:
			return err
		case in.StorageClass == "":
			return failure.Usage("missing_flag", "hcpctl volume migrate requires --storage-class")
		case t.Project == "":
			return failure.Usage("missing_flag", "hcpctl volume migrate requires --project")
		}
		send := func(ctx context.Context, opts ...client.CallOption) (client.Accepted, error) {
			return o.MigrateVolume(ctx, t.Project, args[0], in, opts...)
		}
		show := a.NewProgress(w.Progress)
		m, err := a.OpsMutateOne(cmd.Context(), o, a.About("volume", args[0], "migrate"), w, show, send)
		show.Close()
		switch {
		case err != nil:
			return err
		case a.IsDryRun:
			return command.ShowOne(a, command.TriedListing, m)
		}
		return command.ShowOne(a, command.JobListing, m.Job)
	}
	return cmd
}
