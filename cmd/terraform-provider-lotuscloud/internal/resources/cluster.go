package resources

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/text/canonical"
)

func clusterType() object.Type {
	return object.Type{
		Name: "cluster", Noun: "cluster",
		Doc: "A cluster is a hypervisor cluster that is registered with HCP. It requires an operator token. Deleting it " +
			"changes nothing on the hypervisor, and is refused while it has VMs.",
		Example: `variable "pve_token_secret" {
  type      = string
  ephemeral = true
}

resource "lotuscloud_cluster" "pve" {
  name     = "pve-a"
  driver   = "proxmox"
  endpoint = "https://pve1.example.org:8006,https://pve2.example.org:8006"
  options  = { storage = "ceph" }
  credentials = {
    token_id     = "hcp@pve!hcp"
    token_secret = var.pve_token_secret
  }
  credentials_version = 1
}`,
		Fields: []object.Field{
			{Name: "name", Use: object.Required, Doc: "The name, which is unique."},
			{Name: "driver", Use: object.Required, Replace: true, Enum: []string{"libvirt", "proxmox", "vsphere", "hyperv", "sim"},
				Doc: "The kind of hypervisor."},
			{Name: "endpoint", Use: object.Required, Doc: "The URL of the hypervisor, without credentials. Separate several hosts with commas.",
				Same: sameCanonical("endpoint", func(_ context.Context, _ *session.Session, v object.Values) (string, error) {
					return canonical.Endpoint(v.String("driver"), v.String("endpoint")), nil
				})},
			{Name: "options", Kind: object.Map, AllowEmpty: true, Doc: "The options of the driver."},
			{Name: "credentials", Kind: object.Map, WriteOnly: true,
				Doc: "The credential fields of the driver. Removing the attribute leaves the stored credentials unchanged."},
			{Name: "maintenance", Kind: object.Bool, Doc: "Whether the cluster is in maintenance mode, in which it gets no new VMs."},
			{Name: "unchecked", Kind: object.Bool, Unreadable: true,
				Doc: "Save the settings without a successful connection test, and do not wait until the cluster is ready."},
			lrnField(),
		},
		Read: func(ctx context.Context, s *session.Session, key object.Values) (object.Values, error) {
			return object.From(s.Ops().GetCluster(ctx, key.String("id")))
		},
		Plan: planCluster, Create: createCluster, Update: updateCluster,
		Delete: func(ctx context.Context, s *session.Session, have object.Values) error {
			return s.Ops().DeleteCluster(ctx, have.String("id"))
		},
	}
}

func planCluster(ctx context.Context, s *session.Session, p *object.Plan) error {
	if p.Has("credentials_version") && p.New["credentials_version"] != nil && p.Config["credentials"] == nil {
		return errors.New("credentials_version changes, but credentials is not set; set the new credentials")
	}
	noteName(s, "cluster", p)
	warnIfDeleteFails(ctx, p, s.Ops().DeleteCluster, "Register a second cluster instead, and move the VMs there.")
	return nil
}

func createCluster(ctx context.Context, s *session.Session, want object.Values) (string, func(context.Context) error, error) {
	var in v1.RegisterCluster
	if err := want.Into(&in); err != nil {
		return "", nil, err
	}
	cluster, err := s.Ops().RegisterCluster(ctx, in)
	id := string(cluster.ID)
	return id, func(ctx context.Context) error {
		if want.Bool("maintenance") {
			if _, err := s.Ops().SetMaintenance(ctx, id, true); err != nil {
				return err
			}
		}
		if in.Unchecked {
			return nil
		}
		return pollCatalog(ctx, "the first inventory scan of the cluster", func() (bool, error) {
			c, err := s.Ops().GetCluster(ctx, id)
			return c.Info != nil && c.Limit != nil && isReachable(c), err
		})
	}, withCause(err)
}

func isReachable(c hcp.ClusterView) bool { return c.Reachability != nil && c.Reachability.Reachable }

