package cli

import (
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
)

var orphanBucketListing = listing[v1.OrphanBucket]{
	noun: "orphaned buckets", name: func(b v1.OrphanBucket) string { return b.BucketName },
	columns: []column[v1.OrphanBucket]{
		{head: "BUCKET NAME", keep: true, cell: func(_ *app, b v1.OrphanBucket) string { return b.BucketName }},
		{head: "OTHER INSTALLATION", keep: true, cell: func(_ *app, b v1.OrphanBucket) string { return yesNo(b.OtherInstallation) }},
		{head: "PUBLIC", keep: true, cell: func(_ *app, b v1.OrphanBucket) string { return yesNo(b.Public) }},
		{head: "OBJECTS", right: true, cell: func(_ *app, b v1.OrphanBucket) string { return strconv.FormatInt(b.Objects, 10) }},
		{head: "BYTES", right: true, cell: func(_ *app, b v1.OrphanBucket) string { return strconv.FormatInt(b.Bytes, 10) }},
		{head: "PROJECT", keep: true, cell: func(_ *app, b v1.OrphanBucket) string { return string(b.Project) }},
		{head: "VERSIONING", isWide: true, cell: func(_ *app, b v1.OrphanBucket) string { return yesNo(b.Versioning) }},
	},
}

func (a *app) bucketOrphansCommand() *cobra.Command {
	return &cobra.Command{
		Use: "orphans", Short: "List the buckets that the database has no record of (operators)", Args: a.wantArgs(0, 0, ""),
		Long: "List the buckets in the object storage that this or another installation of HCP has created, and that the database has " +
			"no record of, as after a restore. HCP never changes or deletes them.",
		Example: examples(example{"List the orphans", "bucket orphans"}, example{"Print their S3 names", "bucket orphans -o name"}),
		RunE: func(cmd *cobra.Command, _ []string) error {
			o, err := a.ops()
			if err != nil {
				return err
			}
			page, err := o.ListOrphanBuckets(cmd.Context())
			return listPage(a, bucketKind, orphanBucketListing, page, err)
		},
	}
}

func (k kindCLI) bucketAdoptCommand() *cobra.Command {
	a := k.a
	cmd := &cobra.Command{
		Use: "adopt BUCKET-NAME", Short: "Adopt an orphaned bucket into a project (operators)", Args: a.wantArgs(1, 1, "S3 name of the bucket"),
		Long: "Adopt a bucket that hcpctl bucket orphans lists into the project given by --project. It keeps its S3 name, its objects " +
			"and its settings, and counts toward the project's quota. Only the keys of that project have access afterwards.",
		Example: examples(
			example{"Adopt a bucket that is newer than a restored backup", "bucket adopt logs-01a2bb074f0b78dc847c8134600f7245 --project demo"},
			example{"Adopt a bucket of a lost installation", "bucket adopt logs-01a2bb074f0b78dc847c8134600f7245 --project demo --take-over"}),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	var in v1.AdoptBucket
	cmd.Flags().StringVar(&in.Name, "name", "", "name for the bucket in the project (default: its S3 name without the ID)")
	cmd.Flags().BoolVar(&in.TakeOver, "take-over", false, "adopt the bucket although it belongs to another installation of HCP")
	labels := cmd.Flags().StringArrayP("label", "l", nil, "label to set, as key=value (repeatable)")
	w, yes := a.addWaitFlags(cmd), confirmFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := w.check(); err != nil {
			return err
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		in.BucketName, in.Project = args[0], a.known.project
		if in.Project == "" {
			return usage("missing_flag", "hcpctl bucket adopt requires --project")
		}
		if in.Labels, err = parseLabels("label", *labels); err != nil {
			return err
		}
		consequence := fmt.Sprintf("Project %s will be able to read, change and delete all its objects.", printable(in.Project))
		if in.TakeOver {
			consequence += "\nIf the installation that created the bucket is still running, it and its keys lose access."
		}
		if err := a.confirm(*yes, "bucket adopt", args, "orphaned bucket", consequence); err != nil {
			return err
		}
		return k.adoptBucket(cmd, o, in, w)
	}
	return cmd
}

func (k kindCLI) adoptBucket(cmd *cobra.Command, o *client.Ops, in v1.AdoptBucket, w *waitFlags) error {
	a := k.a
	key := a.key(&w.key)
	adopted, err := o.AdoptBucket(cmd.Context(), in, client.WithKey(key))
	if err != nil {
		return a.about(bucketKind, in.BucketName, "adopt").withKey(key).failed(err)
	}
	if a.isDryRun || w.noWait {
		return showOne(a, adoptedBucketListing, adopted)
	}
	show := a.newProgress(w.progress)
	show.update(adopted.Job)
	adopted.Job, err = a.followOps(cmd.Context(), o, w, show, adopted.JobID)
	show.close()
	if err != nil {
		return a.about("job", string(adopted.JobID), "").failed(err)
	}
	if f := a.jobFailure(adopted.Job); f != nil {
		return f
	}
	return showOne(a, adoptedBucketListing, adopted)
}

var adoptedBucketListing = listing[v1.AdoptedBucket]{
	noun: "buckets", name: func(b v1.AdoptedBucket) string { return b.Resource.Name },
	columns: []column[v1.AdoptedBucket]{
		{head: "NAME", keep: true, cell: func(_ *app, b v1.AdoptedBucket) string { return b.Resource.Name }},
		{head: "QUOTA GIB", right: true, cell: func(_ *app, b v1.AdoptedBucket) string { return strconv.FormatInt(b.Resource.QuotaGiB, 10) }},
		{head: "ACCESS", keep: true, cell: func(_ *app, b v1.AdoptedBucket) string { return b.Resource.Access }},
		{head: "VERSIONING", cell: func(_ *app, b v1.AdoptedBucket) string { return yesNo(b.Resource.Versioning) }},
		{head: "JOB", keep: true, cell: func(_ *app, b v1.AdoptedBucket) string { return string(b.JobID) }},
		{head: "JOB STATE", state: true, cell: func(_ *app, b v1.AdoptedBucket) string { return string(b.Job.State) }},
	},
}
