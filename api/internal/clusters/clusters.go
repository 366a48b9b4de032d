package clusters

import (
	"bytes"
	"encoding/json"
	"net/http"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/text/canonical"
)

func listClusters(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	states, err := s.Store.ListClusters(c.Ctx)
	if err != nil {
		return rest.Answer{}, err
	}
	p, err := s.Catalog.Infra.Get(c.Ctx, true)
	if err != nil {
		return rest.Answer{}, err
	}
	clusters := make([]hcp.Cluster, 0, len(states))
	for _, st := range states {
		clusters = append(clusters, st.Cluster)
	}
	return rest.All(clusters, func(cl hcp.Cluster) hcp.ClusterView { return ClusterView(p, cl) })
}

func getCluster(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	cl, err := c.TheCluster()
	if err != nil {
		return rest.Answer{}, err
	}
	p, err := s.Catalog.Infra.Get(c.Ctx, true)
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.OK(ClusterView(p, cl))
}

// clusterCommand sends a command to the cluster's owner and answers with the
// view as it is afterwards. The actor's own bytes are kept for replays.
func clusterCommand(s *rest.Server, c *rest.Call, cmd hcp.Command) (rest.Answer, error) {
	a, err := s.Do(c, cmd)
	s.Catalog.Infra.Forget()
	if err != nil {
		return rest.Answer{}, err
	}
	out := c.Accepted(a)
	if out.Status == 0 || out.Status == http.StatusAccepted {
		out.Status = c.Route.Status
	}
	if c.Route.Answer == nil {
		return rest.Answer{Status: http.StatusNoContent, Replayed: a.Replayed}, nil
	}
	if !a.Replayed {
		out.Status = c.Route.Status
	}
	if len(out.Raw) > 0 {
		return out, nil
	}
	st, err := s.Store.LoadCluster(c.Ctx, string(cmd.Cluster))
	if err != nil {
		return rest.Answer{}, err
	}
	p, err := s.Catalog.Infra.Get(c.Ctx, true)
	if err != nil {
		return rest.Answer{}, err
	}
	out.Body = ClusterView(p, st.Cluster)
	return out, nil
}

func registerCluster(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.RegisterCluster
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	name, err := rest.CleanName(in.Name)
	if err != nil {
		return rest.Answer{}, err
	}
	if err := rest.CheckEndpoint(in.Endpoint); err != nil {
		return rest.Answer{}, err
	}
	now := c.Now()
	cl := hcp.Cluster{
		ID:        rest.NewID[hcp.ClusterID](s, hcp.KindCluster),
		Name:      name,
		Driver:    in.Driver,
		Endpoint:  canonical.Endpoint(in.Driver, in.Endpoint),
		Options:   in.Options,
		CreatedAt: now,
		UpdatedAt: now,
	}
	c.Target = hcp.LRNOf("cluster", string(cl.ID))
	put := hcp.PutCluster{Cluster: cl, Unchecked: in.Unchecked}
	if put.Credentials, err = sealCredentials(s, cl.ID, in.Credentials, false); err != nil {
		return rest.Answer{}, err
	}
	return clusterCommand(s, c, hcp.Command{Verb: hcp.VerbClusterPut, Cluster: cl.ID, Put: &put})
}

func updateCluster(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	cl, err := c.TheCluster()
	if err != nil {
		return rest.Answer{}, err
	}
	var in v1.UpdateCluster
	if err := c.DecodeUpdate(&in, v1.UpdateCluster{Options: &cl.Options}); err != nil {
		return rest.Answer{}, err
	}
	base := hcp.Cluster{Name: cl.Name, Endpoint: cl.Endpoint, Options: cl.Options}
	if in.Name != nil {
		if cl.Name, err = rest.CleanName(*in.Name); err != nil {
			return rest.Answer{}, err
		}
	}
	if in.Endpoint != nil {
		if err := rest.CheckEndpoint(*in.Endpoint); err != nil {
			return rest.Answer{}, err
		}
		cl.Endpoint = canonical.Endpoint(cl.Driver, *in.Endpoint)
	}
	if in.Options != nil {
		cl.Options = *in.Options
	}
	cl.UpdatedAt = c.Now()
	put := hcp.PutCluster{Cluster: cl, Unchecked: in.Unchecked, Base: &base}
	return clusterCommand(s, c, hcp.Command{Verb: hcp.VerbClusterPut, Cluster: cl.ID, Put: &put})
}

// sealCredentials takes a JSON object.
func sealCredentials(s *rest.Server, cluster hcp.ClusterID, raw json.RawMessage, required bool) (hcp.Sealed, error) {
	raw = bytes.TrimSpace(raw)
	if len(raw) == 0 || bytes.Equal(raw, []byte("null")) {
		if required {
			return nil, rest.BadField("/credentials", "required", "the field is required")
		}
		return nil, nil
	}
	if raw[0] != '{' {
		return nil, rest.BadField("/credentials", "wrong_type", "credentials must be an object")
	}
	sealed, err := s.Sealer.Seal(raw, hcp.CredentialContext(cluster))
	if err != nil {
		return nil, hcp.Errorf(hcp.CodeInternal, "seal", "the credentials could not be encrypted").WithCause(err)
	}
	return sealed, nil
}

func setCredentials(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.SetCredentials
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	cl, err := c.TheCluster()
	if err != nil {
		return rest.Answer{}, err
	}
	sealed, err := sealCredentials(s, cl.ID, in.Credentials, true)
	if err != nil {
		return rest.Answer{}, err
	}
	return clusterCommand(s, c, hcp.Command{Verb: hcp.VerbClusterCredentials, Cluster: cl.ID,
		Put: &hcp.PutCluster{Cluster: cl, Credentials: sealed, Unchecked: in.Unchecked}})
}

func setMaintenance(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.SetMaintenance
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	cl, err := c.TheCluster()
	if err != nil {
		return rest.Answer{}, err
	}
	return clusterCommand(s, c, hcp.Command{Verb: hcp.VerbClusterMaintenance, Cluster: cl.ID, Enable: in.Enabled})
}

func probeCluster(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	cl, err := c.TheCluster()
	if err != nil {
		return rest.Answer{}, err
	}
	return clusterCommand(s, c, hcp.Command{Verb: hcp.VerbClusterProbe, Cluster: cl.ID})
}

func deleteCluster(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	cl, err := c.TheCluster()
	if err != nil {
		return rest.Answer{}, err
	}
	a, err := clusterCommand(s, c, hcp.Command{Verb: hcp.VerbClusterDelete, Cluster: cl.ID})
	if err == nil {
		s.CascadeDelete(c)
	}
	return a, err
}

func listOrphans(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	cl, err := c.TheCluster()
	if err != nil {
		return rest.Answer{}, err
	}
	a, err := s.Do(c, hcp.Command{Verb: hcp.VerbClusterOrphans, Cluster: cl.ID})
	if err != nil {
		return rest.Answer{}, err
	}
	var list hcp.OrphanList
	if err := rest.UnmarshalAnswer(a, &list); err != nil {
		return rest.Answer{}, err
	}
	if list.Items == nil {
		list.Items = []hcp.Orphan{}
	}
	if list.Unreached == nil {
		list.Unreached = []string{}
	}
	return rest.OK(list)
}
