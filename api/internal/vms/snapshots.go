package api

import (
	"golang.org/x/text/unicode/norm"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

func (s *Server) listSnapshots(c *call) (answer, error) {
	k, err := c.theVM()
	if err != nil {
		return answer{}, err
	}
	return answer{status: 200, body: v1.Page[hcp.SnapshotView]{Items: k.VM.SnapshotViews()}}, nil
}

func (s *Server) createSnapshot(c *call) (answer, error) {
	var in v1.CreateSnapshot
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	name := norm.NFC.String(in.Name)
	if err := hcp.CheckName(name); err != nil {
		return answer{}, err
	}
	k, err := c.theVM()
	if err == nil {
		_, err = s.needs(c, k, hcp.CapSnapshot)
	}
	if err != nil {
		return answer{}, err
	}
	return s.accept(c, hcp.Command{Verb: hcp.VerbSnapshot, Cluster: k.VM.Cluster, VM: k.VM.ID, Snapshot: &hcp.SnapshotVM{Name: name, Memory: in.Memory}})
}

// snapshotCommand returns the command for the snapshot in the path, and the capabilities of its cluster.
func (s *Server) snapshotCommand(c *call, verb hcp.Verb) (cmd hcp.Command, caps hcp.Capabilities, err error) {
	k, err := c.theVM()
	if err != nil {
		return cmd, nil, err
	}
	ref, err := c.paramRef("snapshot", "snapshot")
	if err != nil {
		return cmd, nil, err
	}
	snapshot := k.VM.Snapshot(norm.NFC.String(ref))
	if snapshot == nil {
		return cmd, nil, hcp.NotFound("snapshot of this VM")
	}
	caps, err = s.needs(c, k, hcp.CapSnapshot)
	return hcp.Command{Verb: verb, Cluster: k.VM.Cluster, VM: k.VM.ID, Snapshot: &hcp.SnapshotVM{ID: snapshot.ID}}, caps, err
}

func (s *Server) deleteSnapshot(c *call) (answer, error) {
	cmd, _, err := s.snapshotCommand(c, hcp.VerbDeleteSnapshot)
	if err != nil {
		return answer{}, err
	}
	return s.accept(c, cmd)
}

func (s *Server) revertSnapshot(c *call) (answer, error) {
	var in v1.RevertSnapshot
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	cmd, caps, err := s.snapshotCommand(c, hcp.VerbRevert)
	if err != nil {
		return answer{}, err
	}
	installation, _, err := persistence.ReadInstallation(c.ctx, s.Store)
	if err != nil {
		return answer{}, err
	}
	// A node of an earlier release that took over the job would revert every volume.
	canSpare := caps.Has(hcp.CapRevertSparesVolumes) && installation.FormatEnabled(hcp.FormatVMRestores)
	cmd.Snapshot.Revert = hcp.RevertOptions{CanSpare: canSpare, Overwrite: in.OverwriteDetachedVolumes}
	return s.accept(c, cmd)
}
