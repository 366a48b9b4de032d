package textfile

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
)

// ReadRoots returns the system's certificate authorities together with those in a file.
func ReadRoots(path string) (*x509.CertPool, error) {
	pem, err := ReadPEM(path)
	if err != nil {
		return nil, err
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	if !roots.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("%s contains no certificate", path)
	}
	return roots, nil
}

// ReadKeyPair is tls.LoadX509KeyPair for files in any text encoding.
func ReadKeyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := ReadPEM(certFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := ReadPEM(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}
