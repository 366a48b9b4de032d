package image

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

func VMCaptureCommand(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "capture VM NAME", Short: "Capture a stopped VM's boot disk as an image of the project",
		Args: a.WantArgs(2, 2, "VM and the image name"),
		Long: "Capture a stopped VM's boot disk as an image that only this project can see and use. The image counts toward the storage quota " +
			"with the size of the disk. The command waits until the image is available in the VM's zone.",
		Example: command.Examples(
			command.Example("Capture a VM", "vm capture web-1 web-base"),
			command.Example("Print the job and return without waiting", "vm capture web-1 web-base --no-wait")),
		ValidArgsFunction: a.CompleteOne(a.VMNames),
	}
	w := a.AddWaitFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		send := func(ctx context.Context, p *client.Project, name string, opts ...client.CallOption) (client.Accepted, error) {
			return p.CaptureVM(ctx, name, v1.CaptureVM{Name: args[1]}, opts...)
		}
		if w.NoWait || a.IsDryRun {
			return a.MutateAll(cmd.Context(), "vm", "capture", w, args[:1], send)
		}
		if err := w.Check(); err != nil {
			return err
		}
		show := a.NewProgress(w.Progress)
		m, err := a.MutateOne(cmd.Context(), "vm", "capture", w, show, args[0], send)
		show.Close()
		if err != nil {
			return err
		}
		image, err := awaitImage(cmd.Context(), a, w, args[0], args[1], m.Resource.Zone)
		if err != nil {
			return a.About("image", args[1], "get").Failed(err)
		}
		if !slices.Contains(image.Zones, m.Resource.Zone) {
			a.Warn("the image is stored, but not available in zone " + m.Resource.Zone + " yet; an operator can see why with: hcpctl image get " +
				string(image.ID) + " -o yaml")
		}
		return command.ShowOne(a, imageListing, image)
	}
	return cmd
}

// awaitImage polls a captured image until it has reached the zone, its copies have ended, or the time is up.
func awaitImage(ctx context.Context, a *command.App, w *command.WaitFlags, vm, name, zone string) (v1.Image, error) {
	p, err := a.ProjectFor(vm)
	if err != nil {
		return v1.Image{}, err
	}
	for left := w.Timeout; ; left -= a.RetryPause() {
		image, err := p.GetImage(ctx, name)
		if err != nil || !image.Copying || slices.Contains(image.Zones, zone) || w.Timeout > 0 && left <= 0 {
			return image, err
		}
		a.Pause(ctx, a.RetryPause())
	}
}

func imageType(i v1.Image) string {
	switch {
	case i.ISO:
		return "iso"
	case i.Project != "":
		return "captured"
	}
	return "disk"
}
