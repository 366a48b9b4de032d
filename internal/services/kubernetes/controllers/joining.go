package controllers

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"maps"
	"net"
	"slices"
	"strings"
)

const tokenLabel = "hcp.lotuscloud/bootstrap-token"

type secret struct {
	meta `json:"metadata"`
	Data map[string][]byte
}

type signingRequest struct {
	meta `json:"metadata"`
	Spec struct {
		Request              []byte
		SignerName, Username string
	}
	Status struct{ Conditions conditions }
}

func (p *plan) planTokens() {
	unused := byKey(p.tokens)
	for _, name := range sortedKeys(p.listed) {
		id, password, ok := strings.Cut(p.listed[name].Token, ".")
		if !ok {
			continue
		}
		m := meta{Namespace: systemNamespace, Name: "bootstrap-token-" + id}
		data := map[string][]byte{
			"token-id":                       []byte(id),
			"token-secret":                   []byte(password),
			"usage-bootstrap-authentication": []byte("true"),
		}
		if !maps.EqualFunc(unused[m.key()].Data, data, bytes.Equal) {
			p.apply(nodeLane, secrets, m, fields{
				"metadata": fields{"labels": fields{tokenLabel: "true"}},
				"type":     "bootstrap.kubernetes.io/token",
				"data":     data,
			})
		}
		delete(unused, m.key())
	}
	for _, key := range sortedKeys(unused) {
		p.remove(nodeLane, secrets, unused[key].meta)
	}
}

// planCertificates denies nothing, because the next document may list the node or its address.
func (p *plan) planCertificates() {
	for _, r := range p.requests {
		if len(r.Status.Conditions) == 0 && p.mayApprove(r) {
			approved := fields{"type": "Approved", "status": "True", "reason": "NodePoolMember"}
			p.patch(nodeLane, signingRequests, r.meta, "/approval", fields{"status": fields{"conditions": []fields{approved}}})
		}
	}
}

// mayApprove checks the identity. The two signers check the signature and the key usages.
func (p *plan) mayApprove(r signingRequest) bool {
	block, _ := pem.Decode(r.Spec.Request)
	if block == nil {
		return false
	}
	csr, err := x509.ParseCertificateRequest(block.Bytes)
	if err != nil || !slices.Equal(csr.Subject.Organization, []string{"system:nodes"}) || len(csr.EmailAddresses)+len(csr.URIs) > 0 {
		return false
	}
	name, isNode := strings.CutPrefix(csr.Subject.CommonName, "system:node:")
	n, isListed := p.listed[name]
	if !isNode || !isListed {
		return false
	}
	isFromNode := r.Spec.Username == csr.Subject.CommonName
	switch r.Spec.SignerName {
	case "kubernetes.io/kube-apiserver-client-kubelet":
		id, _, hasToken := strings.Cut(n.Token, ".")
		isFromToken := hasToken && r.Spec.Username == "system:bootstrap:"+id
		return (isFromNode || isFromToken) && len(csr.DNSNames)+len(csr.IPAddresses) == 0
	case "kubernetes.io/kubelet-serving":
		hasOtherName := slices.ContainsFunc(csr.DNSNames, func(host string) bool { return host != name })
		hasOtherAddress := slices.ContainsFunc(csr.IPAddresses, func(ip net.IP) bool { return ip.String() != n.Address })
		return isFromNode && !hasOtherName && !hasOtherAddress
	}
	return false
}
