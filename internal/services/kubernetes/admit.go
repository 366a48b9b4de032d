package kubernetes

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/persistence"
)

var (
	dnsName   = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$`)
	mirrorURL = regexp.MustCompile(`^https?://[A-Za-z0-9][A-Za-z0-9.-]*(:[0-9]{1,5})?(/[\w./-]*)?$`)
)

func isDNSName(text string) bool { return len(text) <= 253 && dnsName.MatchString(text) }

func isDNSLabel(text string) bool { return isDNSName(text) && !strings.Contains(text, ".") }

func admit(c *Cluster) error {
	if c.Stored == nil {
		c.Status.MemberSecret = rand.Text()
	}
	pods, podsErr := parseRange("pod_cidr", c.Spec.PodCIDR, 8, 22)
	services, err := parseRange("service_cidr", c.Spec.ServiceCIDR, 12, 27)
	switch err := cmp.Or(podsErr, err, checkApart("service_cidr", services, "pod_cidr", pods)); {
	case err != nil:
		return err
	case slices.ContainsFunc(c.Spec.APINames, func(name string) bool { return !isDNSName(name) }):
		return hcp.InvalidField("/api_names", "invalid_name", "each of api_names must be a lowercase DNS name or an IPv4 address")
	case c.Spec.Public && len(c.Spec.AllowedCIDRs) == 0:
		return hcp.InvalidField("/allowed_cidrs", "required", "a public cluster needs allowed_cidrs, such as your own address with /32")
	case c.Spec.RegistryMirror != "" && !mirrorURL.MatchString(c.Spec.RegistryMirror):
		return hcp.InvalidField("/registry_mirror", "invalid_url", "registry_mirror must be an HTTP or HTTPS URL without credentials or a query")
	}
	spec, _ := groupOf(c)
	spec.AllowedCIDRs = c.Spec.AllowedCIDRs
	return cmp.Or(spec.Admit(), c.Status.Private.checkVersion(c.Spec.Version))
}

func parseRange(field, text string, shortest, longest int) (netip.Prefix, error) {
	cidr, err := netip.ParsePrefix(text)
	isShared := netip.MustParsePrefix("100.64.0.0/10").Contains(cidr.Addr())
	isPrivate := cidr.Addr().Is4() && (cidr.Addr().IsPrivate() || isShared)
	if err != nil || !isPrivate || cidr != cidr.Masked() || cidr.Bits() < shortest || cidr.Bits() > longest {
		return cidr, hcp.InvalidField("/"+field, "invalid_cidr",
			fmt.Sprintf("%s must be a private IPv4 range from /%d to /%d without host bits, such as 172.20.0.0/16", field, shortest, longest))
	}
	return cidr, nil
}

func checkApart(field string, cidr netip.Prefix, otherName string, other netip.Prefix) error {
	if cidr.Overlaps(other) {
		return hcp.InvalidField("/"+field, "cidr_overlap",
			fmt.Sprintf("%s %s overlaps %s (%s); choose another %[1]s", field, cidr, otherName, other))
	}
	return nil
}

func prepare(ctx context.Context, c *Cluster, env kind.Env) error {
	_, err := addonsOf(ctx, env.Store, c.Spec.Addons)
	if err := cmp.Or(err, group().Prepare(ctx, c, env)); err != nil {
		return err
	}
	if c.Stored != nil {
		if c.Status.Archive != "" {
			servicevms.WarnOfRetention(c, c.Stored.BackupRetentionDays, c.Spec.BackupRetentionDays)
		}
		return checkNodeVersions(ctx, env.Store, c)
	}
	if _, _, err := backend.Find(ctx, env.Store, objectstore.Service); err != nil && !c.Spec.NoBackups {
		return hcp.AsError(err).WithHint("backups need object storage; ask the operator to add it, or set no_backups")
	}
	c.Status.Private.Versions = map[string]string{}
	for _, m := range c.Status.Private.Group.Members {
		c.Status.Private.Versions[m.Name] = cmp.Or(c.Spec.Version, slices.MaxFunc(k8s.Versions(), compareVersions))
	}
	return checkOutsideVPC(ctx, env.Store, c)
}

// checkOutsideVPC keeps pods and Services from hiding the addresses of VMs.
func checkOutsideVPC(ctx context.Context, store persistence.Store, c *Cluster) error {
	subnet, err := kind.Get[networking.SubnetSpec, struct{}](ctx, store, c.Project, networking.KindSubnet, c.Spec.Subnet)
	if err != nil {
		return err
	}
	vpc, err := kind.Get[networking.VPCSpec, struct{}](ctx, store, c.Project, networking.KindVPC, subnet.Spec.VPC)
	cidr, _ := netip.ParsePrefix(vpc.Spec.CIDR)
	return cmp.Or(err,
		checkApart("pod_cidr", netip.MustParsePrefix(c.Spec.PodCIDR), "VPC "+vpc.Name, cidr),
		checkApart("service_cidr", netip.MustParsePrefix(c.Spec.ServiceCIDR), "VPC "+vpc.Name, cidr))
}
