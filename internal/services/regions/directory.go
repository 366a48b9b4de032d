package regions

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"net"
	"net/url"
	"slices"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/internal/engine/selfservice"
	"github.com/lotuscloud/hcp/persistence"
)

// maxRegions bounds a cloud. Every region asks every other for its health.
const maxRegions = 32

var errNoCloud = hcp.Errorf(hcp.CodeConflict, "no_regions", "this installation is not a region of a cloud").
	WithHint("make it a home region with hcpctl region init, or join one with hcpctl region join")

func alreadyJoined(state region.State) error {
	return hcp.Errorf(hcp.CodeConflict, "already_joined", "this installation is already region %q of a cloud", state.Self).
		WithHint("see hcpctl region list; hcpctl region leave ends that")
}

func checkHome(state region.State) error {
	if !state.IsJoined() {
		return errNoCloud
	}
	return state.CheckWritable()
}

// checkNothingWithheld keeps a join from handing out what a restore has brought back. Only this region would withhold it.
func (s *Service) checkNothingWithheld(ctx context.Context, who string) error {
	withheld, err := selfservice.ReadWithheld(ctx, s.Store)
	if err != nil {
		return err
	}
	grants, err := withheld.List(ctx, s.Store, s.Clock.Now())
	if len(grants) > 0 {
		return hcp.Errorf(hcp.CodeConflict, "access_withheld", "%s withholds roles or access keys since a restore", who).
			WithHint("review them there with hcpctl system withheld, and apply or delete each")
	}
	return err
}

// withAddresses sets the URLs that are given. The other regions use the endpoint unless they have their own.
func withAddresses(r region.Region, a v1.RegionAddresses) region.Region {
	if r.PeerURL == r.Endpoint {
		r.PeerURL = ""
	}
	r.Endpoint = strings.TrimRight(cmp.Or(a.Endpoint, r.Endpoint), "/")
	r.PeerURL = strings.TrimRight(cmp.Or(a.PeerURL, r.PeerURL, r.Endpoint), "/")
	return r
}

// checkAddresses applies the API's rule that tokens never cross a network in plain HTTP.
func checkAddresses(r region.Region) error {
	for _, text := range []string{r.Endpoint, r.PeerURL} {
		u, err := url.Parse(text)
		isValid := err == nil && u.Hostname() != "" && u.User == nil && !strings.ContainsAny(text, "?#")
		if isValid && u.Scheme != "https" {
			isValid = u.Scheme == "http" && (u.Hostname() == "localhost" || net.ParseIP(u.Hostname()).IsLoopback())
		}
		if !isValid {
			return hcp.Errorf(hcp.CodeInvalidRequest, "bad_endpoint", "a region's address must be an https URL without a user, query or fragment").
				WithHint("use the URL of its API, such as https://cloud.example.org/eu; http is allowed only on loopback")
		}
	}
	return nil
}

func checkNewRegion(state region.State, r region.Region) error {
	others := state.Without(r.Name)
	if i := slices.IndexFunc(others, func(o region.Region) bool { return o.Key.Equal(r.Key) || o.TokenKey.Equal(r.TokenKey) }); i >= 0 {
		return hcp.Errorf(hcp.CodeConflict, "same_installation", "this installation has the keys of region %q", others[i].Name).
			WithHint("a region needs a database of its own, and cannot start from a backup of another")
	}
	if i := slices.IndexFunc(others, func(o region.Region) bool { return o.Endpoint == r.Endpoint }); i >= 0 {
		return hcp.Errorf(hcp.CodeConflict, "endpoint_taken", "region %q already has the endpoint %s", others[i].Name, r.Endpoint).
			WithHint("give each region an endpoint of its own, with --endpoint or api.public_url")
	}
	if len(others) >= maxRegions {
		return hcp.Errorf(hcp.CodeConflict, "too_many_regions", "a cloud can have at most %d regions", maxRegions)
	}
	if len(r.TokenKey) != ed25519.PublicKeySize {
		return hcp.Errorf(hcp.CodeInvalidRequest, "bad_message", "the region has no key for its tokens")
	}
	return checkAddresses(r)
}

// newRegion returns this installation as a region.
func (s *Service) newRegion(ctx context.Context, name string, addresses v1.RegionAddresses) (region.Region, error) {
	self := withAddresses(region.Region{Name: name}, addresses)
	if err := checkAddresses(self); err != nil {
		return self, err
	}
	if err := catalog.RequireFormat(ctx, s.Store, hcp.FormatRegions, "this installation cannot become a region"); err != nil {
		return self, err
	}
	return s.withKeys(ctx, self)
}

// Init returns the state and the records that make this installation the home of a new cloud.
func (s *Service) Init(ctx context.Context, in v1.InitRegion) (region.State, []persistence.RecordChange, error) {
	state, err := region.Read(ctx, s.Store)
	if err == nil && state.IsJoined() {
		err = alreadyJoined(state)
	}
	if err != nil {
		return state, nil, err
	}
	self, err := s.newRegion(ctx, in.Name, in.RegionAddresses)
	state = region.State{Self: in.Name, Term: region.Term{Epoch: 1, Home: in.Name}, Oldest: 1}
	state, records := state.Append(state.Next(nil, []region.Region{self}))
	return state, records, err
}

func (s *Service) readRegion(ctx context.Context, name string) (region.State, region.Region, error) {
	state, err := region.Read(ctx, s.Store)
	r, exists := state.Named(name)
	if err == nil && !exists {
		err = hcp.NotFound("region")
	}
	return state, r, cmp.Or(err, checkHome(state))
}

// Move returns the state and the records that give a region new addresses. It must already answer at a new peer URL,
// or a typing error could cut the regions off from each other.
func (s *Service) Move(ctx context.Context, name string, addresses v1.RegionAddresses) (region.State, []persistence.RecordChange, error) {
	state, old, err := s.readRegion(ctx, name)
	r := withAddresses(old, addresses)
	if err = cmp.Or(err, checkNewRegion(state, r)); err == nil && r.PeerURL != old.PeerURL {
		err = s.ping(ctx, state, r)
	}
	state, records := state.Append(state.Next(nil, state.With(r)))
	return state, records, err
}

// ping calls a region at its peer URL, even if it is this one.
func (s *Service) ping(ctx context.Context, state region.State, r region.Region) error {
	_, err := s.post(ctx, r, envelope{Verb: verbHello, From: state.Self, To: r.Name}, []byte("{}"))
	return err
}

// CheckAddress returns a warning if this region does not answer where the others call it.
func (s *Service) CheckAddress(ctx context.Context) []string {
	state, err := region.Read(ctx, s.Store)
	if self, exists := state.Named(state.Self); exists {
		err = s.ping(ctx, state, self)
	}
	if err != nil {
		return []string{hcp.AsError(err).Message + "; if that address is wrong, run hcpctl region update in the home region"}
	}
	return nil
}

// Remove returns the records after which no region trusts or waits for the named one.
func (s *Service) Remove(ctx context.Context, name string) ([]persistence.RecordChange, error) {
	state, _, err := s.readRegion(ctx, name)
	if err == nil && name == state.Self {
		err = hcp.Errorf(hcp.CodeConflict, "is_home", "the home region cannot be removed").
			WithHint("run hcpctl region promote in another region first; the last region runs hcpctl region leave")
	}
	if err != nil {
		return nil, err
	}
	_, records := state.Append(state.Next(nil, state.Without(name)))
	return records, nil
}
