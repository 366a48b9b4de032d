package images

import (
	"io/fs"
	"maps"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/compute/imagereplica"
)

// replicas is what this process remembers about its copies.
type replicas struct {
	slots map[imagereplica.Action]chan struct{} // semaphores

	mu        sync.Mutex
	files     map[hcp.ImageID]replicaState
	downSince map[string]time.Duration // by node, on the monotonic clock
}

type replicaState struct {
	verified, corrupt fs.FileInfo // the file as it was when it matched its checksum, or did not
	verifiedAt        time.Duration
	isUnreadable      bool

	failed  imagereplica.Action
	tries   int
	retryAt time.Duration
}

func newReplicas() *replicas {
	return &replicas{
		files:     map[hcp.ImageID]replicaState{},
		downSince: map[string]time.Duration{},
		slots: map[imagereplica.Action]chan struct{}{
			imagereplica.ReportMissing: make(chan struct{}, 1),
			imagereplica.Verify:        make(chan struct{}, 1),
			imagereplica.Fetch:         make(chan struct{}, 2),
			imagereplica.Release:       make(chan struct{}, 1),
		},
	}
}

func (r *replicas) of(id hcp.ImageID) replicaState {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.files[id]
}

func (r *replicas) setVerified(id hcp.ImageID, file fs.FileInfo, now time.Duration) {
	r.update(id, func(s *replicaState) { s.verified, s.verifiedAt, s.corrupt, s.isUnreadable = file, now, nil, false })
}

func (r *replicas) update(id hcp.ImageID, change func(*replicaState)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	state := r.files[id]
	change(&state)
	r.files[id] = state
}

// prune forgets deleted images, and the downtime of nodes that are back.
func (r *replicas) prune(exists map[hcp.ImageID]bool, running imagereplica.Nodes) {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.files, func(id hcp.ImageID, _ replicaState) bool { return !exists[id] })
	maps.DeleteFunc(r.downSince, func(node string, _ time.Duration) bool { return running.Has(node) })
}

// downtime is how long ago this node first missed the other one.
func (r *replicas) downtime(node string, now time.Duration) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, isKnown := r.downSince[node]; !isKnown {
		r.downSince[node] = now
	}
	return now - r.downSince[node]
}
