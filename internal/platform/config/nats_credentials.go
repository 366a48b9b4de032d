package config

import "errors"

// NatsCredentials are the files with which a node connects to an external NATS server.
type NatsCredentials struct {
	CAFile            string
	CertFile, KeyFile string
	CredsFile         string
	NKeyFile          string
	TLSHandshakeFirst bool
}

func natsCredentialSettings() []Setting {
	return []Setting{
		text("nats.ca_file", "CA certificates to trust for nats.url, in addition to the system's; makes TLS mandatory", func(c *Config) *string { return &c.Nats.Credentials.CAFile }),
		text("nats.cert_file", "client certificate for nats.url", func(c *Config) *string { return &c.Nats.Credentials.CertFile }),
		text("nats.key_file", "private key of nats.cert_file", func(c *Config) *string { return &c.Nats.Credentials.KeyFile }),
		text("nats.creds_file", "credentials file with a user JWT and its seed, for nats.url", func(c *Config) *string { return &c.Nats.Credentials.CredsFile }),
		text("nats.nkey_file", "file with a user's NKey seed, for nats.url", func(c *Config) *string { return &c.Nats.Credentials.NKeyFile }),
		onOff("nats.tls_handshake_first", "start TLS before the server's greeting, for a server in nats.url that has handshake_first enabled", func(c *Config) *bool { return &c.Nats.Credentials.TLSHandshakeFirst }),
	}
}

func (n Nats) checkCredentials() error {
	switch c := n.Credentials; {
	case c != NatsCredentials{} && n.URL == "":
		return errors.New("nats.ca_file, nats.cert_file, nats.creds_file, nats.nkey_file and nats.tls_handshake_first apply to an external NATS server; set nats.url")
	case (c.CertFile == "") != (c.KeyFile == ""):
		return errors.New("nats.cert_file and nats.key_file must be set together")
	case c.CredsFile != "" && c.NKeyFile != "":
		return errors.New("set either nats.creds_file or nats.nkey_file")
	}
	return nil
}
