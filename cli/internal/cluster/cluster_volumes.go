package cluster

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

func showOrphanVolumes(a *command.App, found *hcp.OrphanVolumes) error {
	found = cmp.Or(found, &hcp.OrphanVolumes{Error: "the server is of an earlier release"})
	if found.Error != "" {
		return &failure.Error{Code: hcp.CodeUnavailable, Reason: "not_searched", Message: "the volumes cannot be listed: " + found.Error}
	}
	if len(found.Unread) > 0 {
		a.Warn("the list may be incomplete because these could not be searched: " + strings.Join(found.Unread, ", "))
	}
	mentionDuplicateVolumes(a, found)
	if a.IsDocument() {
		return a.PrintDocument(found)
	}
	return command.ShowMany(a, command.Listing[hcp.OrphanVolume]{
		Noun: "unmanaged volumes", Name: func(v hcp.OrphanVolume) string { return string(v.ID) },
		Columns: []command.Column[hcp.OrphanVolume]{
			{Head: "ID", Keep: true, Cell: func(_ *command.App, v hcp.OrphanVolume) string { return string(v.ID) }},
			{Head: "GIB", Keep: true, Cell: func(_ *command.App, v hcp.OrphanVolume) string { return strconv.Itoa(v.SizeGiB) }},
			{Head: "STORAGE", Cell: func(_ *command.App, v hcp.OrphanVolume) string { return v.Storage }},
			{Head: "CLASS", Cell: func(_ *command.App, v hcp.OrphanVolume) string { return v.Class }},
			{Head: "ATTACHED TO", Keep: true, Cell: func(_ *command.App, v hcp.OrphanVolume) string { return v.AttachedTo }},
			{Head: "PROBLEM", Keep: true, Cell: func(_ *command.App, v hcp.OrphanVolume) string { return problemOf(v) }},
			{Head: "MARKER", IsWide: true, Cell: func(_ *command.App, v hcp.OrphanVolume) string { return string(v.Marker) }},
			{Head: "KEY", IsWide: true, Cell: func(_ *command.App, v hcp.OrphanVolume) string { return v.Key }},
			{Head: "HOME", IsWide: true, Cell: func(_ *command.App, v hcp.OrphanVolume) string { return string(v.Home) }},
		},
	}, found.Items)
}

// mentionOrphanVolumes keeps the list of VMs from suggesting that nothing else is unmanaged.
func mentionOrphanVolumes(a *command.App, found *hcp.OrphanVolumes) {
	if found == nil {
		return
	}
	mentionDuplicateVolumes(a, found)
	switch {
	case found.Error != "":
		a.Warn("the cluster was not searched for unmanaged volumes: " + found.Error)
	case len(found.Items) > 0:
		a.Warn(fmt.Sprintf("the cluster also has unmanaged volumes (%d); list them with --volumes", len(found.Items)))
	case len(found.Unread) > 0:
		a.Warn("these could not be searched for unmanaged volumes: " + strings.Join(found.Unread, ", "))
	}
}

func mentionDuplicateVolumes(a *command.App, found *hcp.OrphanVolumes) {
	for _, v := range found.Duplicates {
		a.Warn(fmt.Sprintf("volume %s is in the pools %s, and HCP may use the older copy; if these are separate files, move the older one away",
			v.ID, strings.Join(v.Pools, " and ")))
	}
}

func clusterAdoptVolume(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "adopt-volume CLUSTER VOLUME-ID", Short: "Adopt an unmanaged volume into a project",
		Args: a.WantArgs(2, 2, "cluster and the volume ID"),
		Long: "Make a volume that HCP has no record of, for example after a restore of its database, an independent volume of the " +
			"project given by --project. It keeps its ID and data, and counts against the quota. A volume that is attached to a VM " +
			"stays attached, and that VM must be in the same project. Nothing changes on the hypervisor.",
		Example: command.Examples(
			command.Example("Adopt a volume after confirmation",
				"cluster adopt-volume lab vol_0193a5b2c4d87e0f9a1b2c3d4e5f6071 --project demo --name data --zone local"),
			command.Example("Preview the adoption",
				"cluster adopt-volume lab vol_0193a5b2c4d87e0f9a1b2c3d4e5f6071 --project demo --name data --zone local --dry-run")),
		ValidArgsFunction: a.CompleteOne(a.ClusterNames),
	}
	var in v1.AdoptVolume
	cmd.Flags().StringVar(&in.Name, "name", "", "name for the volume in the project (required)")
	cmd.Flags().StringVar(&in.Zone, "zone", "", "zone that contains the cluster (required)")
	cmd.Flags().StringVar(&in.Owner, "owner", "", "user whose quota the volume counts against (default: you)")
	a.CompleteFlag(cmd, "zone", a.ZoneNames)
	w := a.AddWaitFlags(cmd)
	yes := command.ConfirmFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := w.Check(); err != nil {
			return err
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		in.Volume, in.Project = args[1], a.Known.Project
		for _, need := range []struct{ flag, value string }{{"project", in.Project}, {"name", in.Name}, {"zone", in.Zone}} {
			if need.value == "" {
				return failure.Usage("missing_flag", "hcpctl cluster adopt-volume requires --%s", need.flag)
			}
		}
		consequence := fmt.Sprintf("Project %s will be able to read, change and delete its data.", display.Printable(in.Project))
		if err := a.Confirm(*yes, "cluster adopt-volume", args, "unmanaged volume", consequence); err != nil {
			return err
		}
		key := a.Key(&w.Key)
		adopted, err := o.AdoptVolume(cmd.Context(), args[0], in, client.WithKey(key))
		if err != nil {
			return a.About("cluster", args[0], "adopt-volume").WithKey(key).Failed(err)
		}
		if job := adopted.Job; job != nil && !a.IsDryRun && !w.NoWait {
			show := a.NewProgress(w.Progress)
			*job, err = a.FollowOps(cmd.Context(), o, w, show, job.ID)
			show.Close()
			if err != nil {
				return a.About("job", string(adopted.JobID), "").Failed(err)
			}
			if f := a.JobFailure(*job); f != nil {
				return f
			}
			v := &adopted.Resource
			v.State, v.VM, v.VMName = hcp.VolumeAttached, job.Target.ID, job.Target.Name
		}
		return command.ShowOne(a, command.VolumeListing, adopted.Resource)
	}
	return cmd
}

func problemOf(v hcp.OrphanVolume) string {
	if v.IsKeyLost {
		return hcp.ReasonKeyMissing
	}
	return ""
}
