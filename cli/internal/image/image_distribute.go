package image

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
)

func imageDistribute(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "distribute IMAGE", Short: "Copy an image to clusters that do not have it (operators)", Args: a.WantArgs(1, 1, "image"),
		Long: "Copy an imported image to clusters that do not have it, and retry copies that failed.",
		Example: command.Examples(command.Example("copy to all clusters that support image import", "image distribute debian-13"),
			command.Example("copy to one cluster", "image distribute debian-13 --cluster lab")),
		ValidArgsFunction: a.CompleteOne(a.ImageNames),
	}
	clusters := cmd.Flags().StringArray("cluster", nil, "cluster name, ID or LRN, repeatable (default: all that support image import)")
	a.CompleteFlag(cmd, "cluster", a.ClusterNames)
	resend := cmd.Flags().Bool("resend", false, "also copy to clusters that have the image, for hosts that were down or were added later")
	noWait := cmd.Flags().Bool("no-wait", false, "do not wait for the copies to finish")
	flag := command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		o, err := a.Ops()
		if err != nil {
			return err
		}
		key, distribute := a.Key(flag), o.DistributeImage
		if *resend {
			distribute = o.ResendImage
		}
		image, err := distribute(cmd.Context(), args[0], *clusters, client.WithKey(key))
		if err == nil && !*noWait && !a.IsDryRun {
			line := newTransferLine(a)
			image, err = followImage(cmd.Context(), a, o, line, image, *clusters)
			line.end()
		}
		return command.Changed(a, "image", args[0], "distribute", key, opsImageListing, image, err)
	}
	return cmd
}

// followImage waits until the image is whole and each copy has ended.
func followImage(
	ctx context.Context, a *command.App, o *client.Ops, line *transferLine, image v1.OpsImage, clusters []string,
) (v1.OpsImage, error) {
	for {
		var open, failed []string
		for _, c := range image.Copies {
			switch c.State {
			case hcp.CopyPending, hcp.CopyCopying:
				open = append(open, fmt.Sprintf("%s %s %d %%", c.ClusterName, c.State, c.Progress))
			case hcp.CopyFailed:
				text := c.ClusterName
				if c.Fault != nil {
					text += " (" + c.Fault.Message + ")"
				}
				failed = append(failed, text)
			}
		}
		switch {
		case image.State == hcp.ImageFailed:
			return image, importFailed(image)
		case isUnpacking(image):
			line.say("unpacking")
		case image.State == hcp.ImageImporting && image.File != nil:
			line.bytes("downloading", image.File.Offset, image.File.SizeBytes)
		case len(open) > 0:
			slices.Sort(open)
			line.say(strings.Join(open, ", "))
		case len(failed) > 0:
			return image, hcp.Errorf(hcp.CodeProviderUnavailable, "not_copied", "the image could not be copied to %s", strings.Join(failed, ", ")).
				WithHint("see the cause with hcpctl image get -o yaml, then run hcpctl image distribute " + command.ImageRef(image.Image))
		case len(image.Artefacts) == 0:
			return image, noClusterTakes(ctx, a, o, image)
		default:
			return image, nil
		}
		next, err := pollImage(ctx, a, o, image)
		if err != nil {
			return image, err
		}
		image = next
	}
}

// noClusterTakes explains an image that HCP has stored but that no cluster accepts. Without any
// cluster that is only a warning, because operators may import images first.
func noClusterTakes(ctx context.Context, a *command.App, o *client.Ops, image v1.OpsImage) error {
	distribute := "hcpctl image distribute " + command.ImageRef(image.Image)
	var why []string
	clusters, _ := o.ListClusters(ctx) // The caller may be allowed to manage images but not to read clusters.
	for _, c := range clusters.Items {
		reason := "it has not been probed yet"
		if c.Info != nil {
			reason = cmp.Or(c.Info.Capabilities[hcp.CapImageImport].Reason, "it did not support image import when the import began")
		}
		why = append(why, c.Name+": "+reason)
	}
	if len(why) == 0 {
		a.Warn("no cluster has the image yet; when one supports image import, run " + distribute)
		return nil
	}
	return hcp.Errorf(hcp.CodeFeatureNotSupported, "image_import", "HCP has stored the image, but no cluster accepts it (%s)", strings.Join(why, "; ")).
		WithHint("correct the cause, then run hcpctl cluster probe and " + distribute)
}

// newTransferLine shows how far bytes are: one line that changes on a terminal, a line for
// each tenth elsewhere, nothing where a program reads.
type transferLine struct {
	w      io.Writer // nil: silent
	isLive bool
	last   string
	tenth  int64
}

func newTransferLine(a *command.App) *transferLine {
	if !a.IsForPeople() {
		return &transferLine{}
	}
	return &transferLine{w: a.IO.Err, isLive: a.Term.Err && !a.Term.Dumb, tenth: -1}
}

func (t *transferLine) bytes(doing string, n, of int64) {
	if of <= 0 {
		t.say(fmt.Sprintf("%s, %d MiB", doing, n>>20))
		return
	}
	if tenth := 10 * n / of; t.isLive || tenth != t.tenth {
		t.tenth = tenth
		t.say(fmt.Sprintf("%s %d %% of %d MiB", doing, 100*n/of, display.Mebibytes(of)))
	}
}

func (t *transferLine) say(text string) {
	text = display.Printable(text)
	if t.w == nil || text == t.last {
		return
	}
	t.last = text
	if t.isLive {
		fmt.Fprintf(t.w, "\r\x1b[K%s", text)
		return
	}
	fmt.Fprintln(t.w, text)
}

func (t *transferLine) end() {
	if t.w != nil && t.isLive && t.last != "" {
		fmt.Fprint(t.w, "\r\x1b[K")
	}
}
