package edge

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/edge/balancer"
	"github.com/lotuscloud/hcp/internal/services/edge/certfile"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

// CertificateSpec is what users set.
type CertificateSpec struct {
	LoadBalancer string `json:"load_balancer" ref:"http-load-balancer" kind:"immutable,column" doc:"The HTTP load balancer that presents it"`

	Domains []string `json:"domains,omitempty" kind:"immutable" maxItems:"20" doc:"The names for which HCP obtains and renews it through ACME. Set either domains or certificate"`
	DNSZone string   `json:"dns_zone,omitempty" label:"DNS zone" ref:"dns-zone" edge:"connected_to" kind:"immutable" doc:"Prove the domains with records in this DNS zone, as a wildcard needs. Otherwise they must lead to the load balancer's port 80"`

	Certificate string `json:"certificate,omitempty" kind:"secret,file" maxLength:"65536" doc:"The certificate to upload with its chain, in PEM or PKCS#12. The API takes PKCS#12 in base64. It may contain the key, and is never returned"`
	PrivateKey  string `json:"private_key,omitempty" kind:"secret,file" maxLength:"32768" doc:"Its private key in PEM. It is never returned"`
	Password    string `json:"password,omitempty" kind:"secret" maxLength:"256" doc:"The password of a PKCS#12 file"`
}

// CertificateStatus is what HCP sets.
type CertificateStatus struct {
	Names       []string `json:"names,omitempty" follows:"certificate" kind:"column" doc:"The names that it is valid for"`
	Issuer      string   `json:"issuer,omitempty" follows:"certificate" doc:"The authority that has signed it"`
	Fingerprint string   `json:"fingerprint,omitempty" follows:"certificate" doc:"Its SHA-256 fingerprint"`
	NotBefore   string   `json:"not_before,omitempty" follows:"certificate" doc:"When it became valid"`
	NotAfter    string   `json:"not_after,omitempty" follows:"certificate" kind:"column" doc:"When it expires"`
	ExpiresSoon bool     `json:"expires_soon,omitempty" follows:"certificate" doc:"It has less than 30 days left, and less than a quarter of its lifetime"`

	Order order `json:"private"`
}

// Certificate is a resource of its kind.
type Certificate = kind.Object[CertificateSpec, CertificateStatus]

type certificateStep = kind.Step[CertificateSpec, CertificateStatus]

const verbRenew = "renew"

func certificateKind() kind.Kind {
	entry := certificateEntry()
	obtain := slices.Concat(orderSteps(), []certificateStep{{Name: "install", Do: install}}, cleanUpSteps())
	create := slices.Concat([]certificateStep{{Name: "await_load_balancer", Do: awaitLoadBalancer, Undo: withdrawCertificate}}, obtain)
	return kind.Define(kind.Definition[CertificateSpec, CertificateStatus]{
		Name: KindCertificate, Service: "lb", DefaultLimit: 200, ForcesParts: true,
		Summary: "A certificate lets a load balancer serve HTTPS. You upload it, or HCP obtains and renews it through ACME",
		Example: CertificateSpec{LoadBalancer: "web", Domains: []string{"shop.example.com"}},
		Admit:   admitCertificate, Prepare: prepareCertificate, WarnOfDelete: entry.WarnOfDelete,
		AlsoNeeds: func(stored, next CertificateSpec) []string {
			if stored.DNSZone == "" && next.DNSZone != "" {
				return []string{"dns_record.create"}
			}
			return nil
		},

		Parts: challengeRecords, HasNoData: true,
		Create: create,
		Update: []certificateStep{{Name: "install", Do: reinstall}},
		Delete: slices.Concat([]certificateStep{{Name: "close_order", Do: closeOrder}}, entry.Delete()),
		Verbs: []kind.Verb[CertificateSpec, CertificateStatus]{{
			Name: verbRenew, Summary: "Obtain a new certificate through ACME now", Operator: true, In: servicevms.Usable(),
			Check: needsACME, Steps: obtain,
		}},

		Observe: observeCertificate,
		Events: []kind.Event[CertificateStatus]{{
			Type: "certificate.expiring", Summary: "A certificate has less than 30 days left, and less than a quarter of its lifetime",
			When: func(before, after CertificateStatus) bool { return after.ExpiresSoon && !before.ExpiresSoon },
		}, {
			Type: "certificate.renewed", Summary: "A load balancer presents a new certificate in place of an earlier one",
			When: func(before, after CertificateStatus) bool {
				return before.Fingerprint != "" && after.Fingerprint != before.Fingerprint
			},
		}},
	})
}

func (s CertificateSpec) isUploaded() bool { return len(s.Domains) == 0 }

func admitCertificate(c *Certificate) error {
	switch s := c.Spec; {
	case !s.isUploaded() && s.Certificate+s.PrivateKey+s.Password != "", s.isUploaded() && s.Certificate == "" && c.Stored == nil:
		return hcp.InvalidField("/domains", "one_of", "a certificate needs either domains, for ACME, or an uploaded certificate")
	case s.isUploaded() && s.DNSZone != "":
		return hcp.InvalidField("/dns_zone", "needs_domains", "dns_zone applies only to a certificate with domains")
	}
	return admitDomains(&c.Spec)
}

