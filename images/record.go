package images

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/platform/correlate"
	"github.com/lotuscloud/hcp/persistence"
)

func decode(r persistence.Record) (hcp.Image, error) {
	var i hcp.Image
	if err := json.Unmarshal(r.Body, &i); err != nil {
		return i, hcp.Errorf(hcp.CodeInternal, "bad_record", "cannot decode an image record").WithCause(err)
	}
	return i, nil
}

func (k *Keeper) list(ctx context.Context) ([]hcp.Image, error) {
	before := k.deps.Clock.Now()
	rows, err := k.deps.Store.ListRecords(ctx, persistence.RecordImage, "")
	if err != nil {
		return nil, err
	}
	all := make([]hcp.Image, 0, len(rows))
	for _, r := range rows {
		i, err := decode(r)
		if err != nil {
			return nil, err
		}
		k.noteRead(i, before)
		all = append(all, i)
	}
	return all, nil
}

func (k *Keeper) get(ctx context.Context, id hcp.ImageID) (hcp.Image, error) {
	before := k.deps.Clock.Now()
	r, err := k.deps.Store.GetRecord(ctx, persistence.RecordImage, string(id))
	if err != nil {
		return hcp.Image{}, err
	}
	i, err := decode(r)
	if err == nil {
		k.noteRead(i, before)
	}
	return i, err
}

// errSame ends a change that has nothing to change.
var errSame = errors.New("nothing changes")

// storeWithin bounds one change of a record.
const storeWithin = 30 * time.Second

// change writes what f makes of the record as it is now. Others change it, too: f is
// called again on what they made of it. It goes through although ctx ends, so that what
// was done is known. isNews tells everybody who watches events.
func (k *Keeper) change(ctx context.Context, id hcp.ImageID, isNews bool, f func(*hcp.Image) error) (hcp.Image, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), storeWithin)
	defer cancel()
	for {
		r, err := k.deps.Store.GetRecord(ctx, persistence.RecordImage, string(id))
		if err != nil {
			return hcp.Image{}, err
		}
		i, err := decode(r)
		if err != nil {
			return i, err
		}
		if err := f(&i); err != nil {
			if errors.Is(err, errSame) {
				err = nil
			}
			return i, err
		}
		var c persistence.Commit
		movesName := i.CanTakeName()
		if movesName {
			i.ClaimsName = false
			if c.Records, err = k.takeName(ctx, &r, i); err != nil {
				return i, err
			}
		}
		if r.Body, err = json.Marshal(i); err != nil {
			return i, err
		}
		c.Records = append(c.Records, persistence.RecordChange{Record: r})
		if isNews || movesName {
			for _, changed := range c.Records {
				c.Events = append(c.Events, hcp.Event{ID: hcp.EventID(k.deps.NewID(hcp.KindEvent)), Type: hcp.EventResourceUpdated,
					Subject: hcp.LRNOf("image", changed.ID), Actor: "hcp", Time: k.deps.Clock.Now(), TraceID: correlate.From(ctx).Trace})
			}
		}
		err = k.deps.Store.Commit(ctx, c)
		refusal, isRefused := persistence.RefusalOf(err)
		switch {
		case err == nil:
			return i, nil
		case isRefused && (refusal.Kind == persistence.RefusedVersion || refusal.Kind == persistence.RefusedName), errors.Is(err, persistence.ErrUnknownOutcome):
			if !k.pause(ctx, 20*time.Millisecond) {
				return i, err
			}
		default:
			return i, err
		}
	}
}

// advance applies the next step of an import, unless the import has ended.
func (k *Keeper) advance(ctx context.Context, id hcp.ImageID, step func(*hcp.Image)) error {
	defer k.Wake()
	_, err := k.change(ctx, id, true, func(i *hcp.Image) error {
		if i.State != hcp.ImageImporting || i.File == nil {
			return notImporting(*i)
		}
		step(i)
		return k.chooseClusters(ctx, i)
	})
	return err
}

// activate ends an import with a disk file of that size.
func activate(i *hcp.Image, size int64, disk content) {
	i.State, i.File = hcp.ImageActive, &hcp.ImageFile{Node: i.File.Node, Size: size, Offset: size, Format: disk.format,
		ToAllClusters: i.File.ToAllClusters && disk.format == hcp.FormatISO} // The request chose the clusters for a disk.
	i.MinDisk = max(i.MinDisk, int((disk.capacity+1<<30-1)>>30))
}

// fail ends the import of an image, and removes what came of its file. It leaves an import alone that has succeeded meanwhile.
func (k *Keeper) fail(ctx context.Context, id hcp.ImageID, why *hcp.Error) {
	i, err := k.change(ctx, id, true, func(i *hcp.Image) error {
		if i.State != hcp.ImageImporting {
			return errSame
		}
		i.State, i.Fault, i.File, i.Copies = hcp.ImageFailed, why.Fault(), nil, nil
		return nil
	})
	if err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
		k.deps.Log.Warn("cannot record a failed image import", "image", id, "why", why.Message, "err", err)
		return
	}
	if err == nil && i.State != hcp.ImageFailed {
		return
	}
	k.deps.Log.Info("image import failed", "image", id, "why", why.Message, "cause", why.Err)
	if k.deps.Peers == nil && !k.keepsOrphans() { // Otherwise tidy does it: a restored store can take a whole file for a part.
		k.discard(ctx, id)
	}
}
