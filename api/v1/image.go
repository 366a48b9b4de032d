package v1

import (
	"time"

	"github.com/lotuscloud/hcp"
)

// CreateImage makes a logical image. With size_bytes or url HCP gets the file and brings
// it to clusters; without, artefacts are added per cluster.
type CreateImage struct {
	Name         string       `json:"name" minLength:"1"`
	Version      string       `json:"version" minLength:"1" maxLength:"64"`
	SHA256       string       `json:"sha256" pattern:"^[0-9a-f]{64}$" doc:"Of the image file"`
	Firmware     hcp.Firmware `json:"firmware" enum:"bios,uefi"`
	OS           hcp.OSKind   `json:"os,omitempty" enum:"linux,windows" doc:"Windows guests get host names of at most 15 characters"`
	MinDiskGiB   int          `json:"min_disk_gib,omitempty" minimum:"0" maximum:"65536"`
	MinMemoryMiB int          `json:"min_memory_mib,omitempty" minimum:"0" maximum:"16777216"`
	Orgs         []string     `json:"orgs,omitempty" nullable:"false" doc:"Organisations that may see and use it, by name, id or LRN; all when absent"`
	SizeBytes    int64        `json:"size_bytes,omitempty" minimum:"0" doc:"The file will be sent to .../file, in one part or more"`
	URL          string       `json:"url,omitempty" maxLength:"4096" doc:"HCP fetches the file from there"`
	// Format is only said of a disk that does not show it.
	Format   hcp.ImageFormat `json:"format,omitempty" enum:"raw" doc:"The file is a raw disk although it has no partition table; every other format is found out"`
	Clusters []string        `json:"clusters,omitempty" nullable:"false" doc:"Where the file is brought once it is whole, by name, id or LRN; all that take image files when absent"`
}

// UpdateImage changes the fields that are present.
type UpdateImage struct {
	State        *hcp.ImageState `json:"state,omitempty" enum:"active,deprecated,retired"`
	OS           *hcp.OSKind     `json:"os,omitempty" reset:"linux" enum:"linux,windows" doc:"VMs that exist keep their host names"`
	MinDiskGiB   *int            `json:"min_disk_gib,omitempty" reset:"0" minimum:"0" maximum:"65536"`
	MinMemoryMiB *int            `json:"min_memory_mib,omitempty" reset:"0" minimum:"0" maximum:"16777216"`
	Orgs         *[]string       `json:"orgs,omitempty" reset:"[]" nullable:"false" doc:"Organisations that may see and use it; empty for all"`
}

// DistributeImage brings the file of an image to clusters that lack it.
type DistributeImage struct {
	Clusters []string `json:"clusters,omitempty" nullable:"false" doc:"By name, id or LRN; all that take image files when absent"`
}

// SetArtefact registers what a cluster already has.
type SetArtefact struct {
	Artefact string `json:"artefact" minLength:"1" maxLength:"1024"`
}

// OpsImage is an operator's sight of an image.
type OpsImage struct {
	Image
	Orgs      []hcp.OrgID              `json:"orgs" nullable:"false" doc:"Who may see and use it; empty for all"`
	Artefacts map[hcp.ClusterID]string `json:"artefacts" doc:"Cluster id to reference there"`
	Fault     *hcp.Fault               `json:"fault,omitempty" doc:"Why the import failed, or what holds it"`
	File      *ImageFile               `json:"file,omitempty" doc:"What HCP keeps itself; absent: only the clusters have it"`
	Copies    []ImageCopy              `json:"copies" nullable:"false" doc:"How the image is on each cluster, by name of the cluster"`
}

// ImageFile is the file that HCP keeps.
type ImageFile struct {
	Node      string          `json:"node" doc:"That has it"`
	SizeBytes int64           `json:"size_bytes" doc:"0 while nobody knows"`
	Offset    int64           `json:"offset" doc:"Bytes that are safely there: an upload goes on from here"`
	Format    hcp.ImageFormat `json:"format,omitempty" enum:"raw,qcow2,vmdk,vhdx"`
	URL       string          `json:"url,omitempty" doc:"Where it is fetched from, without query"`
	ExpiresAt *time.Time      `json:"expires_at,omitempty" doc:"When the import fails unless more bytes come"`
}

// ImageCopy is the image on one cluster.
type ImageCopy struct {
	Cluster       hcp.ClusterID `json:"cluster"`
	ClusterName   string        `json:"cluster_name"`
	State         hcp.CopyState `json:"state" enum:"pending,copying,ready,failed"`
	Progress      int           `json:"progress" minimum:"0" maximum:"100" doc:"Percent of the bytes"`
	Fault         *hcp.Fault    `json:"fault,omitempty" doc:"Of the last try"`
	Cause         string        `json:"cause,omitempty" doc:"The provider's words"`
	NextAttemptAt *time.Time    `json:"next_attempt_at,omitempty"`
}
