package cli

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/lotuscloud/hcp/internal/sshkey"
)

// readSSHKeys reads the values of --ssh-key, each of which is a key or a file of keys.
func (a *app) readSSHKeys(values []string) ([]string, error) {
	var all []string
	for i, v := range values {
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
			return nil, usage("private_key", "%s is a private key; it was not sent. Use the public key, which usually has the same file name with .pub", source)
		case errors.Is(err, sshkey.ErrNoKey):
			return nil, usage("no_key", "there is no key in %s", source)
		case err != nil:
			return nil, usage("invalid_ssh_key", "invalid SSH key in %s: %v", source, err)
		}
		all = append(all, keys...)
	}
	return all, nil
}
