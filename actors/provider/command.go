package provider

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// keyTTL is how long the answer to a cluster command is remembered.
const keyTTL = 24 * time.Hour

func (a *Actor) onAsk(m Ask) {
	cmd := m.Command
	if cmd.Verb == hcp.VerbClusterPut {
		a.put(m)
		return
	}
	if a.cluster.ID == "" || a.cluster.Deleted {
		a.refuseOrReplay(m, hcp.NotFound("cluster"))
		if a.cluster.ID == "" {
			a.leave(gone()) // another node may register it meanwhile: the next command reads anew
		}
		return
	}
	switch cmd.Verb {
	case hcp.VerbClusterMaintenance:
		a.change(m, http.StatusOK, persistence.Commit{}, func(c *hcp.Cluster) { c.Maintenance = cmd.Enable }, nil)
	case hcp.VerbClusterCordon:
		a.cordon(m)
	case hcp.VerbClusterProbe:
		a.nextProbe = a.deps.Clock.Now()
		a.probe(&waiter{
			then: func() { a.change(m, http.StatusOK, persistence.Commit{}, func(*hcp.Cluster) {}, nil) },
			lost: func() { m.Reply(refuse(a.refusal())) },
		})
	case hcp.VerbClusterCredentials:
		a.tryOut(m, a.cluster, cmd.Put.Credentials, func() {
			a.change(m, http.StatusOK, persistence.Commit{Secrets: []persistence.SecretChange{{
				Name: hcp.CredentialContext(a.id), Sealed: cmd.Put.Credentials}}}, func(*hcp.Cluster) {}, a.reopen)
		})
	case hcp.VerbClusterDelete:
		a.remove(m)
	case hcp.VerbClusterSweep:
		a.sweepSoon()
		m.Reply(hcp.Answer{Status: http.StatusOK, Body: []byte("{}")})
	case hcp.VerbClusterOrphans:
		a.orphans(m)
	case hcp.VerbClusterOrphanVolumes:
		a.orphanVolumes(m)
	case hcp.VerbClusterInspect:
		a.inspect(m)
	case hcp.VerbClusterLook:
		a.survey(m)
	case hcp.VerbClusterVolume:
		a.workOnVolume(m)
	case hcp.VerbClusterVerify:
		a.verify(m)
	case hcp.VerbClusterGPUs:
		a.listGPUs(m)
	case hcp.VerbClusterPruneImages:
		a.pruneImages(m)
	case hcp.VerbClusterCheckSource:
		a.checkSource(m)
	case hcp.VerbClusterCheckTarget:
		a.checkTarget(m)
	case hcp.VerbClusterCheckMigration:
		a.checkMigration(m)
	case hcp.VerbClusterFirewall:
		a.applyFirewall(m)
	case hcp.VerbClusterCheckHA:
		a.checkHA(m)
	case hcp.VerbClusterReadNICs, hcp.VerbClusterReadLimits, hcp.VerbClusterReadBootLog:
		a.readVM(m)
	case hcp.VerbClusterArtefact:
		a.judgeArtefact(m)
	default:
		m.Reply(refuse(hcp.Errorf(hcp.CodeInternal, "unknown_verb", "unknown cluster operation %s", cmd.Verb)))
	}
}

// put registers the cluster, or changes it.
func (a *Actor) put(m Ask) {
	given := m.Command.Put.Cluster
	if _, ok := a.deps.Openers[given.Driver]; !ok {
		e := hcp.Errorf(hcp.CodeInvalidRequest, "unknown_driver", "this build does not include the requested driver")
		e.Fields = []hcp.FieldError{{Pointer: "/driver", Reason: "unknown_driver",
			Detail: "available drivers: " + strings.Join(slices.Sorted(maps.Keys(a.deps.Openers)), ", ")}}
		a.refusePut(m, e)
		return
	}
	if err := judgeLimits(given.Options); err != nil {
		a.refusePut(m, err)
		return
	}
	if m.Command.Put.Credentials == nil && !isOtherPlace(a.cluster, given) {
		a.save(m)
		return
	}
	a.tryOut(m, given, m.Command.Put.Credentials, func() { a.save(m) })
}

