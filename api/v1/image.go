package v1

import (
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// CreateImage makes a logical image. With size_bytes or url HCP gets the file and brings
// it to clusters; without, artefacts are added per cluster.
type CreateImage struct {
	Name         string       `json:"name" minLength:"1"`
	Version      string       `json:"version" minLength:"1" maxLength:"64"`
	SHA256       string       `json:"sha256,omitempty" doc:"Like checksum, but SHA-256 only. Exactly one of the two is required"`
	Checksum     string       `json:"checksum,omitempty" doc:"SHA-256 or SHA-512 of the file as published: a digest, sha256:DIGEST, a line of sha256sum or BSD output, or the text or URL of a checksum file"`
	FileName     string       `json:"file_name,omitempty" maxLength:"1024" doc:"Name to look up in a checksum file; default: the last path element of url"`
	NewVersion   bool         `json:"new_version,omitempty" doc:"If the name exists, import a new version, which takes over the name when it is ready. Omitted orgs, os, firmware and min_memory_mib are inherited"`
	Firmware     hcp.Firmware `json:"firmware,omitempty" enum:"bios,uefi" doc:"Default: as in the OVF descriptor of an OVA or in the first template that is registered, otherwise bios"`
	OS           hcp.OSKind   `json:"os,omitempty" enum:"linux,windows" doc:"Windows guests get host names of at most 15 characters"`
	MinDiskGiB   int          `json:"min_disk_gib,omitempty" minimum:"0" maximum:"65536"`
	MinMemoryMiB int          `json:"min_memory_mib,omitempty" minimum:"0" maximum:"16777216"`
	Orgs         []string     `json:"orgs,omitempty" nullable:"false" doc:"Organizations that can see and use the image, by name, ID or LRN; default: all"`
	SizeBytes    int64        `json:"size_bytes,omitempty" minimum:"0" doc:"Size of the file that will be uploaded to .../file, in one or more parts"`
	URL          string       `json:"url,omitempty" maxLength:"4096" doc:"URL from which HCP downloads the file"`
	// Format is only said of a disk that does not show it.
	Format   hcp.ImageFormat `json:"format,omitempty" enum:"raw" doc:"Accept a raw disk that has no partition table. All other formats are detected"`
	Clusters []string        `json:"clusters,omitempty" nullable:"false" doc:"Clusters to copy the image to, by name, ID or LRN; default: all that support image import"`
}

// UpdateImage changes the fields that are present.
type UpdateImage struct {
	State        *hcp.ImageState `json:"state,omitempty" enum:"active,deprecated,retired"`
	OS           *hcp.OSKind     `json:"os,omitempty" reset:"linux" enum:"linux,windows" doc:"Existing VMs keep their host names"`
	MinDiskGiB   *int            `json:"min_disk_gib,omitempty" reset:"0" minimum:"0" maximum:"65536"`
	MinMemoryMiB *int            `json:"min_memory_mib,omitempty" reset:"0" minimum:"0" maximum:"16777216"`
	Orgs         *[]string       `json:"orgs,omitempty" reset:"[]" nullable:"false" doc:"Organizations that can see and use the image; empty means all"`
}

// DistributeImage brings the file of an image to clusters that lack it.
type DistributeImage struct {
	Clusters []string `json:"clusters,omitempty" nullable:"false" doc:"Clusters by name, ID or LRN; default: all that support image import"`
	Resend   bool     `json:"resend,omitempty" doc:"Also copy to clusters that have the image, for their hosts that were down or were added later"`
}

// SetArtefact registers what a cluster already has.
type SetArtefact struct {
	Artefact string `json:"artefact" minLength:"1" maxLength:"1024"`
}

// OpsImage is an operator's sight of an image.
type OpsImage struct {
	Image
	SHA512    string                   `json:"sha512,omitempty" doc:"SHA-512 of the published file, if the server verified one. sha256 is then empty until the file has been received"`
	Orgs      []hcp.OrgID              `json:"orgs" nullable:"false" doc:"Organizations that can see and use the image; empty means all"`
	Artefacts map[hcp.ClusterID]string `json:"artefacts" doc:"The image's reference on each cluster, by cluster ID"`
	Fault     *hcp.Fault               `json:"fault,omitempty" doc:"Why the import failed or is being retried"`
	File      *ImageFile               `json:"file,omitempty" doc:"The file that HCP stores; absent if only the clusters have the image"`
	Copies    []ImageCopy              `json:"copies" nullable:"false" doc:"State of the copy on each cluster, sorted by cluster name"`

	FileNodes  []string          `json:"file_nodes,omitempty" doc:"Nodes that have a verified copy of the file, including nodes that are down"`
	FileErrors map[string]string `json:"file_errors,omitempty" doc:"Why a node has lost its copy of the file or could not get one, by node"`
}

// ImageFile is the file that HCP keeps.
type ImageFile struct {
	Node      string          `json:"node" doc:"Node that receives the file and copies it to the clusters"`
	SizeBytes int64           `json:"size_bytes" doc:"0 until the size is known"`
	Offset    int64           `json:"offset" doc:"Bytes stored so far, where an upload resumes. If an importing image has all its bytes, it is being unpacked"`
	Format    hcp.ImageFormat `json:"format,omitempty" enum:"raw,qcow2,vmdk,vhdx,iso"`
	SHA256    string          `json:"sha256,omitempty" doc:"SHA-256 of the stored disk, if it was unpacked or converted from the published file"`
	URL       string          `json:"url,omitempty" doc:"Download URL, without its query string"`
	ExpiresAt *time.Time      `json:"expires_at,omitempty" doc:"When the import fails unless more data arrives"`
}

// ImageCopy is the image on one cluster.
type ImageCopy struct {
	Cluster       hcp.ClusterID `json:"cluster"`
	ClusterName   string        `json:"cluster_name"`
	State         hcp.CopyState `json:"state" enum:"pending,copying,ready,failed"`
	Progress      int           `json:"progress" minimum:"0" maximum:"100" doc:"Percentage of bytes copied"`
	Fault         *hcp.Fault    `json:"fault,omitempty" doc:"Error of the last attempt"`
	Cause         string        `json:"cause,omitempty" doc:"The provider's error message"`
	NextAttemptAt *time.Time    `json:"next_attempt_at,omitempty"`
}
