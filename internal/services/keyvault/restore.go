package keyvault

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/engine/selfservice"
	"github.com/lotuscloud/hcp/persistence"
)

const recordReview persistence.RecordKind = "keyvault_review"

const reviewID = "keyvault-review"

// purgeGrace is how long after a review a deleted key or secret from the backup can still be undeleted.
const purgeGrace = 7 * day

// review says that an operator has reviewed the restore that ended at ResumedAt.
type review struct {
	ResumedAt time.Time `json:"resumed_at"`
	At        time.Time `json:"at"`
	// Uncovered is selfservice.Withheld.Uncovered at that time.
	Uncovered int `json:"uncovered,omitempty"`
}

// Restore is the latest restore of the store. The store cannot know what happened after its backup, so every key and secret
// that it had may have lost versions, or have been disabled, deleted or undeleted. It is zero if there has been none.
type Restore struct {
	// At is when observe mode ended, or began if it has not ended.
	At          time.Time
	isObserving bool

	withheld selfservice.Withheld
	review   review
	version  int64
}

// ReadRestore returns the latest restore.
func ReadRestore(ctx context.Context, store persistence.Catalogue) (r Restore, _ error) {
	// The freeze is read first, because the commit that deletes it records the resume.
	freezes, err := persistence.ReadRecords[hcp.Freeze](ctx, store, persistence.RecordFreeze, "")
	if err != nil {
		return r, err
	}
	if f := hcp.Freezes(freezes).Observing(); f != nil {
		r.At, r.isObserving = f.Since, true
	} else {
		resume, err := catalog.LastResume(ctx, store)
		if err != nil || resume.At.IsZero() {
			return r, err
		}
		r.At = resume.At
	}
	if r.withheld, err = selfservice.ReadWithheld(ctx, store); err != nil {
		return r, err
	}
	record, err := store.GetRecord(ctx, recordReview, reviewID)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return r, nil
	} else if err != nil {
		return r, err
	}
	r.version = record.Version
	err = json.Unmarshal(record.Body, &r.review)
	return r, err
}

func (r Restore) isReviewed() bool { return !r.isObserving && r.review.ResumedAt.Equal(r.At) }

// had reports whether the backup had a resource. Nothing can be created in observe mode, and the resume is dated
// after all that the store has, even if the clock is behind.
func (r Restore) had(m resource.Meta) bool { return r.isObserving || m.CreatedAt.Before(r.At) }

// Doubts reports whether a resource is from the backup, and no operator has reviewed that yet.
func (r Restore) Doubts(m resource.Meta) bool { return r.had(m) && !r.isReviewed() }

// Withholds reports whether a resource cannot be used, because no journal has told what was revoked after its backup.
func (r Restore) Withholds(m resource.Meta) bool {
	return r.had(m) && (r.withheld.IsUncovered() || r.review.Uncovered < r.withheld.Uncovered)
}

// Review returns the change that records an operator's review.
func (r Restore) Review(now time.Time) persistence.RecordChange {
	body, _ := json.Marshal(review{ResumedAt: r.At, At: now, Uncovered: r.withheld.Uncovered}) // Times always encode.
	return persistence.RecordChange{Record: persistence.Record{Kind: recordReview, ID: reviewID, Version: r.version, Body: body}}
}

// mayPurge holds a deleted resource from the backup. It may have been undeleted since, or be needed by a volume that the
// store does not know yet.
func (r Restore) mayPurge(d kind.Deleted, now time.Time) bool {
	isHeld := r.had(d.Resource.Meta) && (!r.isReviewed() || now.Before(r.review.At.Add(purgeGrace)))
	return !isHeld && !now.Before(d.PurgeAt)
}

// Doubted is a key or a secret that a Restore doubts.
type Doubted struct {
	resource.Resource
	IsDeleted bool
}

// ListDoubted returns what the restore doubts in all projects, including the deleted keys and secrets.
func (r Restore) ListDoubted(ctx context.Context, store persistence.Store) (all []Doubted, _ error) {
	if r.isReviewed() {
		return nil, nil
	}
	for _, name := range []string{KindKey, KindSecret} {
		live, err := kind.List[json.RawMessage, json.RawMessage](ctx, store, persistence.ResourceFilter{AllProjects: true, Kind: name})
		if err != nil {
			return nil, err
		}
		for _, o := range live {
			all = append(all, Doubted{Resource: resource.Resource{Meta: o.Meta, Spec: o.Spec, Status: o.Status}})
		}
		deleted, err := kind.ListDeleted(ctx, store, "", name)
		if err != nil {
			return nil, err
		}
		for _, d := range deleted {
			all = append(all, Doubted{d.Resource, true})
		}
	}
	return slices.DeleteFunc(all, func(d Doubted) bool { return !r.had(d.Meta) }), nil
}

// Describe tells an operator what the backup had of a key or a secret. Versions that were added since do not count.
func (r Restore) Describe(ctx context.Context, keys *Keyring, d Doubted) (v1.RestoredItem, error) {
	item := v1.RestoredItem{Kind: d.Kind, ID: d.ID, Name: d.Name, Project: d.Project, Owner: d.Owner, State: "enabled"}
	note := func(version int, createdAt time.Time) {
		if r.isObserving || createdAt.Before(r.At) {
			item.Version, item.VersionCreatedAt = version, createdAt
		}
	}
	if d.IsDeleted {
		item.State = "deleted"
	}
	if d.Kind == KindSecret {
		s, err := kind.Decode[SecretSpec, SecretStatus](d.Resource)
		for _, v := range s.Status.Versions {
			note(v.Version, instant(v.CreatedAt))
		}
		return item, err
	}
	k, err := kind.Decode[KeySpec, KeyStatus](d.Resource)
	if err != nil {
		return item, err
	}
	versions, err := keys.versions(ctx, k)
	if err != nil {
		return item, err
	}
	for _, v := range upToLatest(versions, k) {
		note(v.number, v.CreatedAt)
	}
	if k.Status.Disabled && !d.IsDeleted {
		item.State = "disabled"
	}
	item.RotationWasDue = k.Spec.dueSince(item.VersionCreatedAt, r.At) > k.Spec.spares()
	return item, nil
}
