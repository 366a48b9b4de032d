package keyvault

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"slices"
	"strconv"
	"unicode/utf8"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/persistence"
)

const (
	stateActive    = "active"
	stateDeleted   = "deleted"
	stateDestroyed = "destroyed"
)

// sealedAs is the name of the version's value among the secrets of its resource.
func (v SecretVersion) sealedAs() string { return "version/" + strconv.Itoa(v.Version) }

// valueOf returns the bytes that one of the two fields has. An empty value is most likely an unset shell variable.
func valueOf(text, encoded string) (value []byte, err error) {
	switch {
	case text != "" && encoded != "":
		return nil, hcp.InvalidField("/value_base64", "not_allowed", "value and value_base64 cannot be combined")
	case encoded != "":
		value, err = DecodeField("value_base64", encoded)
	default:
		value, err = []byte(text), checkSize("value", []byte(text))
	}
	if err == nil && len(value) == 0 {
		return nil, hcp.InvalidField("/value", "empty_value", "the value is empty, so nothing was changed; set value or value_base64")
	}
	return value, err
}

// maxProtectedVersions bounds a secret that destroys none, because its row lists them all.
const maxProtectedVersions = 500

// displaced returns how many of a secret's oldest versions a new one destroys.
func displaced(s *Secret) int {
	if s.Spec.DeletionProtection {
		return 0
	}
	return max(len(s.Status.Versions)+1-s.Spec.KeepVersions, 0)
}

// addVersion stores a value, and in the same commit destroys the versions that are no longer kept.
func addVersion(s *Secret, env kind.Env, text, encoded string) error {
	value, err := valueOf(text, encoded)
	if err != nil {
		return err
	}
	if s.Spec.DeletionProtection && len(s.Status.Versions) >= maxProtectedVersions {
		return hcp.Errorf(hcp.CodeConflict, "too_many_versions",
			"the secret has %d versions, which is the limit, and its deletion protection keeps them all", len(s.Status.Versions)).
			WithHint("disable deletion_protection, so that the next version destroys those beyond keep_versions, or create another secret")
	}
	if warning := misreading(value); warning != "" {
		s.Warn("%s", warning)
	}
	s.Status.LatestVersion++
	added := SecretVersion{Version: s.Status.LatestVersion, State: stateActive, SizeBytes: len(value), CreatedAt: stamp(env.Now)}
	excess := displaced(s)
	versions := append(s.Status.Versions, added)
	if excess > 1 {
		s.Warn("keep_versions is %d, so this destroys the oldest %d versions", s.Spec.KeepVersions, excess)
	}
	for _, v := range versions[:excess] {
		env.Drop(v.sealedAs())
	}
	s.Status.Versions = versions[excess:]
	return env.Keep(added.sealedAs(), value)
}

// skipLostVersions keeps a new version from taking the number of one that a restore has lost, which a client may have pinned
// or may send as if_version.
func skipLostVersions(ctx context.Context, s *Secret, env kind.Env) error {
	restore, err := ReadRestore(ctx, env.Store)
	if err == nil && restore.had(s.Meta) {
		s.Status.LatestVersion = restore.nextNumber(s.Status.LatestVersion+1, s.CreatedAt, env.Now) - 1
	}
	return err
}

func (s SecretStatus) version(number int) (*SecretVersion, error) {
	if i := slices.IndexFunc(s.Versions, func(v SecretVersion) bool { return v.Version == number }); i >= 0 {
		return &s.Versions[i], nil
	}
	if len(s.Versions) == 0 {
		return nil, hcp.Errorf(hcp.CodeNotFound, "no_version", "the secret has no value yet").WithHint("add one with hcpctl secret put")
	}
	return nil, hcp.Errorf(hcp.CodeNotFound, "no_version", "the secret has no version %d; its oldest is %d, and its latest is %d",
		number, s.Versions[0].Version, s.LatestVersion).WithHint("keep_versions says how many are kept")
}

// onVersion returns the Change of a verb that is about one version.
func onVersion(change func(*Secret, *SecretVersion, kind.Env) error) func(context.Context, *Secret, kind.Env) error {
	return func(_ context.Context, s *Secret, env kind.Env) error {
		defer countValues(s, env)
		v, err := s.Status.version(kind.ArgsOf[versionArgs](*s).Version)
		if err != nil {
			return err
		}
		return change(s, v, env)
	}
}

func deleteVersion(_ *Secret, v *SecretVersion, env kind.Env) error {
	if v.State == stateActive {
		v.State, v.DeletedAt = stateDeleted, stamp(env.Now)
	}
	return nil
}

func undeleteVersion(_ *Secret, v *SecretVersion, _ kind.Env) error {
	if v.State == stateDestroyed {
		return errDestroyed(v.Version)
	}
	v.State, v.DeletedAt = stateActive, ""
	return nil
}

func destroyVersion(s *Secret, v *SecretVersion, env kind.Env) error {
	if s.Spec.DeletionProtection {
		return hcp.Errorf(hcp.CodeConflict, "deletion_protected", "the secret has deletion protection enabled").
			WithHint("use delete-version, which can be undone, or disable deletion_protection first")
	}
	v.State = stateDestroyed
	env.Drop(v.sealedAs())
	return nil
}

func errDestroyed(number int) error {
	return hcp.Errorf(hcp.CodeNotFound, "version_destroyed", "version %d of the secret has been destroyed", number).
		WithHint("use another version, or add one with hcpctl secret put")
}

// ReadValue returns a version of a secret, or the latest for 0. An older version never stands in for a deleted one.
func ReadValue(ctx context.Context, store persistence.Store, sealer persistence.Sealer, s Secret,
	number int,
) (out v1.SecretValue, _ error) {
	v, err := s.Status.version(cmp.Or(number, s.Status.LatestVersion))
	switch {
	case err != nil:
		return out, err
	case v.State == stateDestroyed:
		return out, errDestroyed(v.Version)
	case v.State == stateDeleted:
		return out, hcp.Errorf(hcp.CodeNotFound, "version_deleted", "version %d of the secret has been deleted", v.Version).
			WithHint("an owner of the project can run hcpctl secret undelete-version " + s.ID + " --version " + strconv.Itoa(v.Version))
	}
	if err := checkConfirmed(ctx, store, s.Meta); err != nil {
		return out, err
	}
	value, err := kind.Unseal(ctx, store, sealer, s.Meta, v.sealedAs())
	if hcp.IsCode(errors.Unwrap(err), hcp.CodeNotFound) {
		return out, kind.ErrRace // A commit has destroyed it since the row was read.
	} else if err != nil {
		return out, err
	}
	out = v1.SecretValue{ID: s.ID, Name: s.Name, Version: v.Version, CreatedAt: instant(v.CreatedAt), Labels: s.Labels}
	out.ValueBase64 = base64.StdEncoding.EncodeToString(value)
	if utf8.Valid(value) {
		out.Value = string(value)
	}
	return out, nil
}
