package sqlite

import "github.com/lotuscloud/hcp/persistence"

var _ persistence.VMCommitCounter = (*Store)(nil)

// VMCommits implements persistence.VMCommitCounter. The file lock keeps all other writers out.
func (s *Store) VMCommits() int64 { return s.lane.vmCommits.Load() }

// countVMCommit also counts a commit that failed, because its outcome may be unknown.
func (l *lane) countVMCommit(m *member) {
	if m.commit != nil && m.commit.Actor.Kind == persistence.ActorVM {
		l.vmCommits.Add(1)
	}
}
