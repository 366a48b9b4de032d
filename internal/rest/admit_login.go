package rest

import (
	"strconv"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// applyLoginTime dates a refreshed token back to its login, so that a refresh does not undo a logout of all the
// user's tokens. The header can only make a token older, and so it needs no proof.
func (c *Call) applyLoginTime() error {
	header := c.HTTP.Get(v1.LoginTimeHeader)
	if header == "" {
		return nil
	}
	seconds, err := strconv.ParseUint(header, 10, 40)
	if err != nil {
		return hcp.Errorf(hcp.CodeInvalidRequest, "bad_login_time", "the %s header must be a time in Unix seconds", v1.LoginTimeHeader)
	}
	if at := time.Unix(int64(seconds), 0).UTC(); at.Before(c.Identity.IssuedAt) {
		c.Identity.IssuedAt = at
	}
	return nil
}

// withGroupsWarning adds a hint to a denial that ignored groups may have caused. The hint depends only on the
// token, so a foreign project still looks the same as one that does not exist.
func (c *Call) withGroupsWarning(err error) error {
	if c.Identity.GroupsWarning == "" || !hcp.IsCode(err, hcp.CodeForbidden) && !hcp.IsCode(err, hcp.CodeNotFound) {
		return err
	}
	return hcp.AsError(err).WithHint(c.Identity.GroupsWarning)
}
