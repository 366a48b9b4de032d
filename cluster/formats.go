package cluster

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
	"github.com/lotuscloud/hcp/persistence"
)

const (
	formatsInterval = 2 * time.Second
	formatsRetry    = 10 * time.Millisecond
	// joinWithin is how long the entry of a node that has no member row is kept.
	joinWithin = time.Hour
)

// FormatSwitchDeps configure a FormatSwitch.
type FormatSwitchDeps struct {
	Store persistence.Store
	Clock clock.Clock
	NewID func(hcp.IDKind) string
	Log   *slog.Logger

	// InstallationID is stored if the store has none.
	InstallationID string
	Node, Version  string
	Formats        []hcp.Format // that this node supports
	Hold           bool         // keeps further formats from being enabled
	// IsAlone says that the store's own lock keeps other nodes out, so that their rows mean nothing.
	IsAlone bool
}

// FormatSwitch maintains the installation's record. It advertises the formats of this node and enables
// those that all nodes support. Both are compare-and-set updates of that one record, so a format is
// never enabled while a node that lacks it is being admitted.
type FormatSwitch struct {
	deps    FormatSwitchDeps
	entry   hcp.NodeFormats
	current atomic.Pointer[hcp.Installation]
}

// AdmitFormats advertises the node's formats before it joins. It fails if the node lacks an enabled one.
func AdmitFormats(ctx context.Context, deps FormatSwitchDeps) (*FormatSwitch, error) {
	s := &FormatSwitch{deps: deps,
		entry: hcp.NodeFormats{Version: deps.Version, Formats: deps.Formats, Hold: deps.Hold, StartedAt: deps.Clock.Now().UTC()}}
	return s, s.update(ctx, func(inst *hcp.Installation) error {
		for _, f := range slices.Sorted(maps.Keys(inst.Formats)) {
			if !slices.Contains(deps.Formats, f) {
				return hcp.Errorf(hcp.CodeUnavailable, "format_unsupported",
					"this installation has enabled the format %s, which hcpd %s does not support", f, deps.Version).
					WithHint("install the newer release again, or restore a backup from before the upgrade")
			}
		}
		return nil
	})
}

// Installation returns the record as this node last read it. The caller must not change its maps.
func (s *FormatSwitch) Installation() hcp.Installation { return *s.current.Load() }

// Start syncs once and then in the background, until stop is called.
func (s *FormatSwitch) Start(ctx context.Context, self func() Node) (stop func()) {
	sync := func(ctx context.Context) {
		if err := s.Sync(ctx, self().Incarnation); ctx.Err() == nil {
			faultlog.Warn(s.deps.Log, err, "failed to update the enabled formats")
		}
	}
	sync(ctx)
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for wait(ctx, s.deps.Clock, formatsInterval) {
			sync(ctx)
		}
	}()
	return func() { cancel(); <-done }
}

// Sync advertises the node's formats under its incarnation, and enables those that all nodes support.
// It does nothing while the node is not a member.
func (s *FormatSwitch) Sync(ctx context.Context, incarnation int64) error {
	if incarnation == 0 {
		return nil
	}
	s.entry.Incarnation = incarnation
	before := s.Installation()
	if err := s.update(ctx, func(inst *hcp.Installation) error { return s.enable(ctx, inst) }); err != nil {
		return err
	}
	if enabled := slices.DeleteFunc(slices.Sorted(maps.Keys(s.Installation().Formats)), before.FormatEnabled); len(enabled) > 0 {
		s.deps.Log.Info("all nodes support new formats; they are now enabled", "formats", enabled)
	}
	if store, ok := s.deps.Store.(formatUser); ok {
		return store.UseFormats(ctx, s.Installation())
	}
	return nil
}

// formatUser is a store whose rows depend on the enabled formats.
type formatUser interface {
	UseFormats(context.Context, hcp.Installation) error
}

func (s *FormatSwitch) enable(ctx context.Context, inst *hcp.Installation) error {
	members, err := s.deps.Store.ListMembers(ctx)
	if err != nil {
		return err
	}
	now := s.deps.Clock.Now().UTC()
	isFormer := func(name string) bool { return s.deps.IsAlone && name != s.deps.Node }
	members = slices.DeleteFunc(members, func(m persistence.Member) bool { return isFormer(m.Node) })
	maps.DeleteFunc(inst.Nodes, func(name string, n hcp.NodeFormats) bool {
		hasRow := slices.ContainsFunc(members, func(m persistence.Member) bool { return m.Node == name })
		isJoining := n.Incarnation == 0 && now.Sub(n.StartedAt) < joinWithin
		return isFormer(name) || !hasRow && !isJoining && name != s.deps.Node
	})
	for _, f := range s.deps.Formats {
		if inst.FormatEnabled(f) || len(persistence.FormatWaitsFor(f, *inst, members)) > 0 {
			continue
		}
		inst.Formats[f] = now
		if f != hcp.FormatInstallationID {
			continue
		}
		clusters, err := s.deps.Store.ListClusters(ctx)
		if err != nil {
			return err
		}
		// The store may be a restored backup, so markers without an ID can be ours up to this moment.
		if len(clusters) > 0 {
			inst.LegacyMarkersUntil = hcp.VMID(s.deps.NewID(hcp.KindVM))
		}
	}
	return nil
}

// update stores the record with this node's entry and the given change, unless that changes nothing.
func (s *FormatSwitch) update(ctx context.Context, change func(*hcp.Installation) error) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		err := s.tryUpdate(ctx, change)
		refusal, isRefused := persistence.RefusalOf(err)
		isRace := isRefused && refusal.Kind == persistence.RefusedVersion
		// A start does not fail because the store is slow for a moment.
		if !isRace && !errors.Is(err, persistence.ErrUnknownOutcome) || !wait(ctx, s.deps.Clock, formatsRetry) {
			return err
		}
	}
}

func (s *FormatSwitch) tryUpdate(ctx context.Context, change func(*hcp.Installation) error) error {
	inst, record, err := persistence.ReadInstallation(ctx, s.deps.Store)
	if err != nil {
		return err
	}
	stored, err := json.Marshal(inst) // The body may have fields of a later release.
	if err != nil {
		return err
	}
	inst.ID = cmp.Or(inst.ID, s.deps.InstallationID)
	if inst.Formats == nil {
		inst.Formats = map[hcp.Format]time.Time{}
	}
	if inst.Nodes == nil {
		inst.Nodes = map[string]hcp.NodeFormats{}
	}
	inst.Nodes[s.deps.Node] = s.entry
	if err := change(&inst); err != nil {
		return err
	}
	if record.Body, err = json.Marshal(inst); err != nil {
		return err
	}
	if !bytes.Equal(record.Body, stored) {
		if err := s.deps.Store.Commit(ctx, persistence.Commit{Records: []persistence.RecordChange{{Record: record}}}); err != nil {
			return err
		}
	}
	s.current.Store(&inst)
	return nil
}