func prepareCertificate(ctx context.Context, c *Certificate, env kind.Env) error {
	if !c.Spec.isUploaded() {
		return checkZone(ctx, c, env)
	}
	if c.Stored != nil && (c.Spec.Certificate == "" || c.Spec.PrivateKey == "") { // Only the job can read the stored secrets.
		return nil
	}
	_, err := parseUpload(c.Spec, env.Now)
	return err
}

// parseUpload prefers a key in the certificate, because an update cannot clear the private_key of an earlier upload.
func parseUpload(s CertificateSpec, now time.Time) (certfile.Bundle, error) {
	bundle, err := certfile.Parse(s.Certificate, "", s.Password, now)
	if err != nil && s.PrivateKey != "" {
		bundle, err = certfile.Parse(s.Certificate, s.PrivateKey, s.Password, now)
	}
	if err = cmp.Or(err, balancer.Certificate{Chain: bundle.Chain, Key: bundle.Key}.Check()); err != nil {
		return bundle, hcp.InvalidField("/certificate", "invalid_certificate", err.Error())
	}
	return bundle, nil
}

func certificateEntry() servicevms.Entry[CertificateSpec, CertificateStatus, balancer.Config, balancer.Certificate] {
	return servicevms.Entry[CertificateSpec, CertificateStatus, balancer.Config, balancer.Certificate]{
		Role: role(), GroupKind: KindLoadBalancer,
		GroupOf: func(c *Certificate) string { return c.Spec.LoadBalancer },
		Swap: func(to *desired, c *Certificate, v *balancer.Certificate) *balancer.Certificate {
			if delete(to.Labels, c.ID); v != nil { // The load balancer's observer cannot read the documents.
				to.Labels[c.ID] = KindCertificate
			}
			return servicevms.SwapIn(&to.Config.Certificates, c.ID, v)
		},
	}
}

func awaitLoadBalancer(ctx context.Context, c *Certificate) error {
	return servicevms.AwaitCreated(ctx, c.Job, KindLoadBalancer, c.Spec.LoadBalancer)
}

func withdrawCertificate(ctx context.Context, c *Certificate) error {
	c.Status = CertificateStatus{}
	return certificateEntry().Unlist(ctx, c)
}

func install(ctx context.Context, c *Certificate) error {
	bundle, err := parseUpload(c.Spec, c.Job.Now)
	if !c.Spec.isUploaded() {
		bundle, err = issued(ctx, c)
	}
	if err != nil {
		return err
	}
	entry := certificateEntry()
	entry.Value = func(context.Context, *Certificate) (*balancer.Certificate, error) {
		return &balancer.Certificate{Chain: bundle.Chain, Key: bundle.Key}, nil
	}
	if err := entry.Apply(ctx, c); err != nil {
		return err
	}
	s := &c.Status
	s.Names, s.Issuer, s.Fingerprint, s.ExpiresSoon = bundle.Names, bundle.Issuer, bundle.Fingerprint, false
	s.NotBefore, s.NotAfter = bundle.NotBefore.UTC().Format(time.RFC3339), bundle.NotAfter.UTC().Format(time.RFC3339)
	return nil
}

func reinstall(ctx context.Context, c *Certificate) error {
	if !c.Spec.isUploaded() {
		return nil
	}
	return install(ctx, c)
}

func needsACME(c Certificate) error {
	if c.Spec.isUploaded() {
		return hcp.Errorf(hcp.CodeConflict, "uploaded", "HCP cannot renew an uploaded certificate").WithHint("update it with a new one")
	}
	return nil
}

func observeCertificate(_ context.Context, c *Certificate, see kind.Sight) (found kind.Finding, _ error) {
	from, fromErr := time.Parse(time.RFC3339, c.Status.NotBefore)
	until, err := time.Parse(time.RFC3339, c.Status.NotAfter)
	if err := cmp.Or(fromErr, err); err != nil {
		return found, err
	}
	life, left := until.Sub(from), until.Sub(see.Now)
	remedy := "upload a new one"
	if !c.Spec.isUploaded() {
		remedy = "its last job shows why it has not been renewed"
	}
	if c.Status.ExpiresSoon = left < min(life/4, 30*24*time.Hour); left <= 0 {
		servicevms.Note(&found, "expired", "not_renewed", "the certificate has expired; "+remedy)
	} else if c.Status.ExpiresSoon {
		servicevms.Note(&found, "expiring", "not_renewed", "the certificate expires at "+c.Status.NotAfter+"; "+remedy)
	}
	if c.Spec.isUploaded() || left > life/3 {
		return found, nil
	}
	// Authorities limit the failed validations per hour.
	last := c.LastJob
	hasFailed := last != nil && last.Kind.Word() == verbRenew && last.State != hcp.JobSucceeded
	if hasFailed {
		servicevms.Note(&found, "renewal_failed", "job_failed", "its renewal has failed, and HCP tries again every hour; its last job shows why")
	}
	if !hasFailed || see.Now.Sub(last.FinishedAt) > time.Hour {
		found.Repair = &kind.Repair{Verb: verbRenew, Reason: "certificate_due"}
	}
	return found, nil
}
