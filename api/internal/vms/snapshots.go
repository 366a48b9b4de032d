package vms

import (
	"golang.org/x/text/unicode/norm"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

func listSnapshots(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	k, err := c.TheVM()
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.Answer{Status: 200, Body: v1.Page[hcp.SnapshotView]{Items: k.VM.SnapshotViews()}}, nil
}

// snapshotCommand returns the command for the snapshot in the path, and the capabilities of its cluster.
func snapshotCommand(s *rest.Server, c *rest.Call, verb hcp.Verb) (cmd hcp.Command, caps hcp.Capabilities, err error) {
	k, err := c.TheVM()
	if err != nil {
		return cmd, nil, err
	}
	ref, err := c.ParamRef("snapshot", "snapshot")
	if err != nil {
		return cmd, nil, err
	}
	snapshot := k.VM.Snapshot(norm.NFC.String(ref))
	if snapshot == nil {
		return cmd, nil, hcp.NotFound("snapshot of this VM")
	}
	caps, err = s.Needs(c, k, hcp.CapSnapshot)
	return hcp.Command{Verb: verb, Cluster: k.VM.Cluster, VM: k.VM.ID, Snapshot: &hcp.SnapshotVM{ID: snapshot.ID}}, caps, err
}

func deleteSnapshot(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	cmd, _, err := snapshotCommand(s, c, hcp.VerbDeleteSnapshot)
	if err != nil {
		return rest.Answer{}, err
	}
	return s.Accept(c, cmd)
}

func revertSnapshot(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.RevertSnapshot
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	if err := c.RefuseIfLimited("overwrite_detached_volumes"); in.OverwriteDetachedVolumes && err != nil {
		return rest.Answer{}, err
	}
	cmd, caps, err := snapshotCommand(s, c, hcp.VerbRevert)
	if err != nil {
		return rest.Answer{}, err
	}
	installation, _, err := persistence.ReadInstallation(c.Ctx, s.Store)
	if err != nil {
		return rest.Answer{}, err
	}
	// A node of an earlier release that took over the job would revert every volume.
	canSpare := caps.Has(hcp.CapRevertSparesVolumes) && installation.FormatEnabled(hcp.FormatVMRestores)
	cmd.Snapshot.Revert = hcp.RevertOptions{CanSpare: canSpare, Overwrite: in.OverwriteDetachedVolumes}
	cmd.Snapshot.ConfirmedVolumes = in.ConfirmedVolumes
	return s.Accept(c, cmd)
}

func getSnapshot(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	k, err := c.TheVM()
	if err != nil {
		return rest.Answer{}, err
	}
	ref, err := c.ParamRef("snapshot", "snapshot")
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.First(k.VM.SnapshotViews(), "snapshot of this VM",
		func(v hcp.SnapshotView) bool { return string(v.ID) == ref || v.Name == ref })
}
