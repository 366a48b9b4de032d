package command

import (
	"bytes"
	"regexp"
	"strings"
)

var redacted = []byte("[redacted]")

// Shapes of secrets, wherever they stand: in a field, a text, a URL.
var (
	secretToken   = regexp.MustCompile(`eyJ[\w-]{8,}\.[\w-]+\.[\w-]*|\bhcpkey\.[\w.-]+`)
	secretKey     = regexp.MustCompile(`(?s)-----BEGIN [A-Z ]*PRIVATE KEY-----.*?(?:-----END [A-Z ]*PRIVATE KEY-----|$)`)
	secretInURL   = regexp.MustCompile(`(://[^/@\s":]*:)[^/@\s"]+@`)
	secretField   = regexp.MustCompile(`(?i)("[^"]*(?:passw|secret|credential|private_?key|access_?key|api_?key|user_?data|token"|authorization)[^":]*"?\s*:\s*)("(?:[^"\\]|\\.)*"|\{[^{}]*\}|\[[^\[\]]*\])`)
	secretInWords = regexp.MustCompile(`(?i)((?:passw\w*|secret|token|api_?key|access_?key|authorization)\s*[=:]\s*(?:bearer\s+)?|\bbearer\s+)[^\s"\\,;&]{3,}`)
)

// Redactor takes secrets out of what leaves this machine: those that are known, and
// what looks like one.
type Redactor struct{ known []string }

// KnownSecrets are the tokens that this run could use.
func (a *App) KnownSecrets() Redactor {
	var r Redactor
	add := func(s string) {
		if s = strings.TrimSpace(s); len(s) >= 4 {
			r.known = append(r.known, s)
		}
	}
	files := []string{a.Global.TokenFile, a.Env[EnvTokenFile]}
	add(a.Env[EnvToken])
	if c, err := a.LoadConfig(); err == nil {
		for _, x := range c.Contexts {
			l, _ := a.loginOf(x)
			for _, s := range []string{x.Token.Reveal(), l.IDToken, l.RefreshToken, l.Client.Secret} {
				add(s)
			}
			files = append(files, x.TokenFile)
		}
	}
	for _, name := range files {
		if b, err := ReadText(a.ExpandHome(name)); err == nil {
			add(string(b))
		}
	}
	return r
}

func (r Redactor) Redact(b []byte) []byte {
	for _, s := range r.known {
		b = bytes.ReplaceAll(b, []byte(s), redacted)
	}
	b = secretKey.ReplaceAll(b, redacted)
	b = secretToken.ReplaceAll(b, redacted)
	b = secretInURL.ReplaceAll(b, []byte("${1}[redacted]@"))
	b = secretField.ReplaceAll(b, []byte(`${1}"[redacted]"`))
	return secretInWords.ReplaceAll(b, []byte("${1}[redacted]"))
}
