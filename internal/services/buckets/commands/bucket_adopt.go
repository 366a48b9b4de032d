package commands

import (
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

var orphanBucketListing = command.Listing[v1.OrphanBucket]{
	Noun: "orphaned buckets", Name: func(b v1.OrphanBucket) string { return b.BucketName },
	Columns: []command.Column[v1.OrphanBucket]{
		{Head: "BUCKET NAME", Keep: true, Cell: func(_ *command.App, b v1.OrphanBucket) string { return b.BucketName }},
		{Head: "OTHER INSTALLATION", Keep: true, Cell: func(_ *command.App, b v1.OrphanBucket) string {
			return display.YesNo(b.OtherInstallation)
		}},
		{Head: "PUBLIC", Keep: true, Cell: func(_ *command.App, b v1.OrphanBucket) string { return display.YesNo(b.Public) }},
		{Head: "OBJECTS", Right: true, Cell: func(_ *command.App, b v1.OrphanBucket) string { return strconv.FormatInt(b.Objects, 10) }},
		{Head: "BYTES", Right: true, Cell: func(_ *command.App, b v1.OrphanBucket) string { return strconv.FormatInt(b.Bytes, 10) }},
		{Head: "PROJECT", Keep: true, Cell: func(_ *command.App, b v1.OrphanBucket) string { return string(b.Project) }},
		{Head: "VERSIONING", IsWide: true, Cell: func(_ *command.App, b v1.OrphanBucket) string { return display.YesNo(b.Versioning) }},
	},
}

func bucketOrphansCommand(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "orphans", Short: "List the buckets that the database has no record of (operators)", Args: a.WantArgs(0, 0, ""),
		Long: "List the buckets in the object storage that this or another installation of HCP has created, and that the database has " +
			"no record of, as after a restore. HCP never changes or deletes them.",
		Example: command.Examples(command.Example("List the orphans", "bucket orphans"),
			command.Example("Print their S3 names", "bucket orphans -o name")),
		RunE: func(cmd *cobra.Command, _ []string) error {
			o, err := a.Ops()
			if err != nil {
				return err
			}
			page, err := o.ListOrphanBuckets(cmd.Context())
			return command.ListPage(a, bucketKind, orphanBucketListing, page, err)
		},
	}
}

func bucketAdoptCommand(k command.Kind) *cobra.Command {
	a := k.App
	cmd := &cobra.Command{
		Use: "adopt BUCKET-NAME", Short: "Adopt an orphaned bucket into a project (operators)", Args: a.WantArgs(1, 1, "S3 name of the bucket"),
		Long: "Adopt a bucket that hcpctl bucket orphans lists into the project given by --project. It keeps its S3 name, its objects " +
			"and its settings, and counts toward the project's quota. Only the keys of that project have access afterwards.",
		Example: command.Examples(
			command.Example("Adopt a bucket that is newer than a restored backup",
				"bucket adopt logs-01a2bb074f0b78dc847c8134600f7245 --project demo"),
			command.Example("Adopt a bucket of a lost installation",
				"bucket adopt logs-01a2bb074f0b78dc847c8134600f7245 --project demo --take-over")),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	var in v1.AdoptBucket
	cmd.Flags().StringVar(&in.Name, "name", "", "name for the bucket in the project (default: its S3 name without the ID)")
	cmd.Flags().BoolVar(&in.TakeOver, "take-over", false, "adopt the bucket although it belongs to another installation of HCP")
	labels := cmd.Flags().StringArrayP("label", "l", nil, "label to set, as key=value (repeatable)")
	w, yes := a.AddWaitFlags(cmd), command.ConfirmFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := w.Check(); err != nil {
			return err
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		in.BucketName, in.Project = args[0], a.Known.Project
		if in.Project == "" {
			return failure.Usage("missing_flag", "hcpctl bucket adopt requires --project")
		}
		if in.Labels, err = command.ParseLabels("label", *labels); err != nil {
			return err
		}
		consequence := fmt.Sprintf("Project %s will be able to read, change and delete all its objects.", display.Printable(in.Project))
		if in.TakeOver {
			consequence += "\nIf the installation that created the bucket is still running, it and its keys lose access."
		}
		if err := a.Confirm(*yes, "bucket adopt", args, "orphaned bucket", consequence); err != nil {
			return err
		}
		return adoptBucket(k, cmd, o, in, w)
	}
	return cmd
}

func adoptBucket(k command.Kind, cmd *cobra.Command, o *client.Ops, in v1.AdoptBucket, w *command.WaitFlags) error {
	a := k.App
	key := a.Key(&w.Key)
	adopted, err := o.AdoptBucket(cmd.Context(), in, client.WithKey(key))
	if err != nil {
		return a.About(bucketKind, in.BucketName, "adopt").WithKey(key).Failed(err)
	}
	if a.IsDryRun || w.NoWait {
		return command.ShowOne(a, adoptedBucketListing, adopted)
	}
	show := a.NewProgress(w.Progress)
	show.Update(adopted.Job)
	adopted.Job, err = a.FollowOps(cmd.Context(), o, w, show, adopted.JobID)
	show.Close()
	if err != nil {
		return a.About("job", string(adopted.JobID), "").Failed(err)
	}
	if f := a.JobFailure(adopted.Job); f != nil {
		return f
	}
	return command.ShowOne(a, adoptedBucketListing, adopted)
}

var adoptedBucketListing = command.Listing[v1.AdoptedBucket]{
	Noun: "buckets", Name: func(b v1.AdoptedBucket) string { return b.Resource.Name },
	Columns: []command.Column[v1.AdoptedBucket]{
		{Head: "NAME", Keep: true, Cell: func(_ *command.App, b v1.AdoptedBucket) string { return b.Resource.Name }},
		{Head: "QUOTA GIB", Right: true, Cell: func(_ *command.App, b v1.AdoptedBucket) string {
			return strconv.FormatInt(b.Resource.QuotaGiB, 10)
		}},
		{Head: "ACCESS", Keep: true, Cell: func(_ *command.App, b v1.AdoptedBucket) string { return b.Resource.Access }},
		{Head: "VERSIONING", Cell: func(_ *command.App, b v1.AdoptedBucket) string { return display.YesNo(b.Resource.Versioning) }},
		{Head: "JOB", Keep: true, Cell: func(_ *command.App, b v1.AdoptedBucket) string { return string(b.JobID) }},
		{Head: "JOB STATE", State: true, Cell: func(_ *command.App, b v1.AdoptedBucket) string { return string(b.Job.State) }},
	},
}
