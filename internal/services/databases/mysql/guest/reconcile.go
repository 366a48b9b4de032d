package guest

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/lotuscloud/hcp/internal/services/databases/member"
)

// Vitess's durability policies.
const synchronous, asynchronous = "semi_sync", "none"

// writePrivileges are what tenants lose while the volume is nearly full. vtorc would undo read_only.
const writePrivileges = `INSERT, UPDATE, DELETE, CREATE, ALTER, INDEX, REFERENCES, CREATE TEMPORARY TABLES, CREATE VIEW,
	CREATE ROUTINE, ALTER ROUTINE ON app.*`

func (e *engine) Reconcile(ctx context.Context, s *member.Spec) error {
	if err := e.setPrivileges(ctx, !s.IsNearlyFull); err != nil {
		return err
	}
	stored, err := queryRow(ctx, e.db, "SELECT generation FROM hcp.state")
	if err != nil {
		return err
	}
	if stored.number("generation") > s.Generation {
		return member.ErrOutdated
	}
	if err := e.setDurability(ctx, s); err != nil {
		return err
	}
	err = e.commit(ctx, "generation = ?, access = ?, is_synchronous = ?", s.Generation, accessOf(s), s.IsSynchronous)
	return cmp.Or(err, e.tendGate(ctx))
}

// setPrivileges ends vttablet's connections after a change, because they keep the privileges that they began with.
func (e *engine) setPrivileges(ctx context.Context, mayWrite bool) error {
	granted, err := queryRow(ctx, e.db, "SELECT insert_priv AS may_write FROM mysql.db WHERE db = 'app' AND user = 'vitess'")
	if err != nil || (granted["may_write"] == "Y") == mayWrite && !e.hasStaleSessions {
		return err
	}
	change := "REVOKE " + writePrivileges + " FROM vitess@localhost"
	if mayWrite {
		change = "GRANT " + writePrivileges + " TO vitess@localhost"
	}
	e.hasStaleSessions = true // A change that times out may still succeed once there is a replica.
	if err := execute(ctx, e.db, change); err != nil {
		return err
	}
	sessions, err := query(ctx, e.db, "SELECT id AS id FROM performance_schema.processlist WHERE user = 'vitess'")
	for _, session := range sessions {
		_, _ = e.db.ExecContext(ctx, "KILL ?", session.number("id")) // It may have ended.
	}
	e.hasStaleSessions = err != nil
	return err
}

// setDurability changes the policy, which vtorc then enforces.
func (e *engine) setDurability(ctx context.Context, s *member.Spec) error {
	t, wanted := e.current().topology, asynchronous
	if s.IsSynchronous {
		wanted = synchronous
	}
	if t.durability != wanted {
		if s.IsSynchronous && len(t.tablets) < 2 {
			return inProgress("waiting_for_members", "the primary is waiting for its first replica")
		}
		if err := control(ctx, "SetKeyspaceDurabilityPolicy", "--durability-policy="+wanted, "app"); err != nil {
			return err
		}
	}
	return e.chores.Await(ctx, 30*time.Second, "Vitess to change the durability", func() (bool, error) {
		v := e.current()
		if !v.isPrimary() {
			return false, errNotPrimary
		}
		return v.topology.durability == wanted && v.server.awaitsReplica == s.IsSynchronous, nil
	})
}

var errNotPrimary = errors.New("this member is no longer the primary")

// commit changes hcp.state. Once it has succeeded, a failover keeps that and all earlier commits.
func (e *engine) commit(ctx context.Context, assignments string, values ...any) error {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	if _, err := e.db.ExecContext(ctx, "UPDATE hcp.state SET "+assignments+", beats = beats + 1", values...); err != nil {
		return err
	}
	// Vitess releases the waiting commits of a primary that it demotes.
	now, err := e.askServer(ctx)
	if err == nil && (!now.isWritable || !now.awaitsReplica && e.current().topology.durability == synchronous) {
		return errNotPrimary
	}
	return err
}
