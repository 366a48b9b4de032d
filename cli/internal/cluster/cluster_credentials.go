package cluster

import (
	"encoding/json"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
	"github.com/lotuscloud/hcp/internal/text/textfile"
)

const credentialFieldsHelp = "For libvirt, pass --ssh-key and --known-hosts for qemu+ssh hosts, and --tls-ca, --tls-cert and --tls-key for qemu+tls hosts. " +
	"The matching JSON fields are private_key, known_hosts, ca, client_cert and client_key. JSON also takes passphrase for an encrypted SSH key, " +
	"and host_key in place of known_hosts."

// keyFile is a flag that names the file for one field of a libvirt cluster's credentials.
type keyFile struct {
	flag, field, help string
	path              string
}

// keyFiles are groups of flags that must be given together.
type keyFiles [][]*keyFile

func keyFileFlags(cmd *cobra.Command) keyFiles {
	groups := keyFiles{{
		{flag: "ssh-key", field: "private_key", help: "SSH private key `file` for qemu+ssh hosts"},
		{flag: "known-hosts", field: "known_hosts", help: "known_hosts `file` with the keys of the qemu+ssh hosts"},
	}, {
		{flag: "tls-ca", field: "ca", help: "CA certificate `file` for qemu+tls hosts"},
		{flag: "tls-cert", field: "client_cert", help: "client certificate `file` for qemu+tls hosts"},
		{flag: "tls-key", field: "client_key", help: "client private key `file` for qemu+tls hosts"},
	}}
	for _, group := range groups {
		for _, f := range group {
			cmd.Flags().StringVar(&f.path, f.flag, "", f.help)
		}
	}
	return groups
}

// credentialsFrom reads the credentials from key files or from JSON. It returns nil if neither is given.
func credentialsFrom(a *command.App, groups keyFiles, file string, stdin bool) (json.RawMessage, error) {
	fields := map[string]string{}
	for _, group := range groups {
		for i, f := range group {
			if f.path == "" {
				continue
			}
			if file != "" || stdin {
				return nil, failure.Usage("invalid_flag", "--%s cannot be combined with --credentials-file or --credentials-stdin", f.flag)
			}
			if next := group[(i+1)%len(group)]; next.path == "" {
				return nil, failure.Usage("missing_flag", "--%s requires --%s, because the credentials are stored as a whole", f.flag, next.flag)
			}
			text, err := textfile.ReadPEM(a.ExpandHome(f.path))
			if err != nil {
				return nil, failure.Usage("unreadable", "cannot read --%s: %v", f.flag, err)
			}
			fields[f.field] = string(text)
		}
	}
	if len(fields) == 0 {
		return readCredentials(a, file, stdin)
	}
	raw, err := json.Marshal(fields)
	if len(raw) > maxCredentials {
		return nil, failure.Usage("too_large", "the credentials are larger than %d bytes", maxCredentials)
	}
	return raw, err
}
