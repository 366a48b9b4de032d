package kubernetes

import (
	"context"
	"crypto/x509"
	"crypto/x509/pkix"
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

// credentialLife is how long access outlasts the role that gave it.
const credentialLife = 5 * time.Minute

const actionEdit, actionAdminister = "k8s_cluster.edit_objects", "k8s_cluster.administer"

func accessActions() []v1.KindAction {
	return []v1.KindAction{
		{Name: "k8s_cluster.read_credentials", Role: auth.ProjectViewer},
		{Name: actionEdit, Role: auth.ProjectOperator},
		{Name: actionAdminister, Role: auth.ProjectOwner},
	}
}

// Credentials is the result of the read credentials.
type Credentials struct {
	User        string `json:"user" doc:"The caller's name in Kubernetes"`
	Group       string `json:"group" doc:"The group that follows from the caller's role"`
	Certificate string `json:"client_certificate" doc:"The certificate, in PEM"`
	Key         string `json:"client_key" kind:"secret" doc:"Its private key, in PEM. HCP keeps no copy"`
	ExpiresAt   string `json:"expires_at" doc:"When the API server stops accepting it"`
}

func readCredentials(ctx context.Context, c Cluster, see kind.Sight) (Credentials, error) {
	if c.ObservedGeneration == 0 {
		return Credentials{}, hcp.Errorf(hcp.CodeConflict, "wrong_lifecycle", "the cluster has not been created").
			WithHint("wait for its job, or retry that")
	}
	config, err := role().Config(ctx, kind.Instance[*servicevms.Hub](see.Services), c.ID)
	if err != nil {
		return Credentials{}, err
	}
	user, group, until := "hcp:user:"+see.Caller, k8s.GroupViewers, see.Now.Add(credentialLife) // No subject can pass for system:NAME.
	if see.May(actionAdminister) {
		group = k8s.GroupAdmins
	} else if see.May(actionEdit) {
		group = k8s.GroupEditors
	}
	pair, err := servicevms.KeyPair(config.Keys.CA).Issue(&x509.Certificate{
		Subject:     pkix.Name{CommonName: user, Organization: []string{group}},
		NotAfter:    until,
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}, see.Now)
	return Credentials{User: user, Group: group, Certificate: pair.Certificate, Key: pair.Key, ExpiresAt: formatTime(until)}, err
}

func formatTime(at time.Time) string { return at.UTC().Format(time.RFC3339) }
