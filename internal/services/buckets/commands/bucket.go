package commands

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
)

const (
	bucketKind     = "bucket"
	storageKeyKind = "storage-key"
	// secretAccessKey is the field that only the response to a create has.
	secretAccessKey = "secret_access_key"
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
	isForced := cmd.Flags().Bool("force", false, "also delete all objects, old versions and unfinished uploads")
	return func(ctx context.Context, refs []string, send command.SendChange) error {
		return run(ctx, refs,
			func(ctx context.Context, r client.UntypedResources, ref string, opts ...client.CallOption) (command.ResourceResult, error) {
				if *isForced {
					opts = append(opts, client.ForceDelete())
				}
				return send(ctx, r, ref, opts...)
			})
	}
}

// withCredentials prints the credentials after the create of a storage key.
func withCredentials(k command.Kind, _ *cobra.Command, run command.RunChange) command.RunChange {
	return func(ctx context.Context, refs []string, send command.SendChange) error {
		var created command.ResourceResult
		runErr := run(ctx, refs,
			func(ctx context.Context, r client.UntypedResources, ref string, opts ...client.CallOption) (_ command.ResourceResult, err error) {
				created, err = send(ctx, r, ref, opts...)
				return created, err
			})
		if err := showCredentials(k, created.Resource, runErr == nil); err != nil {
			return errors.Join(runErr, err)
		}
		return runErr
	}
}

// showCredentials also prints them if the wait for the job has failed, because the key may yet become active.
func showCredentials(k command.Kind, key v1.Resource, wasShown bool) error {
	secret, _ := key.Fields[secretAccessKey].(string)
	switch {
	case key.ID == "" || k.App.IsDryRun:
		return nil
	case secret == "":
		k.App.Warn("this request had already created the key, and its secret cannot be shown again; if you do not have it, delete the key " +
			"and create another")
		return nil
	}
	k.App.Note("Store the secret now. It cannot be shown again.")
	if wasShown && (k.App.IsDocument() || k.App.Global.Output == command.FormatJSONLines) {
		return nil
	}
	return k.App.Write(fmt.Appendf(nil, "AWS_ACCESS_KEY_ID=%s\nAWS_SECRET_ACCESS_KEY=%s\n",
		display.Printable(fmt.Sprint(key.Fields["access_key_id"])), display.Printable(secret)))
}
