package edge

import (
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hkdf"
	"crypto/sha256"
	"net/http"
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/edge/authority"
	"github.com/lotuscloud/hcp/persistence"
)

// Service is what the steps and the guard need of their node.
type Service struct {
	Store     persistence.Store
	Sealer    persistence.Sealer
	Providers *backend.Registry
	// Directory is the URL of the ACME server, if there is one. HTTP reaches it.
	Directory string
	HTTP      *http.Client
	DNSWait   time.Duration
}

func serviceOf(job *kind.Job) Service { return kind.Instance[Service](job.Services) }

var errNoACME = hcp.Errorf(hcp.CodeFeatureNotSupported, "acme_not_enabled", "this cloud has no ACME server").
	WithHint("upload a certificate, or ask the operator to set acme.directory")

// authorityOf gives each project its own account, because an authority lets an account reuse the domains that it has proved.
func (s Service) authorityOf(ctx context.Context, project hcp.ProjectID) (authority.Authority, error) {
	if s.Directory == "" {
		return nil, errNoACME
	}
	seed, seedErr := auth.DerivedKey(ctx, s.Store, s.Sealer, "acme/accounts", sha256.Size)
	scalar, err := hkdf.Key(sha256.New, seed, nil, string(project), sha256.Size)
	if err := cmp.Or(seedErr, err); err != nil {
		return nil, err
	}
	scalar[0] &= 0x7f // This keeps it below the order of the curve.
	key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), scalar)
	return authority.NewACME(s.Directory, s.HTTP, key), err
}

// GuardCertificate refuses an order that no authority would get. It is the admission.Guard of creates.
func (s Service) GuardCertificate(ctx context.Context, _ resource.Request, _, next resource.Resource) error {
	if s.Directory != "" {
		return nil
	}
	c, err := kind.Decode[CertificateSpec, CertificateStatus](next)
	if err != nil || c.Spec.isUploaded() {
		return err
	}
	b, err := kind.Get[Spec, Status](ctx, s.Store, c.Project, KindLoadBalancer, c.Spec.LoadBalancer)
	if isSimulated := b.Status.Group.Offering == ""; err != nil || isSimulated {
		return err
	}
	return errNoACME
}
