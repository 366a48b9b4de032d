package backuptarget

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/persistence"
)

// The options of every target.
const (
	optionDefault     = "default"
	optionClosed      = "closed"
	optionMaxLockDays = "max_lock_days"
)

const (
	defaultLockDays = 30
	mostLockDays    = 36500
)

func commonOptions() []string { return []string{optionClosed, optionDefault, optionMaxLockDays} }

// checkOptions refuses invalid common options, and options and credentials that the driver does not have.
func checkOptions(c backend.Config, options, credentials []string) error {
	for _, name := range []string{optionClosed, optionDefault} {
		if value, isSet := c.Options[name]; isSet && value != "true" && value != "false" {
			return hcp.InvalidField("/options", "invalid_option", "the option "+name+" must be true or false")
		}
	}
	if value, isSet := c.Options[optionMaxLockDays]; isSet {
		if days, err := strconv.Atoi(value); err != nil || days < 0 || days > mostLockDays {
			return hcp.InvalidField("/options", "invalid_option", fmt.Sprintf("the option max_lock_days must be from 0 to %d", mostLockDays))
		}
	}
	return c.RefuseUnknown(append(commonOptions(), options...), credentials)
}

// Target is a registered backup target.
type Target struct{ backend.Provider }

// IsClosed reports whether the target takes no new backups.
func (t Target) IsClosed() bool { return t.Options[optionClosed] == "true" }

func (t Target) isChosen() bool { return t.Options[optionDefault] == "true" }

// MaxLockDays is how far ahead a backup can be locked.
func (t Target) MaxLockDays() int {
	if days, err := strconv.Atoi(t.Options[optionMaxLockDays]); err == nil {
		return days
	}
	return defaultLockDays
}

// rank is lowest for the default target.
func (t Target) rank() int {
	switch {
	case t.IsClosed():
		return 3
	case t.isChosen():
		return 0
	case t.IsSimulated():
		return 2
	}
	return 1
}

// List returns the targets, the default first. That is the one with the option default, or else the oldest that is
// neither closed nor simulated.
func List(ctx context.Context, store persistence.Catalogue) ([]Target, error) {
	all, err := persistence.ReadRecords[Target](ctx, store, persistence.RecordProvider, string(Service))
	slices.SortFunc(all, func(a, b Target) int {
		return cmp.Or(cmp.Compare(a.rank(), b.rank()), a.CreatedAt.Compare(b.CreatedAt), cmp.Compare(a.ID, b.ID))
	})
	return all, err
}

// CheckRegistration refuses options that conflict with another target, or that a node would reject.
func CheckRegistration(ctx context.Context, store persistence.Catalogue, t Target) error {
	if !slices.ContainsFunc(commonOptions(), func(name string) bool { return t.Options[name] != "" }) {
		return nil
	}
	all, err := List(ctx, store)
	if err != nil {
		return err
	}
	for _, other := range all {
		if other.ID != t.ID && other.isChosen() && t.isChosen() {
			return hcp.Errorf(hcp.CodeConflict, "default_taken", "%s is already the default backup target", other.Name).
				WithHint("first run hcpctl provider update " + other.Name + " --remove-option default")
		}
	}
	return catalog.RequireFormat(ctx, store, hcp.FormatBackupRecovery, "the options closed, default and max_lock_days cannot be set")
}