// refusePut answers, and ends an activation whose cluster was to be registered: each try has
// an id of its own.
func (a *Actor) refusePut(m Ask, err error) {
	m.Reply(refuse(err))
	a.leaveIfAbsent()
}

// save stores a cluster that put has judged.
func (a *Actor) save(m Ask) {
	if base := m.Command.Put.Base; base != nil && a.changedSince(*base) {
		a.refuseOrReplay(m, hcp.Errorf(hcp.CodeConflict, "cluster_changed", "another request changed the cluster at the same time").
			WithHint("retry the request"))
		a.leaveIfAbsent()
		return
	}
	given := m.Command.Put.Cluster
	status := http.StatusOK
	if a.cluster.ID == "" {
		status = http.StatusCreated
		if !m.Command.DryRun {
			m = a.whenRoomIsKnown(m)
		}
	}
	var c persistence.Commit
	if m.Command.Put.Credentials != nil {
		c.Secrets = []persistence.SecretChange{{Name: hcp.CredentialContext(a.id), Sealed: m.Command.Put.Credentials}}
	}
	a.change(m, status, c, func(c *hcp.Cluster) {
		// What a caller read before may be old by now: maintenance has a verb of its own.
		created, info, maintenance, told := c.CreatedAt, c.Info, c.Maintenance, c.Told
		futureMarkers, override, cordons, announcedUp := c.FutureMarkers, c.Override, c.Cordons, c.AnnouncedUp
		*c = given
		c.CreatedAt, c.Info, c.Maintenance, c.Told, c.Deleted = created, info, maintenance, told, false
		c.FutureMarkers, c.Override, c.Cordons, c.AnnouncedUp = futureMarkers, override, cordons, announcedUp
		if !m.Command.DryRun {
			a.isShut, a.limit = false, nil
		}
		if created.IsZero() {
			c.CreatedAt = a.deps.Clock.Now()
		}
	}, a.reopen)
}

// changedSince reports whether the cluster's settings differ from base, or will once the queued commits are stored.
func (a *Actor) changedSince(base hcp.Cluster) bool {
	isQueued := slices.ContainsFunc(a.commits, func(p pendingCommit) bool {
		return p.ask != nil && (p.ask.Command.Verb == hcp.VerbClusterPut || p.ask.Command.Verb == hcp.VerbClusterDelete)
	})
	c := a.cluster
	return isQueued || c.Deleted || c.Name != base.Name || c.Endpoint != base.Endpoint || !maps.Equal(c.Options, base.Options)
}

// reopen makes a driver for the record as it is now, and probes at once.
func (a *Actor) reopen() {
	a.takeover.Reconfigured()
	a.openDriver()
	a.isProbing, a.nextProbe = false, time.Time{} // what is out asks the former address
	if !a.isTicking {
		a.isTicking = true
		a.onTick()
	}
}

// remove unregisters a cluster that nothing uses. The same commit takes its capacity away, so that no VM can be
// placed there afterwards.
func (a *Actor) remove(m Ask) {
	a.isShut = a.isShut || !m.Command.DryRun
	a.change(m, http.StatusOK, persistence.Commit{
		Unused:   []persistence.Reference{{Kind: persistence.RecordCluster, ID: string(a.id)}},
		Capacity: []persistence.CapacityLimit{{Cluster: a.id}},
		Secrets:  []persistence.SecretChange{{Name: hcp.CredentialContext(a.id)}},
	}, func(c *hcp.Cluster) { c.Deleted, c.Override = true, nil }, a.closeDriver)
}

// change makes a command durable with its answer, audit row and event. A dry run is judged
// in its turn like any other, and changes nothing.
func (a *Actor) change(m Ask, status int, c persistence.Commit, change func(*hcp.Cluster), then func()) {
	a.queueCommit(a.commandCommit(m, status, c, change, then))
}

