package vsphere

import (
	"bytes"
	"crypto/sha1" //nolint:gosec // older hosts tell no other sum of their certificate
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"strings"

	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/drivers/line"
)

// hostThumbprint returns the strongest thumbprint that a ticket or lease has for its host, or "". vSphere 9 can send the
// certificate instead, 7.0 Update 3 a list of thumbprints, and older versions send one, which is usually a SHA-1.
func hostThumbprint(certificate string, list []types.VirtualMachineCertThumbprint, single string) (best string) {
	if block, _ := pem.Decode([]byte(certificate)); block != nil {
		sum := sha256.Sum256(block.Bytes)
		return hex.EncodeToString(sum[:])
	}
	for _, one := range append([]types.VirtualMachineCertThumbprint{{Thumbprint: single}}, list...) {
		if _, err := line.ParseFingerprint(one.Thumbprint); err == nil {
			return one.Thumbprint
		}
		if _, err := pinThumbprint(one.Thumbprint); err == nil {
			best = one.Thumbprint
		}
	}
	return best
}

// pinThumbprint trusts only the certificate with a SHA-256 or SHA-1 thumbprint.
func pinThumbprint(thumbprint string) (line.Judge, error) {
	if sum, err := line.ParseFingerprint(thumbprint); err == nil {
		return line.Pinned(sum), nil
	}
	sum, err := hex.DecodeString(strings.ReplaceAll(thumbprint, ":", ""))
	if err != nil || len(sum) != sha1.Size {
		return nil, errors.New("vCenter did not report the host's certificate or its thumbprint")
	}
	return func(s tls.ConnectionState, _ string) error {
		if got := sha1.Sum(s.PeerCertificates[0].Raw); !bytes.Equal(got[:], sum) {
			return errors.New("it does not match the thumbprint that vCenter reported")
		}
		return nil
	}, nil
}
