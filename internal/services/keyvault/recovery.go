package keyvault

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/engine/revocation"
	"github.com/lotuscloud/hcp/persistence"
)

// A backup keeps the passphrase of each encrypted disk, and never the key's material. If the key or its version is lost, the
// passphrase goes back into the key with that ID, which is created again if need be. The disk's header stays as it is, so
// whatever has that header opens again, and the key's state decides about it as before.

// Passphrase is what opens an encrypted volume without its key. Its fields are a stored format.
type Passphrase struct {
	Value   string `json:"passphrase"`
	Wrapped string `json:"wrapped"` // as in the volume's header

	Key          string    `json:"key"` // the ID
	KeyName      string    `json:"key_name"`
	KeyCreatedAt time.Time `json:"key_created_at"`
}

// recordExported has the ID of a key that has given a passphrase to a backup. The record outlasts the key and its project.
// A restore of the store cannot lose the key without losing the record, so a record without a key proves its destruction.
const recordExported persistence.RecordKind = "key_exported"

// recoveredSecret has the passphrases that a key opens without the version that has wrapped them, by their wrapped form.
const recoveredSecret = "recovered"

// Export unwraps a volume's passphrase for its backup.
func (r *Keyring) Export(ctx context.Context, project hcp.ProjectID, keyID, wrapped string) (none Passphrase, _ error) {
	value, err := r.Unwrap(ctx, project, keyID, wrapped)
	if err != nil {
		return none, err
	}
	k, err := findKeyByID(ctx, r.store, project, keyID)
	if err != nil {
		return none, err
	}
	p := Passphrase{Value: string(value), Wrapped: wrapped, Key: k.ID, KeyName: k.Name, KeyCreatedAt: firstCreatedAt(k)}
	return p, r.noteExport(ctx, k.ID)
}

func (r *Keyring) noteExport(ctx context.Context, keyID string) error {
	if wasExported, err := r.wasExported(ctx, keyID); err != nil || wasExported {
		return err
	}
	record := persistence.Record{Kind: recordExported, ID: exportID(keyID), Body: []byte("{}")}
	err := r.store.Commit(ctx, persistence.Commit{Records: []persistence.RecordChange{{Record: record}}})
	if refusal, isRefused := persistence.RefusalOf(err); isRefused && refusal.Kind == persistence.RefusedVersion {
		return nil // Another backup was faster.
	}
	return err
}

func (r *Keyring) wasExported(ctx context.Context, keyID string) (bool, error) {
	_, err := r.store.GetRecord(ctx, recordExported, exportID(keyID))
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return false, nil
	}
	return err == nil, err
}

func exportID(keyID string) string { return "exported/" + keyID }

// Recover lets a project unwrap a passphrase whose key or version it has lost. submit gets requests about keys. It returns
// hcp.KeyMissing if the key belongs to another project, or has been destroyed.
func (r *Keyring) Recover(ctx context.Context, project hcp.ProjectID, p Passphrase, submit func(resource.Request) error) error {
	k, exists, err := findAnywhere(ctx, r.store, p.Key)
	switch {
	case err != nil:
		return err
	case !exists:
		return r.recreate(ctx, project, p, submit)
	case k.Project != project:
		return hcp.KeyMissing(p.Key)
	}
	if _, err := findKeyByID(ctx, r.store, project, p.Key); err != nil { // It says how to undelete the key.
		return err
	}
	return submit(resource.Request{Project: project, Kind: KindKey, Verb: resource.Update, Target: p.Key,
		Body: json.RawMessage("{}"), Origin: recovery{Passphrase: p}})
}

func (r *Keyring) recreate(ctx context.Context, project hcp.ProjectID, p Passphrase, submit func(resource.Request) error) error {
	wasDestroyed, err := r.wasExported(ctx, p.Key)
	if err != nil {
		return err
	}
	revoked, err := revocation.Lookup(ctx, r.store, KindKey, p.Key)
	if err != nil {
		return err
	}
	restore, err := ReadRestore(ctx, r.store)
	if err != nil {
		return err
	}
	isUnknown := restore.withheld.Uncovered > 0 && p.KeyCreatedAt.Before(restore.At) // No journal tells what became of it.
	origin := recovery{Passphrase: p, wasRevoked: isUnknown || revoked.Has(revocation.Disabled) || revoked.Has(revocation.Exists)}
	if wasDestroyed || revoked.Has(revocation.Purged) || !hcp.IsID(hcp.IDKindOf(KindKey), p.Key) {
		return hcp.KeyMissing(p.Key)
	}
	const description = "Created again by an import of backups. It opens their disks, but nothing else that the lost key has encrypted."
	// A newer key may have taken the name.
	for _, name := range []string{p.KeyName, fmt.Sprintf("%.50s-%s", p.KeyName, p.Key[len(p.Key)-8:])} {
		body, _ := json.Marshal(map[string]string{"name": name, "description": description}) // Strings always encode.
		err = submit(resource.Request{Project: project, Kind: KindKey, Verb: resource.Create, ID: p.Key, Body: body, Origin: origin})
		if err == nil || hcp.AsError(err).Reason != "name_taken" {
			break
		}
	}
	return err
}

// recovery is the origin of the create or the update that gives a key a passphrase.
type recovery struct {
	Passphrase
	// wasRevoked says that the lost key may have been disabled or deleted. It comes back disabled.
	wasRevoked bool
}

func (r recovery) prepare(ctx context.Context, k *Key, env kind.Env) (err error) {
	recovered := map[string]string{}
	if k.Stored == nil {
		k.Status.Disabled = r.wasRevoked
		err = r.continueNumbers(ctx, k, env)
	} else {
		recovered, err = readRecovered(ctx, env.Store, env.Sealer, *k)
	}
	if err != nil {
		return err
	}
	recovered[r.Wrapped] = r.Value
	plain, _ := json.Marshal(recovered) // Strings always encode.
	return env.Keep(recoveredSecret, plain)
}

// continueNumbers gives a key that is created again a first version whose number the lost key has not used.
func (r recovery) continueNumbers(ctx context.Context, k *Key, env kind.Env) error {
	maySkip, err := maySkipNumbers(ctx, env)
	if err != nil {
		return err
	}
	k.Status.Private.FirstCreatedAt = r.KeyCreatedAt
	return history{next: firstUnusedNumber(r.KeyCreatedAt, env.Now), maySkip: maySkip}.advance(k, env, 1)
}

// firstCreatedAt returns the time from which a key's version numbers count.
func firstCreatedAt(k Key) time.Time { return cmp.Or(k.Status.Private.FirstCreatedAt, k.CreatedAt) }

func readRecovered(ctx context.Context, store persistence.Store, sealer persistence.Sealer, k Key) (map[string]string, error) {
	recovered := map[string]string{}
	plain, err := kind.Unseal(ctx, store, sealer, k.Meta, recoveredSecret)
	if hcp.IsCode(errors.Unwrap(err), hcp.CodeNotFound) {
		return recovered, nil
	} else if err == nil {
		err = json.Unmarshal(plain, &recovered)
	}
	return recovered, err
}
