package rest

import (
	"net/http"
	"net/url"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// A dry run is the call itself: its handler judges and resolves as ever. What would change
// something is marked where it leaves the API, in Server.commit and Server.do, and the store
// judges it without applying it. So a new route has its dry run without a line of its own.

// dryRunParam is what every call that changes something takes, unless untried names it.
func dryRunParam() Param {
	return Param{Name: "dry_run", Type: "boolean", Doc: "Validate the request and report what would happen, without applying it"}
}

// untried says of the calls that have no dry run why that is so.
func untried(routeID string) string {
	switch routeID {
	case "token.issue":
		return "it only issues a token, which HCP does not store"
	case "sign_out":
		return "it only revokes the token sent with the request"
	case "vms.console", "ops.vms.rdp_console":
		return "it only issues a console token, and a simulated token could not open a console"
	case "ops.images.file":
		return "validation requires uploading the whole file; use a dry run when creating the image instead"
	case "ops.clusters.probe":
		return "a probe only reads from the cluster and records the result"
	case "ops.system.rotate_key", "ops.system.rotate_data_keys":
		return "the outcome of a key rotation depends on the master key, which is outside the database"
	}
	return ""
}

// noteDryRun marks the audit record of a dry run that is refused before its query is read, such as for a missing role.
// No call that it marks can change anything: readQuery either makes it a dry run or refuses it.
func (c *Call) noteDryRun() {
	if !c.Route.Mutates() || c.Route.isForBrowsers {
		return
	}
	raw := c.HTTP.Request().URI().QueryString()
	if len(raw) == 0 || len(raw) > maxQuery {
		return
	}
	q, err := url.ParseQuery(string(raw))
	c.asksForDryRun = err == nil && slices.Equal(q["dry_run"], []string{"true"})
}

// wantDryRun notes that the call is one, or says why it has none.
func (c *Call) wantDryRun() error {
	why := c.Route.NoDryRun
	if why == "" && c.IsUpload() && c.Route.Parse == nil {
		why = "it would require uploading the whole file"
	}
	if why != "" {
		return hcp.Errorf(hcp.CodeFeatureNotSupported, "no_dry_run", "this request does not support dry run: %s; nothing was changed", why).
			WithHint("send the request without dry_run to apply it")
	}
	c.IsDryRun = true
	return nil
}

// tried is the answer to a dry run: nothing was accepted or made, so there is nothing to go
// on with.
func (a Answer) tried() Answer {
	if a.Status == http.StatusCreated || a.Status == http.StatusAccepted {
		a.Status = http.StatusOK
	}
	a.location, a.ETag = "", ""
	return a
}
