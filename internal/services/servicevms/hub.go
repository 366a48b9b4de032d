package servicevms

import (
	"bytes"
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"encoding/json"
	"sync/atomic"
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
	"github.com/lotuscloud/hcp/persistence"
)

// Hub keeps the documents and the reports of all groups. They are in the store, so any node can serve any agent.
type Hub struct {
	store     persistence.Store
	sealer    persistence.Sealer
	clock     clock.Clock
	startedAt time.Time
	listenErr atomic.Pointer[error]
}

// NewHub returns the hub of one node.
func NewHub(store persistence.Store, sealer persistence.Sealer, c clock.Clock) *Hub {
	return &Hub{store: store, sealer: sealer, clock: c, startedAt: c.Now()}
}

func hubOf(job *kind.Job) *Hub { return kind.Instance[*Hub](job.Services) }

// Identity returns the certificate of the listeners.
func (h *Hub) Identity(ctx context.Context) (tls.Certificate, error) {
	seed, err := auth.DerivedKey(ctx, h.store, h.sealer, "agents/ed25519", ed25519.SeedSize)
	if err != nil {
		return tls.Certificate{}, err
	}
	return protocol.Identity(ed25519.NewKeyFromSeed(seed))
}

// NoteListener records why this node does not listen for agents, or nil.
func (h *Hub) NoteListener(err error) { h.listenErr.Store(&err) }

// ListenerProblems returns what NoteListener has recorded.
func (h *Hub) ListenerProblems() []Problem {
	if h != nil {
		if err := h.listenErr.Load(); err != nil && *err != nil {
			return []Problem{{"this node does not listen for agents: " + (*err).Error(), "set agents.listen to a free address, and restart hcpd"}}
		}
	}
	return nil
}

func (h *Hub) unseal(ctx context.Context, kind persistence.RecordKind, id string, into any) error {
	sealed, err := h.store.Secret(ctx, secretName(kind, id))
	if err != nil {
		return err
	}
	plain, err := h.sealer.Open(sealed, secretName(kind, id))
	if err != nil {
		return err
	}
	return json.Unmarshal(plain, into)
}

// put stores a record with its secret part, unless its version has moved.
func (h *Hub) put(ctx context.Context, r persistence.Record, public, secret any, needs ...persistence.Reference) error {
	body, bodyErr := json.Marshal(public)
	plain, plainErr := json.Marshal(secret)
	sealed, err := h.sealer.Seal(plain, secretName(r.Kind, r.ID))
	if err := cmp.Or(bodyErr, plainErr, err); err != nil {
		return err
	}
	r.Body = body
	return h.store.Commit(ctx, persistence.Commit{
		Records: []persistence.RecordChange{{Record: r}},
		Secrets: []persistence.SecretChange{{Name: secretName(r.Kind, r.ID), Sealed: sealed}},
		Needs:   needs,
	})
}

// amend issues a new generation if edit changes anything, and returns the group afterwards.
func (h *Hub) amend(ctx context.Context, group string, edit func(*dossier, View) error) (View, error) {
	now := h.clock.Now()
	view, err := Look(ctx, h.store, group, now)
	var d dossier
	if err == nil && view.Exists() {
		err = h.unseal(ctx, recordGroup, group, &d)
	}
	if err != nil {
		return view, asStepError(err)
	}
	if d.Generation() != view.Generation() {
		return view, kind.Pending{}
	}
	before, _ := json.Marshal(d) // It was just decoded.
	if err := edit(&d, view); err != nil {
		return view, err
	}
	if after, err := json.Marshal(d); err != nil || bytes.Equal(before, after) {
		return view, err
	}
	d.advance(view)
	if err = h.put(ctx, persistence.Record{Kind: recordGroup, ID: group, Version: view.version}, d.roster, d); err == nil {
		view, err = Look(ctx, h.store, group, now)
	}
	return view, asStepError(err)
}

var errRestored = hcp.Errorf(hcp.CodeConflict, "members_ahead", "HCP's database was restored, and the members have newer settings").
	WithHint("check the settings, users and backups that HCP shows, and run reapply to put them in force")

// forget removes all that the hub has of a group, so that its agents are refused.
func (h *Hub) forget(ctx context.Context, group string) error {
	r, err := h.store.GetRecord(ctx, recordGroup, group)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return nil
	}
	members, listErr := h.store.ListRecords(ctx, recordMember, group)
	if err := cmp.Or(err, listErr); err != nil {
		return asStepError(err)
	}
	var c persistence.Commit
	for _, r := range append(members, r) {
		c.Records = append(c.Records, persistence.RecordChange{Record: r, Delete: true})
		c.Secrets = append(c.Secrets, persistence.SecretChange{Name: secretName(r.Kind, r.ID)})
	}
	return asStepError(h.store.Commit(ctx, c))
}

// asStepError has a step repeated after a lost race, and retried after another failure of the store.
func asStepError(err error) error {
	if _, isRefused := persistence.RefusalOf(err); isRefused {
		return kind.Pending{}
	} else if err != nil {
		return hcp.Errorf(hcp.CodeUnavailable, "store_unavailable", "the members' settings could not be read or saved").WithCause(err)
	}
	return nil
}

// Log returns the last lines that a member's engines have logged.
func (h *Hub) Log(ctx context.Context, group, member string) (lines []string, err error) {
	if err = h.unseal(ctx, recordMember, memberID(group, member), &lines); hcp.IsCode(err, hcp.CodeNotFound) {
		return nil, nil
	}
	return lines, err
}