func (a *Actor) commandCommit(m Ask, status int, c persistence.Commit, change func(*hcp.Cluster), then func()) pendingCommit {
	now := a.deps.Clock.Now()
	call := m.Command.Call
	c.DryRun = m.Command.DryRun
	var body []byte
	c.Events = append(c.Events, a.event(hcp.EventClusterChanged, now))
	c.Events[len(c.Events)-1].Actor, c.Events[len(c.Events)-1].TraceID = call.Actor, call.TraceID
	c.Audit = append(c.Audit, hcp.AuditRecord{
		ID: hcp.AuditID(a.deps.NewID(hcp.KindAudit)), Kind: hcp.AuditCall, Time: now, Actor: call.Actor, Scope: call.Scope,
		Action: call.Action, Target: hcp.LRNOf("cluster", string(a.id)), Result: "ok", Status: status,
		RequestID: call.RequestID, TraceID: call.TraceID, Source: call.Source, Auth: call.Auth, Reason: call.Reason, Method: call.Method, Path: call.Path,
	})
	return pendingCommit{
		commit: c, change: change, ask: &m,
		complete: func(c *persistence.Commit, record hcp.Cluster) {
			body = a.body(record)
			if key := m.Command.Key; key != nil {
				c.Key = &persistence.IdempotencyRecord{IdempotencyKey: *key, Status: status, Body: body,
					CreatedAt: now, ExpiresAt: now.Add(keyTTL)}
			}
		},
		then: func(err error) {
			if err != nil {
				m.Reply(refusedBy(err, m.Command.Key))
				return
			}
			m.Reply(hcp.Answer{Status: status, Body: body})
			if then != nil && !c.DryRun {
				then()
			}
		},
	}
}

// refuseOrReplay answers a command that cannot be taken as things stand. It may be
// the second delivery of one that made them so: it gets that one's answer.
func (a *Actor) refuseOrReplay(m Ask, why error) {
	key := m.Command.Key
	if key == nil {
		m.Reply(refuse(why))
		return
	}
	store := a.deps.Store
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		record, err := store.FindKey(ctx, *key)
		switch {
		case err == nil:
			m.Reply(refusedBy(&persistence.Refusal{Kind: persistence.RefusedKey, Record: &record}, key))
		case hcp.IsCode(err, hcp.CodeNotFound):
			m.Reply(refuse(why))
		default:
			m.Reply(refuse(err))
		}
	}()
}

// refusedBy answers a command whose commit was refused.
func refusedBy(err error, key *hcp.IdempotencyKey) hcp.Answer {
	refusal, ok := persistence.RefusalOf(err)
	switch {
	case !ok:
		return refuse(hcp.Errorf(hcp.CodeUnavailable, "store_unavailable", "the request could not be saved to the database").WithCause(err))
	case refusal.Kind == persistence.RefusedKey && key != nil && refusal.Record.Fingerprint == key.Fingerprint:
		return hcp.Answer{Status: refusal.Record.Status, Body: refusal.Record.Body, Replayed: true}
	case refusal.Kind == persistence.RefusedKey:
		return refuse(hcp.Errorf(hcp.CodeIdempotencyKeyReused, "key_reused", "the idempotency key was already used for a different request"))
	case refusal.Kind == persistence.RefusedFenced:
		return refuse(hcp.Errorf(hcp.CodeUnavailable, hcp.ReasonMoved, "the cluster has moved to another node"))
	}
	return refuse(refusal.Err)
}

func (a *Actor) body(record hcp.Cluster) []byte {
	var reach *hcp.Reachability
	if !a.reach.ChangedAt.IsZero() {
		r := a.reach
		reach = &r
	} else {
		reach = a.tried
	}
	body, err := json.Marshal(record.View(reach, a.limit, nil))
	if err != nil {
		return []byte("{}")
	}
	return body
}
