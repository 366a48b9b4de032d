package access

import (
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

// providerOf returns the identity provider in a subject such as corp:alice or group:corp:staff. It returns "" if no
// provider could issue the subject, whatever its name.
func providerOf(subject string) string {
	qualified, isGroup := strings.CutPrefix(subject, hcp.GroupPrefix)
	provider, name, _ := strings.Cut(qualified, ":")
	// A token whose subject is not in NFC is refused.
	if name == "" || strings.Trim(provider, "abcdefghijklmnopqrstuvwxyz0123456789-") != "" || !isGroup && !norm.NFC.IsNormalString(name) {
		return ""
	}
	return provider
}

// localGroup returns the name in the subject of a group that operators define in HCP.
func localGroup(subject string) (name string, isLocal bool) {
	name, isGroup := strings.CutPrefix(subject, hcp.GroupPrefix)
	return name, isGroup && hcp.CheckHandle(name) == nil
}

// isIssued reports whether HCP itself or one of this region's identity providers can put the subject in a token.
func isIssued(s *rest.Server, subject string) bool {
	if strings.HasPrefix(subject, hcp.ServiceAccountPrefix) || s.LocalUsers == nil || slices.Contains(s.LocalUsers, subject) {
		return true
	}
	provider := providerOf(subject)
	return slices.ContainsFunc(s.Providers.List(), func(p auth.Provider) bool { return p.Name == provider })
}

// checkIssuable refuses a subject that nobody can sign in as, such as an email address without its provider's prefix.
// The result depends only on the configuration, so it tells nothing about the users and groups that exist.
func checkIssuable(s *rest.Server, c *rest.Call, subject, pointer string) error {
	if _, isLocal := localGroup(subject); isLocal || isIssued(s, subject) {
		return nil
	}
	providers := s.Providers.List()
	// Roles can be prepared before the first provider is configured, and a region that forwards a request has checked
	// the subject against its own providers.
	if providerOf(subject) != "" && (len(providers) == 0 || c.Identity.Forwarded != nil) {
		return nil
	}
	hint := "write a user as PROVIDER:NAME, a group as group:PROVIDER:NAME and a service account as sa:NAME; " +
		"hcpctl whoami shows a user's subject"
	if len(providers) > 0 {
		var names []string
		for _, p := range providers {
			names = append(names, p.Name)
		}
		hint += "; PROVIDER is " + strings.Join(names, " or ") + ", and an operator must configure any other first"
	}
	refusal := hcp.Errorf(hcp.CodeInvalidRequest, "unknown_provider",
		"nobody can sign in as %q, because no identity provider issues this subject", subject)
	return inField(refusal.WithHint(hint), pointer)
}

// checkRevocable refuses a revocation that would lock nobody out. A user whom HCP knows may be of a former provider.
func checkRevocable(s *rest.Server, c *rest.Call, subject string) error {
	_, err := s.Store.GetRecord(c.Ctx, persistence.RecordSubject, subject)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return checkIssuable(s, c, subject, "/subject")
	}
	return err
}

// checkNewMembers checks the members that a group does not have yet, so that one from the past blocks no change.
func checkNewMembers(s *rest.Server, c *rest.Call, stored persistence.Record, members []string) error {
	var old hcp.Group
	if stored.ID != "" {
		var err error
		if old, err = rest.Decoded[hcp.Group](stored); err != nil {
			return err
		}
	}
	for _, member := range members {
		if slices.Contains(old.Members, member) {
			continue
		}
		if err := checkIssuable(s, c, member, "/members"); err != nil {
			return err
		}
	}
	return nil
}

// markUnreachableOwners finds the owners that cannot keep a project manageable. Their roles were granted by an earlier
// release, before the first provider was configured, or for a provider that has been removed.
func markUnreachableOwners(s *rest.Server, c *rest.Call, members []binding) error {
	canSignIn := func(subject string) bool {
		// The caller may have signed in at another region's provider. The administrator has only an operator's token.
		isCaller := subject == c.Identity.Subject || slices.Contains(c.Identity.Groups, subject)
		return isCaller || subject != region.Admin && isIssued(s, subject)
	}
	for i, m := range members {
		if !m.isOwner() {
			continue
		}
		subjects, err := holdersOf(s, c, m.Subject)
		if err != nil {
			return err
		}
		members[i].isUnreachable = !slices.ContainsFunc(subjects, canSignIn)
	}
	return nil
}

// holdersOf returns the members of a group that is defined in HCP, and any other subject as it is.
func holdersOf(s *rest.Server, c *rest.Call, subject string) ([]string, error) {
	name, isLocal := localGroup(subject)
	if !isLocal {
		return []string{subject}, nil
	}
	record, err := s.Store.GetRecord(c.Ctx, persistence.RecordGroup, name)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	group, err := rest.Decoded[hcp.Group](record)
	return group.Members, err
}
