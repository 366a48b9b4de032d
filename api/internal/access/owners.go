package access

import (
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func (b binding) isOwner() bool {
	return b.Role == auth.ProjectOwner && b.Resource == "" && !b.isWithheld && !b.isUnreachable
}

// isLastingOwner excludes owners who cannot be relied on to manage the project: roles expire, and keys get lost.
func (b binding) isLastingOwner() bool {
	return b.isOwner() && b.ExpiresAt == nil && !strings.HasPrefix(b.Subject, hcp.ServiceAccountPrefix)
}

// checkOwnerRemains refuses to remove the last lasting owner, or the last owner of a project that has no lasting one.
func checkOwnerRemains(members []binding, isRemoved func(binding) bool) error {
	remaining := slices.DeleteFunc(slices.Clone(members), isRemoved)
	for _, counts := range []func(binding) bool{binding.isLastingOwner, binding.isOwner} {
		if slices.ContainsFunc(members, counts) && !slices.ContainsFunc(remaining, counts) {
			return hcp.Errorf(hcp.CodeConflict, "last_owner", "the project's last owner cannot be removed or demoted").
				WithHint("first grant " + auth.ProjectOwner + " to another user or group that can sign in, " +
					"for the whole project and without an expiry")
		}
	}
	return nil
}
