package ovn

import (
	"context"
	"errors"
	"fmt"
	"reflect"

	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovsdb"
)

// maxAttempts bounds how often one Sync starts over because of concurrent changes.
const maxAttempts = 50

// Sync implements backend.Backend. It reads the rows, then calls want, and writes only if the rows are still as read.
// That keeps it from overwriting what a later Sync wrote. A later Sync that had nothing to write leaves no trace,
// though, so after a write it calls want again, and starts over if the object has changed.
func (p *provider) Sync(ctx context.Context, id string, want backend.Want) (changed bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	for range maxAttempts {
		v := &view{provider: p, state: newState()}
		if err := v.readOwned(ctx, id); err != nil {
			return changed, err
		}
		o, err := want(ctx)
		if err != nil {
			return changed, err
		}
		ops, err := v.plan(ctx, id, o)
		if err != nil {
			return changed, err
		}
		sequence, err := p.commit(ctx, v.guards, ops)
		if isRefusal(err, ovsdb.TimedOut) {
			continue
		} else if err != nil {
			return changed, failure(err)
		}
		if len(ops) > 0 {
			changed = true
			if latest, err := want(ctx); err != nil {
				return changed, err
			} else if !reflect.DeepEqual(latest, o) {
				continue
			}
		}
		if err := p.awaitNorthd(ctx, sequence); err != nil || len(v.newMonitors) == 0 && !v.isFlushDue {
			return changed, err
		}
		p.awaitResults(ctx, v.newMonitors)
	}
	return changed, failure(fmt.Errorf("%s changed during each of %d attempts to write it", id, maxAttempts))
}

func (v *view) plan(ctx context.Context, id string, o backend.Object) ([]ovsdb.Op, error) {
	rows, err := translate(v.settings, v.withHeld(ctx, v.withChassis(ctx, o)))
	if err != nil {
		return nil, err
	}
	if vpc, isVPC := o.(network.VPC); isVPC && vpc.KeepsDenials {
		have, err := v.denialsInForce(ctx, vpc)
		if err != nil {
			return nil, err
		}
		rows = have.keepDenials(vpc, rows)
	}
	if err := v.readRelated(ctx, id, rows); err != nil {
		return nil, err
	}
	if rows, err = v.flushLast(ctx, id, rows); err != nil {
		return nil, err
	}
	ops := v.diff(id, rows, v.state)
	if len(v.obsolete(id, rows)) > 0 {
		ops = append(ops, v.dropUnusedPublicSwitch())
	}
	return ops, nil
}

// commit returns the sequence number that ovn-northd must reach for the rows to be in force. Without changes, that is
// the current one, which covers an earlier call that wrote the rows and then failed.
func (p *provider) commit(ctx context.Context, guards, changes []ovsdb.Op) (sequence int, err error) {
	ops := append(guards, changes...)
	if len(changes) > 0 {
		ops = append(ops, nextSequence())
	}
	return p.sequenceAfter(ctx, ops...)
}

func nextSequence() ovsdb.Op { return ovsdb.Mutate(tableGlobal, "nb_cfg", "+=", 1) }

func (p *provider) sequenceAfter(ctx context.Context, ops ...ovsdb.Op) (int, error) {
	results, err := p.north.Transact(ctx, append(ops, ovsdb.Select(tableGlobal, []string{"nb_cfg"}))...)
	if err != nil {
		return 0, err
	}
	if rows := results[len(ops)].Rows; len(rows) > 0 {
		return ovsdb.Get[int](rows[0], "nb_cfg"), nil
	}
	return 0, errNorthd // It creates the row when it first starts.
}

// awaitNorthd waits until the southbound database has a change. Confirm waits for the chassis.
func (p *provider) awaitNorthd(ctx context.Context, sequence int) error {
	caughtUp := ovsdb.Select(tableGlobal, []string{"sb_cfg"}, ovsdb.Condition{"sb_cfg", ">=", sequence})
	_, err := p.north.Transact(ctx, ovsdb.Await(caughtUp, p.northdTimeout))
	if isRefusal(err, ovsdb.TimedOut) || errors.Is(err, context.DeadlineExceeded) {
		err = errNorthd
	}
	return failure(err)
}
