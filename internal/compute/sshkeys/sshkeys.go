// Package sshkeys is the kind of stored SSH public keys, which a request to create a VM can name.
package sshkeys

import (
	"fmt"

	"golang.org/x/crypto/ssh"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/text/sshkey"
)

// Name is the name of the kind.
const Name = "ssh-key"

// Spec is what users set.
type Spec struct {
	PublicKey string `json:"public_key" kind:"immutable,file" minLength:"1" maxLength:"16384" doc:"One public key in OpenSSH, RFC 4716 or PEM format. It is stored in OpenSSH format"`
}

// Status is what HCP derives from the key.
type Status struct {
	KeyType     string `json:"key_type" kind:"column" doc:"The key's algorithm, such as ssh-ed25519"`
	Fingerprint string `json:"fingerprint" kind:"column" doc:"The SHA-256 fingerprint, as ssh-keygen -l prints it"`
}

// Kind returns the kind.
func Kind() kind.Kind {
	return kind.Define(kind.Definition[Spec, Status]{
		Name:    Name,
		Noun:    "SSH key",
		Summary: "A stored SSH public key that new VMs can use by name",
		Example: Spec{PublicKey: "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIL/jJTw3QbABpdweXKOcmTq/eknzF47gImZ9xtpWNoDv alice@example.org"},
		Admit:   admit,
		Grants:  "login to new VMs",
	})
}

func admit(o *kind.Object[Spec, Status]) error {
	lines, err := sshkey.Parse([]byte(o.Spec.PublicKey))
	if err == nil && len(lines) != 1 {
		err = fmt.Errorf("it has %d keys; store each key under its own name", len(lines))
	}
	var key ssh.PublicKey
	if err == nil {
		key, _, _, _, err = ssh.ParseAuthorizedKey([]byte(lines[0]))
	}
	if err != nil {
		return hcp.InvalidField("/public_key", "invalid_ssh_key", "public_key: "+err.Error())
	}
	status := Status{KeyType: key.Type(), Fingerprint: ssh.FingerprintSHA256(key)}
	if o.Stored != nil && status == o.Status {
		o.Spec = *o.Stored // The same key in another format, or with another comment, is not a change.
		return nil
	}
	o.Spec.PublicKey, o.Status = lines[0], status
	return nil
}
