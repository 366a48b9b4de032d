package commands

import (
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

const (
	bucketKind     = "bucket"
	storageKeyKind = "storage-key"
)

var bucketUsageListing = command.Listing[v1.BucketUsage]{
	Noun: "buckets", Name: func(u v1.BucketUsage) string { return u.Name },
	Columns: []command.Column[v1.BucketUsage]{
		{Head: "NAME", Keep: true, Cell: func(_ *command.App, u v1.BucketUsage) string { return u.Name }},
		{Head: "OBJECTS", Keep: true, Right: true, Cell: func(_ *command.App, u v1.BucketUsage) string {
			return strconv.FormatInt(u.Objects, 10)
		}},
		{Head: "BYTES", Keep: true, Right: true, Cell: func(_ *command.App, u v1.BucketUsage) string { return strconv.FormatInt(u.Bytes, 10) }},
		{Head: "QUOTA USED", Right: true, Cell: func(_ *command.App, u v1.BucketUsage) string {
			return fmt.Sprintf("%d%% of %d GiB", u.Bytes*100/max(u.QuotaBytes, 1), u.QuotaBytes>>30)
		}},
	},
}

func bucketUsageCommand(k command.Kind) *cobra.Command {
	return &cobra.Command{
		Use: "usage BUCKET...", Short: "Show how many bytes and objects a bucket holds", Args: k.App.WantArgs(1, -1, k.Noun),
		Example: command.Examples(k.ExampleFor("Compare the usage with the quota", "usage"),
			k.ExampleFor("Print the result as JSON", "usage", "-o json")),
		ValidArgsFunction: k.App.CompleteMany(k.Names),
		RunE: func(cmd *cobra.Command, args []string) error {
			return command.GetAll(cmd.Context(), k.App, k.Name, bucketUsageListing, args,
				func(ctx context.Context, ref string) (v1.BucketUsage, error) {
					p, err := k.App.ProjectFor(ref)
					if err != nil {
						return v1.BucketUsage{}, err
					}
					return p.BucketUsage(ctx, ref)
				})
		},
	}
}

// withForce adds --force to the delete of a bucket.
func withForce(_ command.Kind, cmd *cobra.Command, run command.RunChange) command.RunChange {
	return command.WithForce(cmd, run, "also delete all objects, old versions and unfinished uploads")
}

// awsCredentials returns a new storage key as the environment variables of S3 clients.
func awsCredentials(key v1.Resource) []string {
	return []string{
		fmt.Sprint("AWS_ACCESS_KEY_ID=", key.Fields["access_key_id"]),
		fmt.Sprint("AWS_SECRET_ACCESS_KEY=", key.Fields["secret_access_key"]),
	}
}
