package v1

import (
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// CreateReservation holds room and quota for VMs that are to come.
type CreateReservation struct {
	Zone      string `json:"zone" minLength:"1"`
	Flavor    string `json:"flavor" minLength:"1"`
	Count     int    `json:"count" minimum:"1" maximum:"1000" doc:"Number of VMs to reserve for"`
	ExpiresAt string `json:"expires_at" minLength:"1" doc:"When the unused part of the reservation is released (RFC 3339)"`
	Image     string `json:"image,omitempty" doc:"Reserve capacity only where this image can run"`
}

// Reservation is room and quota that creates of the project take from.
type Reservation struct {
	ID        hcp.ReservationID `json:"id"`
	LRN       string            `json:"lrn"`
	Zone      string            `json:"zone"`
	Flavor    string            `json:"flavor"`
	Count     int               `json:"count"`
	Left      int               `json:"left" doc:"Number of VMs that the reservation still covers"`
	Owner     string            `json:"owner" doc:"The user whose quota the reservation counts against, in addition to the project and organization quotas"`
	ExpiresAt time.Time         `json:"expires_at"`
	CreatedAt time.Time         `json:"created_at"`
}
