package node

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/seed"
)

var errNotANode = errors.New("the user data is not that of a node")

// settings are a seed that has been checked.
type settings struct {
	k8s.Seed
	nic            seed.NIC
	server         string
	authority      *x509.CertPool
	pods, services netip.Prefix
}

// loadSeed keeps a copy of a node's seed, so that later boots do not depend on the disc.
func (n *node) loadSeed(ctx context.Context) (files seed.Files, err error) {
	const path = "/var/lib/hcp-node/seed.json"
	if stored, err := os.ReadFile(path); err == nil {
		err = json.Unmarshal(stored, &files)
		return files, err
	}
	err = n.await(ctx, "the seed", func() (err error) {
		files, err = seed.ReadFiles(ctx)
		return err
	})
	if err != nil || !bytes.HasPrefix(files.UserData, []byte(k8s.SeedPrefix)) {
		return files, err
	}
	stored, err := json.Marshal(files)
	if err != nil {
		return files, err
	}
	return files, writeFile(path, string(stored), 0o600)
}

func parseSeed(files seed.Files) (settings, error) {
	s := settings{authority: x509.NewCertPool()}
	text, isNode := bytes.CutPrefix(files.UserData, []byte(k8s.SeedPrefix))
	if !isNode {
		return s, errNotANode
	}
	if err := json.Unmarshal(text, &s.Seed); err != nil {
		return s, fmt.Errorf("reading the seed: %w", err)
	}
	if !slices.Contains(k8s.Versions(), s.Version) {
		return s, fmt.Errorf("this image has Kubernetes %v, and not %q", k8s.Versions(), s.Version)
	}
	if !s.authority.AppendCertsFromPEM([]byte(s.CA)) {
		return s, errors.New("the seed has no CA certificate")
	}
	var badNIC, badPods, badServices error
	s.nic, badNIC = files.OnlyNIC()
	s.pods, badPods = netip.ParsePrefix(s.PodCIDR)
	s.services, badServices = netip.ParsePrefix(s.ServiceCIDR)
	s.server = fmt.Sprint("https://", s.Endpoint, ":", k8s.Port)
	return s, errors.Join(badNIC, badPods, badServices)
}
