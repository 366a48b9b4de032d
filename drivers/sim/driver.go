package sim

import (
	"context"
	"encoding/json"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// Driver is one cluster of simulated hosts.
type Driver struct {
	api     *client
	now     func() time.Time
	settle  time.Duration
	lacks   []hcp.Capability
	hotplug bool
	hasOVN  bool
	views   sync.Map // open consoles, as *view

	closing sync.Once
	closed  error
}

var (
	_ drivers.Driver          = (*Driver)(nil)
	_ drivers.ImageImporter   = (*Driver)(nil)
	_ drivers.ArtefactChecker = (*Driver)(nil)
	_ drivers.Adopter         = (*Driver)(nil)
	_ drivers.Opener          = Open
)

// Open is the drivers.Opener of "sim". Endpoint is the URL of `hcpd sim`.
// Credentials are {"user","password"}, or nil. Options: settle_time (a duration,
// "0s" when absent): how long an unknown create may take to show; without: what the
// cluster is to lack, comma-separated, for example uefi; hotplug (true or false): running VMs can only
// grow, within limits; ovn_bridge (any name): NICs can be on subnets.
func Open(_ context.Context, cfg drivers.Config) (drivers.Driver, error) {
	cfg = cfg.WithDefaults()
	var fields []hcp.FieldError
	wrong := func(pointer, reason, detail string) {
		fields = append(fields, hcp.FieldError{Pointer: pointer, Reason: reason, Detail: detail})
	}
	u, err := url.Parse(cfg.Endpoint)
	if err != nil || u.Scheme != "http" || u.Host == "" || strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.User != nil {
		wrong("/endpoint", "invalid", "the endpoint of a simulated hypervisor must be a URL such as http://127.0.0.1:9000")
	}
	d := &Driver{now: cfg.Now}
	for _, name := range sorted(cfg.Options) {
		if name == "without" {
			for c := range strings.SplitSeq(cfg.Options[name], ",") {
				if d.lacks = append(d.lacks, hcp.Capability(strings.TrimSpace(c))); !capabilities(nil).Has(d.lacks[len(d.lacks)-1]) {
					wrong("/options/without", "invalid", "without must list capabilities of the simulated hypervisor, for example uefi")
				}
			}
			continue
		}
		if name == "hotplug" {
			if d.hotplug, err = strconv.ParseBool(cfg.Options[name]); err != nil {
				wrong("/options/hotplug", "invalid", "hotplug must be true or false")
			}
			continue
		}
		if name == "ovn_bridge" {
			if d.hasOVN = cfg.Options[name] != ""; !d.hasOVN {
				wrong("/options/ovn_bridge", "invalid", "ovn_bridge must name a bridge, for example br-int")
			}
			continue
		}
		if name != "settle_time" {
			wrong("/options/"+name, "unknown", "unknown option; valid options are hotplug, ovn_bridge, settle_time and without")
			continue
		}
		d.settle, err = time.ParseDuration(cfg.Options[name])
		if err != nil || d.settle < 0 {
			wrong("/options/settle_time", "invalid", "settle_time must be a duration such as 30s")
		}
	}
	var login simapi.LoginRequest
	if len(cfg.Credentials) > 0 {
		if err := json.Unmarshal(cfg.Credentials, &login); err != nil {
			wrong("/credentials", "invalid", "credentials must be an object with user and password")
		}
	}
	if len(fields) > 0 {
		e := hcp.Errorf(hcp.CodeInvalidRequest, "invalid_cluster", "the registration of the simulated hypervisor is not valid")
		e.Fields = fields
		return nil, e
	}
	d.api = newClient("http://"+u.Host, login, cfg.CallTimeout)
	d.api.now = cfg.Now
	return d, nil
}

func sorted(m map[string]string) []string {
	names := make([]string, 0, len(m))
	for name := range m {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

// Close logs out and drops the connections. A second Close does nothing.
func (d *Driver) Close() error {
	d.closing.Do(func() {
		d.views.Range(func(v, _ any) bool { _ = v.(*view).Close(); return true })
		d.closed = d.api.close()
	})
	return d.closed
}
