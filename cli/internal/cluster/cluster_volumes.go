package cli

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func (a *app) showOrphanVolumes(found *hcp.OrphanVolumes) error {
	found = cmp.Or(found, &hcp.OrphanVolumes{Error: "the server is of an earlier release"})
	if found.Error != "" {
		return &failure{Code: hcp.CodeUnavailable, Reason: "not_searched", Message: "the volumes cannot be listed: " + found.Error}
	}
	if len(found.Unread) > 0 {
		a.warn("the list may be incomplete because these could not be searched: " + strings.Join(found.Unread, ", "))
	}
	a.mentionDuplicateVolumes(found)
	if a.isDocument() {
		return a.printDocument(found)
	}
	return showMany(a, listing[hcp.OrphanVolume]{
		noun: "unmanaged volumes", name: func(v hcp.OrphanVolume) string { return string(v.ID) },
		columns: []column[hcp.OrphanVolume]{
			{head: "ID", keep: true, cell: func(_ *app, v hcp.OrphanVolume) string { return string(v.ID) }},
			{head: "GIB", keep: true, cell: func(_ *app, v hcp.OrphanVolume) string { return strconv.Itoa(v.SizeGiB) }},
			{head: "STORAGE", cell: func(_ *app, v hcp.OrphanVolume) string { return v.Storage }},
			{head: "CLASS", cell: func(_ *app, v hcp.OrphanVolume) string { return v.Class }},
			{head: "ATTACHED TO", keep: true, cell: func(_ *app, v hcp.OrphanVolume) string { return v.AttachedTo }},
			{head: "MARKER", isWide: true, cell: func(_ *app, v hcp.OrphanVolume) string { return string(v.Marker) }},
			{head: "HOME", isWide: true, cell: func(_ *app, v hcp.OrphanVolume) string { return string(v.Home) }},
		},
	}, found.Items)
}

// mentionOrphanVolumes keeps the list of VMs from suggesting that nothing else is unmanaged.
func (a *app) mentionOrphanVolumes(found *hcp.OrphanVolumes) {
	if found == nil {
		return
	}
	a.mentionDuplicateVolumes(found)
	switch {
	case found.Error != "":
		a.warn("the cluster was not searched for unmanaged volumes: " + found.Error)
	case len(found.Items) > 0:
		a.warn(fmt.Sprintf("the cluster also has unmanaged volumes (%d); list them with --volumes", len(found.Items)))
	case len(found.Unread) > 0:
		a.warn("these could not be searched for unmanaged volumes: " + strings.Join(found.Unread, ", "))
	}
}

func (a *app) mentionDuplicateVolumes(found *hcp.OrphanVolumes) {
	for _, v := range found.Duplicates {
		a.warn(fmt.Sprintf("volume %s is in the pools %s, and HCP may use the older copy; if these are separate files, move the older one away",
			v.ID, strings.Join(v.Pools, " and ")))
	}
}

func (a *app) clusterAdoptVolume() *cobra.Command {
	cmd := &cobra.Command{
		Use: "adopt-volume CLUSTER VOLUME-ID", Short: "Adopt an unmanaged volume into a project",
		Args: a.wantArgs(2, 2, "cluster and the volume ID"),
		Long: "Make a volume that HCP has no record of, for example after a restore of its database, an independent volume of the " +
			"project given by --project. It keeps its ID and data, and counts against the quota. A volume that is attached to a VM " +
			"stays attached, and that VM must be in the same project. Nothing changes on the hypervisor.",
		Example: examples(
			example{"Adopt a volume after confirmation",
				"cluster adopt-volume lab vol_0193a5b2c4d87e0f9a1b2c3d4e5f6071 --project demo --name data --zone local"},
			example{"Preview the adoption",
				"cluster adopt-volume lab vol_0193a5b2c4d87e0f9a1b2c3d4e5f6071 --project demo --name data --zone local --dry-run"}),
		ValidArgsFunction: a.completeOne(a.clusterNames),
	}
	var in v1.AdoptVolume
	cmd.Flags().StringVar(&in.Name, "name", "", "name for the volume in the project (required)")
	cmd.Flags().StringVar(&in.Zone, "zone", "", "zone that contains the cluster (required)")
	cmd.Flags().StringVar(&in.Owner, "owner", "", "user whose quota the volume counts against (default: you)")
	a.completeFlag(cmd, "zone", a.zoneNames)
	w := a.addWaitFlags(cmd)
	yes := confirmFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := w.check(); err != nil {
			return err
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		in.Volume, in.Project = args[1], a.known.project
		for _, need := range []struct{ flag, value string }{{"project", in.Project}, {"name", in.Name}, {"zone", in.Zone}} {
			if need.value == "" {
				return usage("missing_flag", "hcpctl cluster adopt-volume requires --%s", need.flag)
			}
		}
		consequence := fmt.Sprintf("Project %s will be able to read, change and delete its data.", printable(in.Project))
		if err := a.confirm(*yes, "cluster adopt-volume", args, "unmanaged volume", consequence); err != nil {
			return err
		}
		key := a.key(&w.key)
		adopted, err := o.AdoptVolume(cmd.Context(), args[0], in, client.WithKey(key))
		if err != nil {
			return a.about("cluster", args[0], "adopt-volume").withKey(key).failed(err)
		}
		if job := adopted.Job; job != nil && !a.isDryRun && !w.noWait {
			show := a.newProgress(w.progress)
			*job, err = a.followOps(cmd.Context(), o, w, show, job.ID)
			show.close()
			if err != nil {
				return a.about("job", string(adopted.JobID), "").failed(err)
			}
			if f := a.jobFailure(*job); f != nil {
				return f
			}
			v := &adopted.Resource
			v.State, v.VM, v.VMName = hcp.VolumeAttached, job.Target.ID, job.Target.Name
		}
		return showOne(a, volumeListing, adopted.Resource)
	}
	return cmd
}
