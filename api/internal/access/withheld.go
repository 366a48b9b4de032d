package access

import (
	"context"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/revocation"
	"github.com/lotuscloud/hcp/internal/engine/selfservice"
	"github.com/lotuscloud/hcp/internal/rest"
)

// withheldTrouble names no subject, because not everyone who reads the status may read role bindings.
func withheldTrouble(s *rest.Server, ctx context.Context) ([]v1.Attention, error) {
	withheld, err := selfservice.ReadWithheld(ctx, s.Store)
	if err != nil {
		return nil, err
	}
	grants, err := withheld.ListAll(ctx, s.Store, s.Kinds, s.Clock.Now())
	if len(grants) == 0 {
		return nil, err
	}
	message := rest.Several(len(grants), "role, access key or other grant is", "roles, access keys and other grants are") +
		" withheld, because access may have been revoked after the restored backup"
	if withheld.Reason != "" {
		message += "; " + withheld.Reason
	}
	return []v1.Attention{{
		Severity: v1.HealthWarning,
		Reason:   "permissions_withheld",
		Subject:  grants[0].ID,
		Since:    &withheld.Since,
		Count:    len(grants),
		Message:  message,
		Hint:     "as admin@local, list them with hcpctl system withheld, delete the revoked ones, resume, and run hcpctl system apply-withheld",
	}}, err
}

// journalTrouble reports the nodes whose revocation journal lacks entries.
func journalTrouble(s *rest.Server, ctx context.Context) (found []v1.Attention, _ error) {
	faults, err := revocation.ReadFaults(ctx, s.Store)
	for _, f := range faults {
		found = append(found, v1.Attention{
			Severity: v1.HealthCritical,
			Reason:   "revocation_journal_failing",
			Subject:  f.Node,
			Since:    &f.Since,
			Message:  "node " + f.Node + " cannot write the revocation journal, so a restore could undo recent revocations: " + f.Error,
			Hint:     "free space in its data directory, or correct the permissions of the directory revocations; HCP then catches up",
		})
	}
	return found, err
}

// withheldWarnings tells a tenant that the members or keys with these IDs grant nothing.
func withheldWarnings(ids []string) []string {
	if len(ids) == 0 {
		return nil
	}
	const mostNamed = 10
	named := strings.Join(ids[:min(len(ids), mostNamed)], ", ")
	if len(ids) > mostNamed {
		named += " and others"
	}
	return []string{"HCP's database was restored, so these grant nothing until an operator applies them or you replace them: " + named}
}

// checkKeyInForce refuses an access key while it is withheld.
func checkKeyInForce(s *rest.Server, c *rest.Call, id string) error {
	withheld, err := selfservice.ReadWithheld(c.Ctx, s.Store)
	if err != nil {
		return err
	}
	return withheld.CheckKey(id)
}

func withheldKeys(s *rest.Server, c *rest.Call, accounts []hcp.Subject) (ids []string, _ error) {
	withheld, err := selfservice.ReadWithheld(c.Ctx, s.Store)
	for _, account := range accounts {
		for _, key := range account.Keys {
			if withheld.HasKey(key.ID) {
				ids = append(ids, key.ID)
			}
		}
	}
	return ids, err
}
