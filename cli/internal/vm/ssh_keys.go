package cli

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/text/sshkey"
)

// readSSHKeys reads the values of --ssh-key, each of which is a key, a file of keys, or a stored key,
// which the server resolves.
func (a *app) readSSHKeys(values []string) ([]string, error) {
	var all []string
	for i, v := range values {
		if a.meansStoredKey(v) {
			all = append(all, v)
			continue
		}
		text, source := []byte(v), fmt.Sprintf("value %d of --ssh-key", i+1)
		if !sshkey.LooksLikeKey(v) {
			var err error
			switch text, err = a.readFile(a.expandHome(v)); {
			case errors.Is(err, fs.ErrNotExist):
				return nil, usage("unreadable", "--ssh-key is neither a public key nor an existing file: %s", shorten(v, 60))
			case err != nil:
				return nil, usage("unreadable", "cannot read the key file: %v", err)
			}
			source = v
		}
		keys, err := sshkey.Parse(text)
		switch {
		case errors.Is(err, sshkey.ErrPrivate):
			return nil, privateKeyRefusal(source)
		case errors.Is(err, sshkey.ErrNoKey):
			return nil, usage("no_key", "there is no key in %s", source)
		case err != nil:
			return nil, usage("invalid_ssh_key", "invalid SSH key in %s: %v", source, err)
		}
		all = append(all, keys...)
	}
	return all, nil
}

// meansStoredKey reports whether a value of --ssh-key is the name, ID or LRN of a stored key.
func (a *app) meansStoredKey(value string) bool {
	return hcp.LooksLikeLRN(value) || hcp.CheckName(value) == nil && !sshkey.LooksLikeKey(value) && !a.meansFile(value)
}
