package cli

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
)

const (
	bucketKind     = "bucket"
	storageKeyKind = "storage-key"
	// secretAccessKey is the field that only the response to a create has.
	secretAccessKey = "secret_access_key"
)

var bucketUsageListing = listing[v1.BucketUsage]{
	noun: "buckets", name: func(u v1.BucketUsage) string { return u.Name },
	columns: []column[v1.BucketUsage]{
		{head: "NAME", keep: true, cell: func(_ *app, u v1.BucketUsage) string { return u.Name }},
		{head: "OBJECTS", keep: true, right: true, cell: func(_ *app, u v1.BucketUsage) string { return strconv.FormatInt(u.Objects, 10) }},
		{head: "BYTES", keep: true, right: true, cell: func(_ *app, u v1.BucketUsage) string { return strconv.FormatInt(u.Bytes, 10) }},
		{head: "QUOTA USED", right: true, cell: func(_ *app, u v1.BucketUsage) string {
			return fmt.Sprintf("%d%% of %d GiB", u.Bytes*100/max(u.QuotaBytes, 1), u.QuotaBytes>>30)
		}},
	},
}

func (k kindCLI) bucketUsageCommand() *cobra.Command {
	return &cobra.Command{
		Use: "usage BUCKET...", Short: "Show how many bytes and objects a bucket holds", Args: k.a.wantArgs(1, -1, k.Noun),
		Example:           examples(k.example("Compare the usage with the quota", "usage"), k.example("Print the result as JSON", "usage", "-o json")),
		ValidArgsFunction: k.a.completeMany(k.names),
		RunE: func(cmd *cobra.Command, args []string) error {
			return getAll(cmd.Context(), k.a, k.Name, bucketUsageListing, args, func(ctx context.Context, ref string) (v1.BucketUsage, error) {
				p, err := k.a.projectFor(ref)
				if err != nil {
					return v1.BucketUsage{}, err
				}
				return p.BucketUsage(ctx, ref)
			})
		},
	}
}

// withStorageRules adds what the verbs of buckets and storage keys have in addition to those of every kind.
func (k kindCLI) withStorageRules(cmd *cobra.Command, run runChange) runChange {
	switch k.Name + " " + cmd.Name() {
	case bucketKind + " delete":
		isForced := cmd.Flags().Bool("force", false, "also delete all objects, old versions and unfinished uploads")
		return func(ctx context.Context, refs []string, send sendChange) error {
			return run(ctx, refs, func(ctx context.Context, r client.UntypedResources, ref string, opts ...client.CallOption) (resourceResult, error) {
				if *isForced {
					opts = append(opts, client.ForceDelete())
				}
				return send(ctx, r, ref, opts...)
			})
		}
	case storageKeyKind + " create":
		return func(ctx context.Context, refs []string, send sendChange) error {
			var created resourceResult
			runErr := run(ctx, refs, func(ctx context.Context, r client.UntypedResources, ref string, opts ...client.CallOption) (_ resourceResult, err error) {
				created, err = send(ctx, r, ref, opts...)
				return created, err
			})
			if err := k.showCredentials(created.Resource, runErr == nil); err != nil {
				return errors.Join(runErr, err)
			}
			return runErr
		}
	}
	return run
}

// showCredentials also prints them if the wait for the job has failed, because the key may yet become active.
func (k kindCLI) showCredentials(key v1.Resource, wasShown bool) error {
	secret, _ := key.Fields[secretAccessKey].(string)
	switch {
	case key.ID == "" || k.a.isDryRun:
		return nil
	case secret == "":
		k.a.warn("this request had already created the key, and its secret cannot be shown again; if you do not have it, delete the key and create another")
		return nil
	}
	k.a.note("Store the secret now. It cannot be shown again.")
	if wasShown && (k.a.isDocument() || k.a.global.output == formatJSONLines) {
		return nil
	}
	return k.a.write(fmt.Appendf(nil, "AWS_ACCESS_KEY_ID=%s\nAWS_SECRET_ACCESS_KEY=%s\n", printable(fmt.Sprint(key.Fields["access_key_id"])), printable(secret)))
}
