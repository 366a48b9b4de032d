package keyvault

import (
	"context"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/persistence"
)

// ActionReadValue is the action that reads a secret's value.
const ActionReadValue = "secret.read_value"

// SecretSpec is what users set.
type SecretSpec struct {
	Value              string `json:"value,omitempty" kind:"secret,write_only" doc:"The value of a new version, of at most 64 KiB"`
	ValueBase64        string `json:"value_base64,omitempty" kind:"secret,write_only" base64_of:"value" doc:"The value in base64, for one that is not UTF-8"`
	KeepVersions       int    `json:"keep_versions,omitempty" kind:"default=100" minimum:"1" maximum:"100" doc:"How many versions remain after a new one has been added. The oldest are destroyed, unless the secret has deletion protection. Defaults to 100"`
	CASRequired        bool   `json:"cas_required,omitempty" label:"Check-and-set required" doc:"Only a put with if_version can add a version"`
	DeletionWaitDays   int    `json:"deletion_wait_days,omitempty" kind:"default=30" minimum:"7" maximum:"365" doc:"For how many days the secret can be undeleted. Defaults to 30"`
	DeletionProtection bool   `json:"deletion_protection,omitempty" kind:"protects" doc:"While true, requests to delete the secret or to destroy a version are rejected"`
}

// SecretStatus is what HCP sets.
type SecretStatus struct {
	LatestVersion int             `json:"latest_version" kind:"column" follows:"value,value_base64" doc:"The number of the latest version, or 0 if there is none"`
	Versions      []SecretVersion `json:"versions,omitempty" follows:"value,value_base64" doc:"The versions, oldest first"`
}

// SecretVersion describes a version. Its value is a sealed secret of the store.
type SecretVersion struct {
	Version   int    `json:"version" kind:"column" doc:"Its number"`
	State     string `json:"state" kind:"column" enum:"active,deleted,destroyed" doc:"Only an active version can be read, and only a deleted one undeleted"`
	SizeBytes int    `json:"size_bytes" kind:"column" doc:"The size of its value"`
	CreatedAt string `json:"created_at" kind:"column" doc:"When it was added"`
	DeletedAt string `json:"deleted_at,omitempty" doc:"When it was deleted"`
}

// Secret is a resource of its kind.
type Secret = kind.Object[SecretSpec, SecretStatus]

type putArgs struct {
	Value       string `json:"value,omitempty" kind:"secret,write_only" doc:"The value, of at most 64 KiB"`
	ValueBase64 string `json:"value_base64,omitempty" kind:"secret,write_only" base64_of:"value" doc:"The value in base64, for one that is not UTF-8"`
	IfVersion   int    `json:"if_version,omitempty" minimum:"0" doc:"Add the version only if the latest one has this number. 0 requires that there is none"`
}

type versionArgs struct {
	Version int `json:"version" minimum:"1" doc:"The number of the version"`
}

// quotaKiB counts the values that a project has in the store, each rounded up.
const quotaKiB hcp.Resource = "secret_kib"

