package servicevms

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
	"github.com/lotuscloud/hcp/persistence"
)

const (
	// heartbeatEvery is how often a report is stored although it has not changed.
	heartbeatEvery = 15 * time.Second
	// commitPause bounds the commits that one member can cause. Its next request repeats what was left out.
	commitPause = 250 * time.Millisecond
)

// ErrNoMember is the one answer to an unknown group or member, a wrong token and a wrong key.
var ErrNoMember = errors.New("this VM is not a member, or not yet")

// Sync handles the request of the agent that has a key. It returns the agent's document, or nil if it needs none.
func (h *Hub) Sync(ctx context.Context, key string, in protocol.Sync) (*protocol.Document, error) {
	r, err := h.authenticate(ctx, in)
	if err != nil {
		return nil, err
	}
	document, err := h.exchange(ctx, r, key, in)
	if err != nil { // The group may have been deleted meanwhile.
		if _, authErr := h.authenticate(ctx, in); errors.Is(authErr, ErrNoMember) {
			return nil, ErrNoMember
		}
	}
	return document, err
}

// authenticate returns the roster in which the sender has a seat.
func (h *Hub) authenticate(ctx context.Context, in protocol.Sync) (roster, error) {
	if !word.MatchString(in.Group) || !word.MatchString(in.Member) {
		return roster{}, ErrNoMember
	}
	r, _, err := read[roster](ctx, h.store, recordGroup, in.Group)
	if err == nil && r.seatOf(in.Member).TokenHash != hashOf(in.Token) {
		return roster{}, ErrNoMember
	}
	return r, err
}

func (h *Hub) exchange(ctx context.Context, r roster, key string, in protocol.Sync) (*protocol.Document, error) {
	own := r.seatOf(in.Member)
	if err := h.record(ctx, own, key, in); err != nil {
		return nil, err
	}
	if in.Report.Received == r.Generation() || !r.descendsFrom(in.Report.Received) {
		return nil, nil
	}
	// A member that has missed the lost changes would revert them once it leads.
	if view, err := Look(ctx, h.store, in.Group, h.clock.Now()); err != nil || view.IsAhead() {
		return nil, err
	}
	var d dossier
	if err := h.unseal(ctx, recordGroup, in.Group, &d); err != nil || d.Generation() != r.Generation() { // The seat may have a new VM.
		return nil, err
	}
	return d.documentOf(in.Group, own), nil
}

// record binds a VM to the first key that has its token, and stores the report if that is due.
func (h *Hub) record(ctx context.Context, own seat, key string, in protocol.Sync) error {
	id, now := memberID(in.Group, in.Member), h.clock.Now()
	c, version, err := read[contact](ctx, h.store, recordMember, id)
	report, log := cleaned(in.Report)
	switch age := now.Sub(c.At).Abs(); {
	case err != nil:
		return err
	case c.VM != own.VM:
		c = contact{VM: own.VM, Key: key}
	case c.Key != key:
		return ErrNoMember
	case age < commitPause, age < heartbeatEvery && isSame(c.Report, report):
		return nil
	}
	if report.Metrics[protocol.MetricProgress] > c.Report.Metrics[protocol.MetricProgress] {
		c.MovedAt = now
	}
	c.At, c.Report = now, report
	const notable = 64 << 20
	if used := report.Metrics[protocol.MetricDiskUsedBytes]; used > c.MovedTo+notable {
		c.MovedAt, c.MovedTo = now, used
	}
	record := persistence.Record{Kind: recordMember, ID: id, Parent: in.Group, Version: version}
	return h.put(ctx, record, c, log, persistence.Reference{Kind: recordGroup, ID: in.Group})
}

func (d dossier) documentOf(group string, own seat) *protocol.Document {
	pair := d.Certificates[own.Name]
	document := &protocol.Document{
		Version:      protocol.Version,
		Generation:   d.Generation(),
		Group:        group,
		Service:      d.Service,
		Member:       own.Name,
		Network:      own.Network,
		VolumeSerial: own.VolumeSerial,
		TLS:          protocol.TLS{CA: d.Authority.Certificate, Certificate: pair.Certificate, Key: pair.Key},
		Secret:       d.Secret,
		ObjectStore:  d.ObjectStore,
		Config:       d.Config,
	}
	for _, s := range d.Seats {
		document.Peers = append(document.Peers, protocol.Peer{Name: s.Name, Address: s.address()})
	}
	return document
}

func (s seat) address() string {
	ip, _, _ := strings.Cut(s.Network.Address, "/")
	return ip
}

func hashOf(token string) string {
	sum := sha256.Sum256([]byte(token))
	return hex.EncodeToString(sum[:])
}

func isSame(a, b protocol.Report) bool {
	a.Metrics, b.Metrics = nil, nil
	first, _ := json.Marshal(a) // Both were decoded from JSON.
	second, _ := json.Marshal(b)
	return bytes.Equal(first, second)
}

var word = regexp.MustCompile(`^[a-z][a-z0-9_-]{0,62}$`)

// cleaned bounds a report, and takes its log out.
func cleaned(r protocol.Report) (_ protocol.Report, log []string) {
	const maxConditions, maxMetrics, maxRanges, maxStatusBytes = 8, 32, 128, 160 << 10
	for _, line := range r.Log[max(len(r.Log)-protocol.MaxLogLines, 0):] {
		log = append(log, Printable(line))
	}
	r.Log, r.Rejection = nil, Printable(r.Rejection)
	r.Unreachable = slices.DeleteFunc(r.Unreachable[:min(len(r.Unreachable), MaxMembers)], func(s string) bool { return !word.MatchString(s) })
	r.AllowedCIDRs = slices.DeleteFunc(slices.Clone(r.AllowedCIDRs[:min(len(r.AllowedCIDRs), maxRanges)]), func(text string) bool {
		_, err := netip.ParsePrefix(text)
		return err != nil
	})
	r.Conditions = r.Conditions[:min(len(r.Conditions), maxConditions)]
	for i, c := range r.Conditions {
		if !word.MatchString(c.Type) || !word.MatchString(c.Reason) {
			c.Type, c.Reason = "member_fault", "unknown"
		}
		c.Message = Printable(c.Message)
		r.Conditions[i] = c
	}
	maps.DeleteFunc(r.Metrics, func(name string, _ int64) bool { return !word.MatchString(name) || len(r.Metrics) > maxMetrics })
	if len(r.Status) > maxStatusBytes {
		r.Status = nil
	}
	return r, log
}

// Printable shortens a text from a guest, and replaces what a terminal would interpret.
func Printable(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, text[:min(len(text), protocol.MaxTextBytes)])
}
