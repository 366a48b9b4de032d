package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
)

func (a *app) volumeMigrate() *cobra.Command {
	cmd := &cobra.Command{
		Use: "migrate VOLUME", Short: "Migrate a volume to another storage class (operators)", Args: a.wantArgs(1, 1, "volume"),
		Long: "Copy a volume to the pool of a storage class, and then delete the source. The volume keeps its ID and its serial number. " +
			"It must be detached, or its VM must be stopped, and no snapshot of the VM may include it.",
		Example: examples(example{"Put a volume on shared storage", "volume migrate data --project demo --storage-class shared"},
			example{"Check whether that is possible", "volume migrate data --project demo --storage-class shared --dry-run"}),
	}
	var in v1.MigrateVolume
	cmd.Flags().StringVar(&in.StorageClass, "storage-class", "", "one of the storage classes of the volume's cluster")
	w := a.addWaitFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := w.check(); err != nil {
			return err
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		t, err := a.signedIn()
		switch {
		case err != nil:
			return err
		case in.StorageClass == "":
			return usage("missing_flag", "hcpctl volume migrate requires --storage-class")
		case t.project == "":
			return usage("missing_flag", "hcpctl volume migrate requires --project")
		}
		send := func(ctx context.Context, opts ...client.CallOption) (client.Accepted, error) {
			return o.MigrateVolume(ctx, t.project, args[0], in, opts...)
		}
		show := a.newProgress(w.progress)
		m, err := a.opsMutateOne(cmd.Context(), o, a.about("volume", args[0], "migrate"), w, show, send)
		show.close()
		switch {
		case err != nil:
			return err
		case a.isDryRun:
			return showOne(a, triedListing, m)
		}
		return showOne(a, jobListing, m.Job)
	}
	return cmd
}
