package libvirt

import (
	"context"
	"crypto/sha256"
	"fmt"
	"path"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
)

// QEMU needs a passphrase only while it opens a disk. A host therefore has the libvirt secret for the length of that one
// call, and only in the memory of libvirtd.

// secretID is the same on every host and in every pool, so that a domain's definition stays valid when it migrates.
func secretID(file string) golibvirt.UUID {
	sum := sha256.Sum256([]byte("secret/" + path.Base(file)))
	return golibvirt.UUID(sum[:len(golibvirt.UUID{})])
}

// withSecretOf returns a source that QEMU opens with the passphrase of an encrypted file.
func withSecretOf(file string, source libvirtxml.DomainDiskSource) *libvirtxml.DomainDiskSource {
	source.Encryption = &libvirtxml.DomainDiskEncryption{Format: "luks",
		Secrets: []libvirtxml.DomainDiskSecret{{Type: "passphrase", UUID: formatUUID(secretID(file))}}}
	return &source
}

// unlock lets the host opener open those of the disks that are encrypted, until relock is called. It reads their
// headers on the host owner.
func (d *Driver) unlock(ctx context.Context, owner, opener *host, disks []block) (relock func(), err error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	var files []string
	relock = func() { d.removeSecrets(ctx, opener, files) }
	for _, b := range disks {
		if !b.isEncrypted() {
			continue
		}
		var passphrase []byte
		wrapped, err := d.passphraseOf(ctx, owner, b)
		if err == nil {
			passphrase, err = wrapped.Unwrap(ctx)
		}
		if err == nil {
			files = append(files, b.file)
			err = defineSecret(ctx, opener, b.file, passphrase)
		}
		if err != nil {
			relock()
			return nil, surelyNot(fail(err, opRead)) // A secret alone changes nothing about the VM.
		}
	}
	return relock, nil
}

// unlockDomain is unlock for all disks of a domain that is about to start.
func (d *Driver) unlockDomain(ctx context.Context, p *place) (relock func(), err error) {
	dom, err := p.definition(ctx, golibvirt.DomainXMLInactive)
	if err != nil {
		return nil, err
	}
	return d.unlock(ctx, p.host, p.host, factsFrom(dom).blocks)
}

// checkClose is drivers.CheckClose for a domain.
func (d *Driver) checkClose(ctx context.Context, p *place, mode hcp.StopMode) error {
	err := drivers.CheckClose(ctx, mode, func() (all []drivers.WrappedPassphrase, failure error) {
		ctx, cancel := context.WithTimeout(ctx, d.timeout/2) // A storage that hangs leaves time for the stop.
		defer cancel()
		dom, err := p.definition(ctx, golibvirt.DomainXMLInactive)
		if err != nil {
			return nil, err
		}
		for _, b := range factsFrom(dom).blocks {
			if !b.isEncrypted() {
				continue
			}
			if wrapped, err := d.passphraseOf(ctx, p.host, b); err != nil {
				failure = err
			} else {
				all = append(all, wrapped)
			}
		}
		return all, failure
	})
	if err != nil {
		return surelyNot(fail(err, opRead))
	}
	return nil
}

func (d *Driver) passphraseOf(ctx context.Context, h *host, b block) (drivers.WrappedPassphrase, error) {
	l, err := d.encryptedLayer(ctx, h, b)
	if err != nil {
		return drivers.WrappedPassphrase{}, err
	}
	return l.wrappedPassphrase(ctx)
}

func (d *Driver) encryptedLayer(ctx context.Context, h *host, b block) (diskLayer, error) {
	if isRBD(b.file) {
		p, err := d.rbdPoolOf(ctx, h, b)
		return diskLayer{rbd: p, vol: golibvirt.StorageVol{Name: rbdName(b.file)}}, err
	}
	vol, exists, err := volumeAt(ctx, h, b.file)
	if err == nil && !exists {
		err = orOfflinePool(ctx, h, b.file, hcp.Errorf(hcp.CodeConflict, "precondition", "a disk of the VM is missing from its storage").
			WithCause(fmt.Errorf("no storage pool of host %s has %s", h.name, b.file)))
	}
	return diskLayer{host: h, vol: vol}, err
}

func defineSecret(ctx context.Context, h *host, file string, passphrase []byte) error {
	// The usage is not the file's path, for which libvirt's storage driver would pick the secret up.
	definition, err := (&libvirtxml.Secret{Ephemeral: "yes", Private: "yes", UUID: formatUUID(secretID(file)),
		Usage: &libvirtxml.SecretUsage{Type: "volume", Volume: "/hcp/" + path.Base(file)}}).Marshal()
	if err != nil {
		return err
	}
	return run(ctx, h, func(lv *golibvirt.Libvirt) error {
		secret, err := lv.SecretDefineXML(definition, 0)
		if err != nil {
			return err
		}
		return lv.SecretSetValue(secret, passphrase, 0)
	})
}

// removeSecrets only logs a failure, because the call that needed the secrets has had its effect.
func (d *Driver) removeSecrets(ctx context.Context, h *host, files []string) {
	ctx, cancel := d.bounded(context.WithoutCancel(ctx))
	defer cancel()
	for _, file := range files {
		err := run(ctx, h, func(lv *golibvirt.Libvirt) error {
			secret, err := lv.SecretLookupByUUID(secretID(file))
			if err != nil {
				return err
			}
			return lv.SecretUndefine(secret)
		})
		if !isCode(err, codeNoSecret) {
			faultlog.Warn(d.log, err, "failed to remove the libvirt secret of an encrypted volume", "host", h.name, "file", file)
		}
	}
}
