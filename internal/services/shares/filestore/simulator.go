package filestore

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/providers/simulated"
	"github.com/lotuscloud/hcp/internal/services/shares/nfs"
)

// Simulator is the Storage of hcpd --dev. It forgets everything with the process, so it takes a volume that it has never
// heard of for an empty one.
type Simulator struct {
	mu        sync.Mutex
	volumes   map[string]volume
	snapshots map[string]snapshot
	removed   map[string]bool
	files     map[string][]SimulatedFile // by volume, and by the directory of a snapshot
}

type volume struct {
	ID    string
	Owner hcp.ProjectID
	Usage
}

type snapshot struct{ ID, Volume string }

func (v volume) ObjectID() string   { return v.ID }
func (volume) Needs() []string      { return nil }
func (s snapshot) ObjectID() string { return s.ID }
func (s snapshot) Needs() []string  { return []string{s.Volume} }

// NewSimulator returns one without volumes.
func NewSimulator() *Simulator {
	return &Simulator{
		volumes: map[string]volume{}, snapshots: map[string]snapshot{}, removed: map[string]bool{}, files: map[string][]SimulatedFile{},
	}
}

// Driver returns the driver whose connections lead to the simulator.
func (s *Simulator) Driver() backend.Driver {
	return backend.Driver{Service: Service, Open: func(c backend.Config) (backend.Backend, error) {
		base, err := new(simulated.World).Open(c)
		return connection{base, s}, err
	}}
}

// Fill sets how much a volume holds.
func (s *Simulator) Fill(name string, bytes int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	v := s.volumes[name]
	v.Bytes = bytes
	s.volumes[name] = v
}

// Objects returns the volumes and the snapshots by name.
func (s *Simulator) Objects() map[string]backend.Object {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := map[string]backend.Object{}
	for name, v := range s.volumes {
		all[name] = v
	}
	for name, v := range s.snapshots {
		all[name] = v
	}
	return all
}

type connection struct {
	simulated.Connection
	sim *Simulator
}

func (c connection) Objects(string) map[string]backend.Object { return c.sim.Objects() }

func (c connection) do(f func(*Simulator) error) error {
	if err := c.Reach(); err != nil {
		return err
	}
	c.sim.mu.Lock()
	defer c.sim.mu.Unlock()
	return f(c.sim)
}

// find returns a volume, after an optional change.
func (c connection) find(name string, change func(*Simulator, volume) error) (v volume, err error) {
	err = c.do(func(s *Simulator) error {
		if s.removed[name] {
			return Lost()
		}
		if v = s.volumes[name]; change == nil {
			return nil
		}
		return change(s, v)
	})
	return v, err
}

func (c connection) Create(_ context.Context, name string, owner hcp.ProjectID, limitBytes int64) error {
	return c.do(func(s *Simulator) error {
		v, exists := s.volumes[name]
		if !exists {
			v = volume{ID: name, Usage: Usage{LimitBytes: limitBytes}}
		}
		v.Owner = cmp.Or(owner, v.Owner)
		s.volumes[name], s.removed[name] = v, false
		return nil
	})
}

func (c connection) Resize(_ context.Context, name string, limitBytes int64) error {
	_, err := c.find(name, func(s *Simulator, v volume) error {
		if limitBytes < min(v.Bytes, v.LimitBytes) {
			return BelowUsage()
		}
		v.ID, v.LimitBytes = name, limitBytes
		s.volumes[name] = v
		return nil
	})
	return err
}

func (c connection) Remove(_ context.Context, name string) error {
	return c.do(func(s *Simulator) error {
		if len(s.snapshotsOf(name)) > 0 {
			return HasSnapshots()
		}
		delete(s.volumes, name)
		delete(s.files, name)
		s.removed[name] = true
		return nil
	})
}

func (c connection) Grant(_ context.Context, name string) (nfs.Backing, error) {
	_, err := c.find(name, nil)
	return nfs.Backing{Path: "/" + name}, err
}

func (c connection) Revoke(context.Context, string) error { return c.Reach() }

func (c connection) Volumes(context.Context) (names []string, err error) {
	err = c.do(func(s *Simulator) error {
		names = slices.Sorted(maps.Keys(s.volumes))
		return nil
	})
	return names, err
}

func (c connection) Owner(_ context.Context, name string) (hcp.ProjectID, error) {
	v, err := c.find(name, nil)
	return v.Owner, err
}

func (c connection) Usage(_ context.Context, name string) (Usage, error) {
	v, err := c.find(name, nil)
	return v.Usage, err
}

func (c connection) IsEmpty(_ context.Context, name string) (bool, error) {
	v, err := c.find(name, nil)
	return v.Bytes == 0, err
}

func (c connection) Snapshot(_ context.Context, of, name string) (string, error) {
	_, err := c.find(of, func(s *Simulator, _ volume) error {
		if _, exists := s.snapshots[name]; !exists {
			s.snapshots[name], s.files[snapshotDir(name)] = snapshot{name, of}, s.files[of]
		}
		return nil
	})
	return snapshotDir(name), err
}

func (c connection) Snapshots(_ context.Context, of string) (names []string, err error) {
	_, err = c.find(of, func(s *Simulator, _ volume) error {
		names = s.snapshotsOf(of)
		return nil
	})
	return names, err
}

func (s *Simulator) snapshotsOf(volume string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.snapshots)), func(name string) bool { return s.snapshots[name].Volume != volume })
}

func (c connection) RemoveSnapshot(_ context.Context, of, name string) error {
	return c.do(func(s *Simulator) error {
		if s.snapshots[name].Volume == of {
			delete(s.snapshots, name)
			delete(s.files, snapshotDir(name))
		}
		return nil
	})
}