// withCause adds the hypervisor's own words to a failed connection test.
func withCause(err error) error {
	if err != nil && hcp.AsError(err).Details["cause"] != nil {
		return fmt.Errorf("%w\nCause: %v", err, hcp.AsError(err).Details["cause"])
	}
	return err
}

// updateCluster enters maintenance mode before any other change, and leaves it after them.
func updateCluster(ctx context.Context, s *session.Session, c object.Change) error {
	id, isInMaintenance := c.Old.String("id"), c.New.Bool("maintenance")
	if c.Has("maintenance") && isInMaintenance {
		if _, err := s.Ops().SetMaintenance(ctx, id, true); err != nil {
			return err
		}
	}
	if err := updateConnection(ctx, s.Ops(), c); err != nil || !c.Has("maintenance") || isInMaintenance {
		return withCause(err)
	}
	_, err := s.Ops().SetMaintenance(ctx, id, false)
	return err
}

// updateConnection changes settings and credentials, which HCP tests separately, each with the stored other.
func updateConnection(ctx context.Context, ops *client.Ops, c object.Change) error {
	id, isUnchecked := c.Old.String("id"), c.New.Bool("unchecked")
	save := func(ctx context.Context, from object.Values, isUnchecked bool) error {
		if !c.Has("name", "endpoint", "options") {
			return nil
		}
		in := v1.UpdateCluster{Unchecked: isUnchecked}
		if err := (object.Change{New: from, Fields: c.Fields}).Only("name", "endpoint", "options").Into(&in); err != nil {
			return err
		}
		if c.Has("options") && in.Options == nil {
			in.Options = &map[string]string{}
		}
		_, err := ops.UpdateCluster(ctx, id, in)
		return err
	}
	if !c.Has("credentials_version") || c.New["credentials"] == nil {
		return save(ctx, c.New, isUnchecked)
	}
	credentials, err := json.Marshal(c.New["credentials"])
	if err != nil {
		return err
	}
	rotate := func() error {
		_, err := ops.SetCredentials(ctx, id, v1.SetCredentials{Credentials: credentials, Unchecked: isUnchecked})
		return err
	}
	if err := rotate(); err == nil {
		return save(ctx, c.New, isUnchecked)
	} else if !c.Has("endpoint", "options") || hcp.IsCode(err, hcp.CodeForbidden) {
		return err
	}
	// The new credentials may work only with the new settings. Those go first, because only they can be restored.
	if err := save(ctx, c.New, true); err != nil {
		return err
	}
	if err = rotate(); err != nil {
		restoring, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
		defer cancel()
		if restoreErr := save(restoring, c.Old, true); restoreErr != nil {
			return fmt.Errorf("%w\nThe previous settings could not be restored: %v", err, restoreErr)
		}
	}
	return err
}

func clusterListing() listing {
	convert := func(c hcp.ClusterView) object.Values {
		var info hcp.ClusterInfoView
		if c.Info != nil {
			info = *c.Info
		}
		hosts := []string{}
		for _, host := range info.Hosts {
			hosts = append(hosts, host.Name)
		}
		v := valuesOf(c, capabilityValues(info.Capabilities))
		v["reachable"], v["version"], v["hosts"], v["networks"] = isReachable(c), info.Version, hosts, append([]string{}, info.Networks...)
		return v
	}
	return listing{name: "cluster", noun: "cluster",
		fields: append(append(clusterType().Fields, capabilityFields()...),
			object.Field{Name: "reachable", Kind: object.Bool, Doc: "Whether HCP can reach the cluster."},
			object.Field{Name: "version", Doc: "The version of the hypervisor."},
			object.Field{Name: "hosts", Kind: object.List, Doc: "The names of the hosts."},
			object.Field{Name: "networks", Kind: object.List, Doc: "The provider networks that can be published, if the driver lists them."}),
		get: func(ctx context.Context, s *session.Session, key object.Values) (object.Values, error) {
			cluster, err := s.Ops().GetCluster(ctx, key.String("id"))
			return convert(cluster), err
		},
		list: func(ctx context.Context, s *session.Session) ([]object.Values, error) {
			page, err := s.Ops().ListClusters(ctx)
			return pageValues(page, convert), err
		},
	}
}
