package api

import (
	"golang.org/x/text/unicode/norm"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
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

// snapshotVerb is the handler of what is asked of one snapshot, by name or id.
func snapshotVerb(v hcp.Verb) func(*Server, *call) (answer, error) {
	return func(s *Server, c *call) (answer, error) {
		k, err := c.theVM()
		if err != nil {
			return answer{}, err
		}
		ref, err := c.paramRef("snapshot", "snapshot")
		if err != nil {
			return answer{}, err
		}
		snapshot := k.VM.Snapshot(norm.NFC.String(ref))
		if snapshot == nil {
			return answer{}, hcp.NotFound("snapshot of this VM")
		}
		if _, err := s.needs(c, k, hcp.CapSnapshot); err != nil {
			return answer{}, err
		}
		return s.accept(c, hcp.Command{Verb: v, Cluster: k.VM.Cluster, VM: k.VM.ID, Snapshot: &hcp.SnapshotVM{ID: snapshot.ID}})
	}
}
