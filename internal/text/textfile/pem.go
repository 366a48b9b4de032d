package textfile

import (
	"crypto/x509"
	"encoding/pem"
)

// PEM decodes a file of certificates or of a private key. It converts a DER certificate, which is what Windows
// exports by default. It cannot fail, because a PEM parser ignores the text between blocks, where old CA bundles
// have comments in Latin-1.
func PEM(raw []byte) []byte {
	if _, err := x509.ParseCertificate(raw); err == nil {
		return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: raw})
	}
	if text, err := Decode(raw); err == nil {
		return text
	}
	return raw
}

// ReadPEM reads a file and applies PEM.
func ReadPEM(path string) ([]byte, error) {
	raw, err := ReadRaw(path)
	return PEM(raw), err
}
