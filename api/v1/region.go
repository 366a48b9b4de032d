package v1

import "time"

// RegionHealth is how one region sees another's control plane.
type RegionHealth string

const (
	RegionHealthy RegionHealth = "healthy"
	// RegionDegraded means that the region answers, but its identities may be out of date.
	RegionDegraded    RegionHealth = "degraded"
	RegionUnreachable RegionHealth = "unreachable"
	RegionUnknown     RegionHealth = "unknown"
)

// Region is an installation with its own database and providers that shares its identities with others.
type Region struct {
	Name     string       `json:"name"`
	Endpoint string       `json:"endpoint" doc:"URL of the region's API"`
	Home     bool         `json:"home" doc:"The region writes the identities of the cloud"`
	Local    bool         `json:"local" doc:"The region has answered this request"`
	Health   RegionHealth `json:"health" enum:"healthy,degraded,unreachable,unknown" doc:"As the local region sees it"`

	ReplicationLagSeconds *int64 `json:"replication_lag_seconds,omitempty" doc:"Time since it was last known to have all changes"`

	PeerURL string `json:"peer_url,omitempty" doc:"URL at which other regions reach it. Only for operators"`
	Problem string `json:"problem,omitempty" doc:"Why it is not healthy. Only for operators"`
}

// RegionAddresses says where a region's API is. An update keeps what it omits.
type RegionAddresses struct {
	Endpoint string `json:"endpoint,omitempty" minLength:"1" maxLength:"512" doc:"URL for users. A new region defaults to api.public_url"`
	PeerURL  string `json:"peer_url,omitempty" minLength:"1" maxLength:"512" doc:"URL for other regions. Defaults to the endpoint"`
}

// InitRegion makes an installation the home region of a new cloud.
type InitRegion struct {
	Name string `json:"name" minLength:"1" maxLength:"64" pattern:"^[a-z0-9-]+$"`
	RegionAddresses
}

// InviteRegion asks for a join token.
type InviteRegion struct {
	Name string `json:"name" minLength:"1" maxLength:"64" pattern:"^[a-z0-9-]+$"`
}

// RegionInvitation lets one installation join as the named region.
type RegionInvitation struct {
	Name      string    `json:"name"`
	Token     string    `json:"token,omitempty" doc:"Shown only once"`
	ExpiresAt time.Time `json:"expires_at"`
}

// JoinRegion makes an installation a region of the cloud that issued the token.
type JoinRegion struct {
	Token string `json:"token" minLength:"1" maxLength:"4096"`
	RegionAddresses
	Rename map[string]string `json:"rename,omitempty" maxProperties:"1000" doc:"New names, by org/NAME or project/NAME of this installation"`
	Rejoin bool              `json:"rejoin,omitempty" doc:"Add the identities of a former region, although the cloud may have deleted them"`
}

// RegionJoinPlan is what a join does to the identities of the cloud.
type RegionJoinPlan struct {
	Region    string           `json:"region"`
	Home      string           `json:"home"`
	Additions []string         `json:"additions" nullable:"false" doc:"Identities of this installation that all regions get"`
	Conflicts []RegionConflict `json:"conflicts" nullable:"false" doc:"What prevents the join. Only a dry run succeeds with any"`
}

// RegionConflict is an identity that a join would have to overwrite.
type RegionConflict struct {
	Identity string `json:"identity"`
	Problem  string `json:"problem"`
	Hint     string `json:"hint"`
}

// PromoteRegion makes a region the home.
type PromoteRegion struct {
	Force        bool `json:"force,omitempty" doc:"Promote although the home region does not answer"`
	DiscardNewer bool `json:"discard_newer,omitempty" doc:"Promote although another region has changes that this one lacks"`
}

// LeaveRegion makes a region a separate installation.
type LeaveRegion struct {
	Force bool `json:"force,omitempty" doc:"Leave although the cloud has not confirmed that it has deleted the region"`
}

// DiscardedChanges are the changes of identities that a region had, and that a promotion has undone.
type DiscardedChanges struct {
	Changes []string `json:"changes" nullable:"false"`
}
