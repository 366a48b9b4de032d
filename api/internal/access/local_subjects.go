package access

import (
	"cmp"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

// changeLocally is changeSubject for what concerns only this region. Outside a cloud, the two are the same.
func changeLocally(s *rest.Server, c *rest.Call, name string, alter func(*hcp.Subject) (rest.Change, error)) (rest.Answer, error) {
	cloud, err := region.Read(c.Ctx, s.Store)
	switch {
	case err != nil:
		return rest.Answer{}, err
	case !cloud.KeepsLocal(name):
		return changeSubject(s, c, name, alter)
	}
	return changeSubjectIn(s, c, region.RecordLocalSubject, name, alter)
}

// regionalUserView shows a user's shared and local record as one. Either may be zero.
func regionalUserView(shared, local hcp.Subject) v1.User {
	if shared.ID == "" {
		shared = hcp.Subject{ID: local.ID, Name: local.Name, Kind: local.Kind, CreatedAt: local.CreatedAt}
	}
	user := userView(region.Restrict(shared, local))
	user.Disabled, user.DisabledLocally, user.Reason = shared.Disabled, local.Disabled, cmp.Or(shared.Reason, local.Reason)
	return user
}

// userWith shows a user of whom the caller has one record, which is the local one if isLocal and there can be one.
func userWith(s *rest.Server, c *rest.Call, sub hcp.Subject, isLocal bool) (v1.User, error) {
	cloud, err := region.Read(c.Ctx, s.Store)
	if err != nil || !cloud.KeepsLocal(sub.Name) {
		return userView(sub), err
	}
	if isLocal {
		shared, _, err := region.ReadSubject(c.Ctx, s.Store, persistence.RecordSubject, sub.Name)
		return regionalUserView(shared, sub), err
	}
	local, _, err := region.ReadSubject(c.Ctx, s.Store, region.RecordLocalSubject, sub.Name)
	return regionalUserView(sub, local), err
}

// stillDisabled warns if a user who was enabled in one record is disabled in the other.
func stillDisabled(in v1.UpdateUser, user v1.User) []string {
	switch {
	case in.Disabled == nil || *in.Disabled:
		return nil
	case user.DisabledLocally:
		return []string{"the user is still disabled in this region; repeat the change with --local"}
	case user.Disabled:
		return []string{"the user is still disabled in all regions; repeat the change without --local"}
	}
	return nil
}

// withLocalRecords returns one record for each subject, and the function that shows it.
func withLocalRecords(shared, locals []persistence.Record) ([]persistence.Record, func(hcp.Subject) v1.User, error) {
	isShared := map[string]bool{}
	for _, r := range shared {
		isShared[r.Name] = true
	}
	byName := map[string]hcp.Subject{}
	for _, r := range locals {
		local, err := rest.Decoded[hcp.Subject](r)
		if err != nil {
			return nil, nil, err
		}
		byName[r.Name] = local
		if !isShared[r.Name] {
			shared = append(shared, r)
		}
	}
	return shared, func(sub hcp.Subject) v1.User {
		if !isShared[sub.Name] {
			return regionalUserView(hcp.Subject{}, sub)
		}
		return regionalUserView(sub, byName[sub.Name])
	}, nil
}
