package region

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// RecordLocalSubject is an hcp.Subject with what only this region knows of the subject of that name: that it is disabled
// here, its break-glass access, and logouts that the home region does not have yet.
const RecordLocalSubject persistence.RecordKind = "local_subject"

// MaxRevoked bounds a subject's list of single tokens.
const MaxRevoked = 500

// KeepsLocal reports whether this installation can have a local record of the subject beside the shared one.
func (s State) KeepsLocal(subject string) bool { return s.IsJoined() && subject != Admin }

// ReadSubject returns the record of that kind and name with its version. Both are zero if there is none.
func ReadSubject(ctx context.Context, store persistence.Catalogue, kind persistence.RecordKind, name string) (hcp.Subject, int64, error) {
	var subject hcp.Subject
	r, err := store.GetRecord(ctx, kind, name)
	if hcp.IsCode(err, hcp.CodeNotFound) || err == nil && r.Name != name { // An ID is nobody's subject.
		return subject, 0, nil
	}
	if err == nil {
		err = json.Unmarshal(r.Body, &subject)
	}
	return subject, r.Version, err
}

// SaveSubject returns the change that stores a record of that kind in place of the version.
func SaveSubject(kind persistence.RecordKind, subject hcp.Subject, version int64) persistence.RecordChange {
	change := Put(kind, subject.ID, version, subject)
	change.Name, change.Parent = subject.Name, string(subject.Project)
	return change
}

// Restrict returns the subject with everything revoked that the other record revokes.
func Restrict(subject, other hcp.Subject) hcp.Subject {
	subject.Disabled = subject.Disabled || other.Disabled
	if other.TokensFrom.After(subject.TokensFrom) {
		subject.TokensFrom = other.TokensFrom
	}
	subject.Revoked = slices.Concat(subject.Revoked, Unknown(subject, other.Revoked))
	return subject
}

// Unknown returns those of the revoked tokens that the subject's record does not list.
func Unknown(subject hcp.Subject, revoked []hcp.RevokedToken) []hcp.RevokedToken {
	return slices.DeleteFunc(slices.Clone(revoked), func(r hcp.RevokedToken) bool {
		return slices.ContainsFunc(subject.Revoked, func(known hcp.RevokedToken) bool { return known.Sum == r.Sum })
	})
}

// Revoke adds tokens to the subject's list, and drops those that have expired. A subject who logs out more often than
// the list allows is logged out everywhere.
func Revoke(subject *hcp.Subject, now time.Time, tokens ...hcp.RevokedToken) {
	subject.Revoked = append(subject.Revoked, Unknown(*subject, tokens)...)
	subject.Revoked = slices.DeleteFunc(subject.Revoked, func(r hcp.RevokedToken) bool { return now.After(r.Until) })
	if len(subject.Revoked) > MaxRevoked {
		subject.Revoked, subject.TokensFrom = nil, now
	}
}