// SecretKind returns the kind. The role project-operator only reads, so that it suits an application.
func SecretKind() kind.Kind {
	first := versionArgs{1}
	return kind.Define(kind.Definition[SecretSpec, SecretStatus]{
		Name:    KindSecret,
		Service: service,
		Summary: "A secret keeps the versions of a password, a token or a small file",
		Example: SecretSpec{Value: "correct-horse-battery-staple"},
		Actions: []v1.KindAction{{Name: ActionReadValue, Role: "project-operator"}},
		Usage:   map[hcp.Resource]func(SecretSpec) int64{quotaKiB: nil},
		Prepare: prepareSecret,
		Compare: compareValue, CompareNeeds: ActionReadValue,
		Verbs: []kind.Verb[SecretSpec, SecretStatus]{
			{Name: "put", Summary: "Add a version to a secret", Args: putArgs{Value: "staple-battery-horse-correct"}, Change: put},
			{Name: "delete-version", Summary: "Make a version unreadable until it is undeleted", Args: first,
				Change: onVersion(deleteVersion), Revokes: true},
			{Name: "undelete-version", Summary: "Make a deleted version readable again", Args: first, Change: onVersion(undeleteVersion)},
			{Name: "destroy-version", Summary: "Remove the value of a version for good", Args: first, Change: onVersion(destroyVersion)},
		},
		KeepsDeleted: func(s SecretSpec) time.Duration { return time.Duration(s.DeletionWaitDays) * day },
		WarnOfDelete: func(_ context.Context, s *Secret, _ persistence.Store) error {
			s.Warn("the secret is destroyed after %d days; until then, hcpctl secret undelete %s brings it back", s.Spec.DeletionWaitDays, s.ID)
			return nil
		},
		Events: []kind.Event[SecretStatus]{{
			Type:    "secret.version_added",
			Summary: "An existing secret got a new version.",
			When:    func(before, after SecretStatus) bool { return after.LatestVersion > before.LatestVersion },
		}},
	})
}

func prepareSecret(ctx context.Context, s *Secret, env kind.Env) error {
	defer countValues(s, env)
	switch {
	case s.Stored != nil && s.Spec.DeletionProtection && s.Spec.KeepVersions < s.Stored.KeepVersions && s.Stored.DeletionProtection:
		return hcp.Errorf(hcp.CodeConflict, "deletion_protected", "keep_versions cannot be lowered while the secret has deletion protection").
			WithHint("disable deletion_protection first")
	case !env.Sets("value") && !env.Sets("value_base64"):
		if s.Stored == nil {
			s.Warn("the secret has no value yet; add one with hcpctl secret put")
		} else if excess := displaced(s); excess > 0 && (s.Spec.KeepVersions < s.Stored.KeepVersions || s.Stored.DeletionProtection) {
			s.Warn("the next new version will destroy the oldest %d", excess)
		}
		return nil
	case s.Stored != nil && s.Stored.CASRequired && s.Spec.CASRequired:
		return errCASRequired
	case s.Stored != nil:
		if err := skipLostVersions(ctx, s, env); err != nil {
			return err
		}
	}
	return addVersion(s, env, s.Spec.Value, s.Spec.ValueBase64)
}

var errCASRequired = hcp.Errorf(hcp.CodePreconditionRequired, "cas_required", "the secret accepts only check-and-set writes").
	WithHint("use put, with the secret's latest_version as if_version")

func put(ctx context.Context, s *Secret, env kind.Env) error {
	defer countValues(s, env)
	args, latest := kind.ArgsOf[putArgs](*s), s.Status.LatestVersion
	switch isChecked := env.Sets("if_version"); {
	case !isChecked && s.Spec.CASRequired:
		return errCASRequired
	case isChecked && args.IfVersion != latest:
		return hcp.Errorf(hcp.CodePreconditionFailed, "version_moved", "the latest version of the secret is %d, not %d", latest, args.IfVersion).
			WithHint("read the latest version, and repeat your change on it").WithDetail("latest_version", latest)
	}
	if err := skipLostVersions(ctx, s, env); err != nil {
		return err
	}
	return addVersion(s, env, args.Value, args.ValueBase64)
}

func countValues(s *Secret, env kind.Env) { env.Count(quotaKiB, s.Status.sizeKiB()) }

func (s SecretStatus) sizeKiB() (kib int64) {
	for _, v := range s.Versions {
		if v.State != stateDestroyed {
			kib += int64(v.SizeBytes+1023) / 1024
		}
	}
	return kib
}

// FindSecret returns a project's secret, given its name, ID or LRN.
func FindSecret(ctx context.Context, store persistence.Store, project hcp.ProjectID, ref string) (Secret, error) {
	return find[SecretSpec, SecretStatus](ctx, store, project, KindSecret, ref)
}
