package main

import (
	"context"
	"errors"
	"os"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence/secrets"
)

// openKeyFile reads the key file, and makes it where it may. With the key in Vault
// there need not be one.
func (p *plane) openKeyFile(mayMake bool) (*secrets.KeyFile, error) {
	path := p.keyPath()
	if p.cfg.Vault.Address != "" {
		if _, err := os.Stat(path); errors.Is(err, os.ErrNotExist) {
			return nil, nil
		}
		mayMake = false
	}
	return secrets.OpenKeyFile(path, mayMake)
}

// openSealer unwraps the store's data keys with the key file, or with the key in
// Vault; the file then only helps a store over that was wrapped with it.
func (p *plane) openSealer(ctx context.Context, store secrets.Ring, file *secrets.KeyFile) error {
	old, err := formerSealer(ctx, store, file)
	if err != nil {
		return err
	}
	var kek secrets.KeyEncryptionKey = file
	var former []secrets.KeyEncryptionKey
	if v := p.cfg.Vault; v.Address != "" {
		if kek, err = secrets.NewTransit(secrets.TransitConfig{Address: v.Address, Mount: v.Mount, Key: v.Key, Namespace: v.Namespace,
			TokenFile: v.TokenFile, CAFile: v.CAFile}); err != nil {
			return err
		}
		if file != nil {
			former = append(former, file)
		}
	}
	envelope, err := secrets.OpenEnvelope(ctx, store, kek, former, old)
	if err != nil {
		return err
	}
	p.sealer, p.envelope = envelope, envelope
	return nil
}

// followKeyRotation moves the data keys to the latest version of a master key in Vault. The node works without it.
func (p *plane) followKeyRotation(ctx context.Context) {
	if hasChanged, err := p.envelope.UseLatestVersion(ctx); err != nil {
		p.log.Warn("cannot encrypt the data keys with the latest version of the Vault key; do not raise its min_decryption_version", "err", err)
	} else if hasChanged {
		p.log.Info("encrypted the data keys with the latest version of the Vault key")
	}
}

// formerSealer is the key file where a former release sealed everything with it: what
// it sealed must go on to open. Another file than that one is refused.
func formerSealer(ctx context.Context, store secrets.Ring, file *secrets.KeyFile) (*secrets.KeyFile, error) {
	if _, err := store.FindRingKey(ctx, secrets.DataKeys); !hcp.IsCode(err, hcp.CodeNotFound) {
		return nil, err
	}
	for purpose, place := range map[string]string{canary: canary, "issuer/ed25519": "ring/issuer/ed25519"} {
		sealed, err := store.FindRingKey(ctx, purpose)
		if hcp.IsCode(err, hcp.CodeNotFound) {
			continue
		}
		if err != nil {
			return nil, err
		}
		if file != nil {
			if _, err = file.Open(sealed, place); err == nil {
				return file, nil
			}
		}
		return nil, hcp.Errorf(hcp.CodeUnavailable, "key_mismatch", "the key file does not match the master key that this database is encrypted with").
			WithHint("copy the key file from a node that uses this database; all nodes share one master key")
	}
	return nil, nil
}
