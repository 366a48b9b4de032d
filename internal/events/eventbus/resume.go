package eventbus

import (
	"context"
	"encoding/json"
	"errors"
	"sort"
	"strconv"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
	"github.com/lotuscloud/hcp/transport"
)

// minMessageSize is less than any event takes in the stream.
const minMessageSize = 400

// logBounds are the positions that the database has. If it has none, first is last+1.
type logBounds struct {
	generation  string
	first, last int64
}

func (d Deps) bounds(ctx context.Context) (b logBounds, err error) {
	if b.generation, err = d.Store.Generation(ctx); err != nil {
		return b, err
	}
	if b.first, err = d.Store.FirstPosition(ctx); err != nil {
		return b, err
	}
	b.last, err = d.Store.LastPosition(ctx)
	return b, err
}

// resume sets the cursor to the end of the stream. It creates the stream or updates its settings if necessary.
func (p *publisher) resume(ctx context.Context) error {
	state, err := p.Stream.State(ctx)
	if errors.Is(err, transport.ErrNotInStream) {
		if err = p.create(ctx); err == nil {
			state, err = p.Stream.State(ctx)
		}
	}
	if err != nil {
		return err
	}
	stored, err := p.metadataOf(state)
	if err != nil {
		return err
	}
	log, err := p.bounds(ctx) // It is read second, so that it includes what another leader has just published.
	if err != nil {
		return err
	}
	meta, wanted := stored, p.wantedLimits()
	if stored.Installation == "" { // An operator created the stream, and chose its limits.
		meta = metadata{Installation: p.Installation, Applied: limits(wanted)}
		if meta.Origin, err = p.adopt(ctx, state, log); err != nil {
			return err
		}
	}
	pos, err := p.lastPublished(ctx, state, meta.Origin, log)
	if err != nil {
		return err
	}
	if pos < log.first-1 {
		meta.Gap, pos = gap{From: pos + 1, To: log.first - 1, Time: p.Node.Clock.Now()}, log.first-1
		p.Node.Log.Error("events were purged before they reached the event bus", "from", meta.Gap.From, "to", meta.Gap.To)
	}
	p.cursor, p.maxSize = cursor{log.generation, state.LastSeq, pos}, state.MaxMessageSize
	if meta.Origin.at(state.LastSeq) != p.cursor {
		meta.Origin = p.cursor
	}
	if meta != stored {
		return p.Stream.Update(ctx, state, state.Limits, meta.encode())
	}
	if meta.Applied != limits(wanted) { // A failure must not stop publishing. The monitor reports it.
		meta.Applied = limits(wanted)
		faultlog.Warn(p.Node.Log, p.Stream.Update(ctx, state, wanted, meta.encode()), "failed to apply the events.* settings to the stream")
	}
	return nil
}

// create makes sequence numbers equal to positions, so that those that subscribers have saved stay valid after a wipe.
func (p *publisher) create(ctx context.Context) error {
	log, err := p.bounds(ctx)
	if err != nil {
		return err
	}
	wanted := p.wantedLimits()
	pos, err := p.beforeRetention(ctx, wanted, log)
	if err != nil {
		return err
	}
	create := func(l transport.StreamLimits) error {
		meta := metadata{Installation: p.Installation, Origin: cursor{log.generation, uint64(pos), pos}, Applied: limits(l)}
		return p.Stream.Create(ctx, uint64(pos)+1, l, meta.encode())
	}
	if err = create(wanted); err != nil && wanted.Replicas > 2 { // A server may be down or not yet upgraded. resume adds it later.
		wanted.Replicas--
		return create(wanted)
	}
	return err
}

// adopt derives the origin of a stream without metadata from its last message.
func (p *publisher) adopt(ctx context.Context, state transport.StreamState, log logBounds) (cursor, error) {
	last, err := p.published(ctx, state.LastSeq)
	if errors.Is(err, transport.ErrNotInStream) {
		return cursor{Seq: state.LastSeq}, nil
	}
	if err != nil {
		return cursor{}, err
	}
	if log.first <= last.Position && last.Position <= log.last {
		if e, err := p.event(ctx, last.Position); err != nil || e.ID == last.ID {
			return cursor{log.generation, state.LastSeq, last.Position}, err
		}
	}
	return cursor{}, foreignStream("has messages that are not events of this installation")
}

// lastPublished returns the position up to which the stream has the events of this database. The origin predicts
// it, and the IDs of the messages confirm it. They differ after a restore, or if somebody else wrote to the stream.
func (p *publisher) lastPublished(ctx context.Context, state transport.StreamState, origin cursor, log logBounds) (int64, error) {
	end := origin.at(state.LastSeq).Position
	isSameLog := origin.Generation == log.generation && origin.Seq <= state.LastSeq && end <= log.last
	from, to := max(origin.Position+1, origin.at(state.FirstSeq).Position, log.first), min(end, log.last)
	if from > to && isSameLog { // The messages have expired or the events are purged.
		return end, nil
	}
	differs := func(pos int64) (bool, error) {
		m, err := p.published(ctx, origin.Seq+uint64(pos-origin.Position))
		if errors.Is(err, transport.ErrNotInStream) {
			return !isSameLog, nil
		}
		if err != nil {
			return false, err
		}
		e, err := p.event(ctx, pos)
		return e.ID != m.ID, err
	}
	if from <= to {
		if isDifferent, err := differs(to); err != nil || !isDifferent {
			return to, err
		}
		if first, err := search(from, to, differs); err != nil || first > from || isSameLog {
			return first - 1, err
		}
	}
	return p.beforeRetention(ctx, state.Limits, log) // Duplicates are better than a gap.
}

// beforeRetention returns the last position that is too old for a stream with these limits.
func (p *publisher) beforeRetention(ctx context.Context, l transport.StreamLimits, log logBounds) (int64, error) {
	from := log.first
	if l.MaxBytes > 0 {
		from = max(from, log.last+1-l.MaxBytes/minMessageSize)
	}
	if l.MaxAge == 0 {
		return from - 1, nil
	}
	oldest := p.Node.Clock.Now().Add(-l.MaxAge)
	first, err := search(from, log.last, func(pos int64) (bool, error) {
		e, err := p.event(ctx, pos)
		return e.Time.IsZero() || e.Time.After(oldest), err
	})
	return first - 1, err
}

// publishedEvent identifies the event in a message. It is zero for a message that is no event.
type publishedEvent struct {
	ID       hcp.EventID
	Position int64
}

func (p *publisher) published(ctx context.Context, seq uint64) (publishedEvent, error) {
	if seq == 0 {
		return publishedEvent{}, transport.ErrNotInStream
	}
	data, err := p.Stream.Message(ctx, seq)
	var e v1.CloudEvent
	if err != nil || json.Unmarshal(data, &e) != nil {
		return publishedEvent{}, err
	}
	pos, _ := strconv.ParseInt(e.Sequence, 10, 64)
	return publishedEvent{e.ID, pos}, nil
}

// search returns the first position in [from, to] from which on isTrue holds, or to+1.
func search(from, to int64, isTrue func(pos int64) (bool, error)) (first int64, err error) {
	n := sort.Search(int(to-from+1), func(i int) (is bool) {
		if err == nil {
			is, err = isTrue(from + int64(i))
		}
		return is
	})
	return from + int64(n), err
}
