package keyvault

import (
	"context"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/persistence"
)

// The actions of a key's own routes.
const (
	ActionEncrypt = "key.encrypt"
	ActionDecrypt = "key.decrypt"
	ActionRewrap  = "key.rewrap"
	ActionDataKey = "key.data_key"
	ActionSign    = "key.sign"
	ActionVerify  = "key.verify"
)

// KeySpec is what users set.
type KeySpec struct {
	Type               string `json:"type,omitempty" kind:"immutable,column,default=aes256-gcm96" enum:"aes256-gcm96,ed25519,ecdsa-p256" doc:"The algorithm. The first encrypts, and the others sign. Defaults to aes256-gcm96"`
	RotationDays       int    `json:"rotation_days,omitempty" minimum:"0" maximum:"3650" doc:"The age in days at which HCP replaces the latest version with a new one. 0 is never"`
	DeletionWaitDays   int    `json:"deletion_wait_days,omitempty" kind:"default=30" minimum:"7" maximum:"365" doc:"For how many days the key can be undeleted. Defaults to 30"`
	DeletionProtection bool   `json:"deletion_protection,omitempty" kind:"protects" doc:"While true, delete requests are rejected"`
}

// KeyStatus is what HCP sets. Disabled is not in the spec, so that applying a manifest or a plan again cannot enable a key.
type KeyStatus struct {
	LatestVersion  int    `json:"latest_version" kind:"column" doc:"The version that encrypts or signs. All versions decrypt or verify"`
	Disabled       bool   `json:"disabled" kind:"column" doc:"Nothing can use the key"`
	RotatedAt      string `json:"rotated_at" doc:"When the latest version was created"`
	NextRotationAt string `json:"next_rotation_at,omitempty" kind:"column" follows:"rotation_days" doc:"When HCP creates the next version, unless the key is disabled"`

	Private struct {
		// LatestID is random, and tells the latest version from a lost one that had its number.
		LatestID uint32 `json:"latest_id"`
		// FirstCreatedAt is when the lost key was created whose ID this one has taken over; see Keyring.Recover.
		FirstCreatedAt time.Time `json:"first_created_at,omitzero"`
	} `json:"private"`
}

// Key is a resource of its kind.
type Key = kind.Object[KeySpec, KeyStatus]

// KeyKind returns the kind.
func KeyKind() kind.Kind {
	var actions []v1.KindAction
	for _, name := range []string{ActionEncrypt, ActionDecrypt, ActionRewrap, ActionDataKey, ActionSign, ActionVerify} {
		actions = append(actions, v1.KindAction{Name: name, Role: "project-operator"})
	}
	return kind.Define(kind.Definition[KeySpec, KeyStatus]{
		Name:    KindKey,
		Noun:    "vault key",
		Service: service,
		Summary: "A vault key encrypts or signs data without ever leaving HCP",
		Example: KeySpec{RotationDays: 90},
		Actions: actions,
		Prepare: prepareKey,
		Verbs: []kind.Verb[KeySpec, KeyStatus]{
			{Name: verbRotate, Summary: "Add a version to a key, and use it from now on", Change: rotate},
			{Name: "disable", Summary: "Refuse every use of a key", Change: setDisabled(true), Revokes: true},
			{Name: "enable", Summary: "Allow the use of a disabled key again", Change: setDisabled(false)},
		},
		KeepsDeleted: func(s KeySpec) time.Duration { return time.Duration(s.DeletionWaitDays) * day },
		WarnOfDelete: warnOfKeyDelete,
		Events: []kind.Event[KeyStatus]{
			{
				Type:    "key.rotated",
				Summary: "A key got a new version.",
				When:    func(before, after KeyStatus) bool { return after.LatestVersion > before.LatestVersion },
			},
			{
				Type:    "key.disabled",
				Summary: "A key was disabled.",
				When:    func(before, after KeyStatus) bool { return after.Disabled && !before.Disabled },
			},
			{
				Type:    "key.enabled",
				Summary: "A disabled key was enabled.",
				When:    func(before, after KeyStatus) bool { return before.Disabled && !after.Disabled },
			},
		},
	})
}

func warnOfKeyDelete(ctx context.Context, k *Key, store persistence.Store) error {
	k.Warn("the key stops working now, and is destroyed after %d days; until then, hcpctl key undelete %s brings it back",
		k.Spec.DeletionWaitDays, k.ID)
	repositories, err := readRepositories(ctx, store)
	if repositories.mayNeed(k.Meta) {
		k.Warn("a backup target may have backups that need the key and are not in the project, so it is not destroyed while they exist; " +
			"an operator can import them once the key is undeleted")
	}
	return err
}

func setDisabled(isDisabled bool) func(context.Context, *Key, kind.Env) error {
	return func(_ context.Context, k *Key, _ kind.Env) error {
		k.Status.Disabled = isDisabled
		return nil
	}
}

// FindKey returns a project's key, given its name, ID or LRN. Every use reads the row, so no node uses a key once it is disabled.
func FindKey(ctx context.Context, store persistence.Store, project hcp.ProjectID, ref string) (Key, error) {
	return find[KeySpec, KeyStatus](ctx, store, project, KindKey, ref)
}

// FindEncryptionKey is FindKey for a key that must be able to encrypt now.
func FindEncryptionKey(ctx context.Context, store persistence.Store, project hcp.ProjectID, ref string) (Key, error) {
	k, err := FindKey(ctx, store, project, ref)
	if err != nil {
		return k, err
	}
	if err := checkUsable(k, encryption); err != nil {
		return k, err
	}
	return k, checkConfirmed(ctx, store, k.Meta)
}

type purpose string

const (
	encryption purpose = "encrypt or decrypt"
	signing    purpose = "sign or verify"
)

func checkUsable(k Key, p purpose) error {
	switch {
	case k.Status.Disabled:
		return hcp.Errorf(hcp.CodeConflict, "key_disabled", "the key %s is disabled", k.Name).
			WithHint("an owner of the project can run hcpctl key enable " + k.ID)
	case (k.Spec.Type == typeAES) != (p == encryption):
		return hcp.Errorf(hcp.CodeInvalidRequest, "wrong_key_type", "a key of the type %s cannot %s", k.Spec.Type, p).
			WithHint("use the type aes256-gcm96 to encrypt, and ed25519 or ecdsa-p256 to sign")
	}
	return nil
}
