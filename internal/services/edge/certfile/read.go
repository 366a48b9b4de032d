package certfile

import (
	"crypto"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// contents is what the texts have, in any order.
type contents struct {
	certificates []*x509.Certificate
	keys         []crypto.Signer
}

var (
	// Editors and shells leave byte order marks, the null bytes of UTF-16, and escaped line breaks.
	artifacts = strings.NewReplacer("\ufeff", "", "\ufffd", "", "\xff", "", "\xfe", "", "\x00", "", `\r`, "\n", `\n`, "\n", "\u00a0", " ")
	lineBreak = regexp.MustCompile(`\s*[\r\n]\s*`)
	boundary  = regexp.MustCompile(`-----(BEGIN|END) [A-Z0-9 ]+-----`)
)

func (c *contents) read(text, password string) error {
	text = strings.TrimSpace(artifacts.Replace(text))
	if text == "" {
		return nil
	} else if boundary.MatchString(text) {
		return c.readPEM(text, password)
	}
	decoded, err := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(text), ""))
	if err != nil {
		return errors.New("a file is neither PEM nor base64; send a binary file, such as PKCS#12, as the output of base64")
	} else if boundary.Match(decoded) { // as in a Kubernetes secret
		return c.read(string(decoded), password)
	}
	return c.addCertificates(decoded, password)
}

func (c *contents) readPEM(text, password string) error {
	// Files that were joined without a final line break have two boundaries on one line.
	rest := []byte(lineBreak.ReplaceAllString(boundary.ReplaceAllString(text, "\n$0\n"), "\n"))
	for range max(strings.Count(text, "-----BEGIN "), strings.Count(text, "-----END ")) {
		var block *pem.Block
		if block, rest = pem.Decode(rest); block == nil {
			return errors.New("a PEM block is damaged or cut off; copy the file again")
		}
		if err := c.add(block, password); err != nil {
			return err
		}
	}
	return nil
}

func (c *contents) add(block *pem.Block, password string) (err error) {
	var key any
	switch label := block.Type; {
	case label == "ENCRYPTED PRIVATE KEY" || block.Headers["DEK-Info"] != "":
		return errors.New("the private key is encrypted; decrypt it with openssl pkey, or send PKCS#12")
	case label == "CERTIFICATE":
		return c.addCertificates(block.Bytes, password)
	case label == "PKCS7":
		return errors.New("a file is PKCS#7; convert it with openssl pkcs7 -print_certs")
	case label == "PRIVATE KEY":
		key, err = x509.ParsePKCS8PrivateKey(block.Bytes)
	case label == "RSA PRIVATE KEY":
		key, err = x509.ParsePKCS1PrivateKey(block.Bytes)
	case label == "EC PRIVATE KEY":
		key, err = x509.ParseECPrivateKey(block.Bytes)
	case strings.HasSuffix(label, "PRIVATE KEY"):
		return errKey
	default: // such as EC PARAMETERS
		return nil
	}
	if err != nil {
		return errKey
	}
	return c.addKey(key)
}

var errKey = errors.New("the private key is damaged, or is not RSA, ECDSA or Ed25519; export it again with openssl pkey")

func (c *contents) addKey(key any) error {
	signer, canSign := key.(crypto.Signer)
	if !canSign {
		return errKey
	}
	c.keys = append(c.keys, signer)
	return nil
}

// addCertificates takes PKCS#12 too, because certutil labels whatever it encodes as a certificate.
func (c *contents) addCertificates(der []byte, password string) error {
	if file, ok := parsePKCS12(der); ok {
		key, certificates, err := file.open(password)
		if err != nil {
			return err
		}
		c.certificates = append(c.certificates, certificates...)
		return c.addKey(key)
	}
	certificate, err := x509.ParseCertificate(der)
	if err != nil && strings.Contains(err.Error(), "negative serial") {
		return errors.New("a certificate has a negative serial number; have it issued again, or leave it out if it is a root")
	} else if err != nil {
		return fmt.Errorf("a file has neither a certificate nor PKCS#12 in DER (%w); convert it to PEM with openssl", err)
	}
	c.certificates = append(c.certificates, certificate)
	return nil
}
