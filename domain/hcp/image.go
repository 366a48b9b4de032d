package hcp

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// ImageState is where an image stands in its life.
type ImageState string

const (
	ImageImporting  ImageState = "importing" // its file is on the way; nobody can use it
	ImageFailed     ImageState = "failed"    // its file never came whole; it can only be deleted
	ImageActive     ImageState = "active"
	ImageDeprecated ImageState = "deprecated" // it works, and is no longer recommended
	ImageRetired    ImageState = "retired"    // it takes no new VM
)

// IsUsable reports whether the image has come to its life: its content is known to be
// what its sha256 says.
func (s ImageState) IsUsable() bool {
	return s == ImageActive || s == ImageDeprecated || s == ImageRetired
}

// ImageFormat is the form of an image file.
type ImageFormat string

const (
	FormatRaw   ImageFormat = "raw"
	FormatQCOW2 ImageFormat = "qcow2"
	FormatVMDK  ImageFormat = "vmdk"
	FormatVHDX  ImageFormat = "vhdx"
)

// OSKind is the kind of system in an image, as far as HCP treats guests differently.
type OSKind string

const (
	OSLinux   OSKind = "linux"
	OSWindows OSKind = "windows"
)

// Image is one logical image: one artefact on each provider cluster that has it.
type Image struct {
	ID      ImageID `json:"id"`
	Name    string  `json:"name"`
	Version string  `json:"version"`
	SHA256  string  `json:"sha256"` // of the file that was imported, in its own format
	// SHA512 is of the same file, if the import was verified by one. SHA256 is then empty until
	// the file has been received.
	SHA512 string `json:"sha512,omitempty"`
	// ClaimsName marks a new version that has yet to take over its name; see CanTakeName.
	ClaimsName bool                 `json:"claims_name,omitempty"`
	Firmware   Firmware             `json:"firmware"`
	OS         OSKind               `json:"os,omitempty"` // empty: nobody said, it is treated as Linux
	State      ImageState           `json:"state"`
	Fault      *Fault               `json:"fault,omitempty"` // why it failed
	MinDisk    int                  `json:"min_disk_gib,omitempty"`
	MinMemory  int                  `json:"min_memory_mib,omitempty"`
	Orgs       []OrgID              `json:"orgs,omitempty"`      // who may see and use it; empty: all
	Artefacts  map[ClusterID]string `json:"artefacts,omitempty"` // cluster -> reference there. Operators only
	// DetectFirmware is set if nobody stated Firmware, so that the first template decides it.
	DetectFirmware bool `json:"detect_firmware,omitempty"`
	// Owner is set for a captured image, which only its project sees, whatever Orgs says.
	Owner *ImageOwner `json:"owner,omitempty"`
	// File is what HCP itself keeps of the image; nil: nothing, the clusters have it.
	File *ImageFile `json:"file,omitempty"`
	// Copies says how the file comes to the clusters; one without an entry was never asked.
	Copies    map[ClusterID]ImageCopy `json:"copies,omitempty"`
	CreatedAt time.Time               `json:"created_at"`
}

// SeenBy reports whether the organisation may see and use the image.
func (i Image) SeenBy(org OrgID) bool { return len(i.Orgs) == 0 || slices.Contains(i.Orgs, org) }

// VersionedName addresses this version of the image, whichever version the name refers to.
func (i Image) VersionedName() string { return i.Name + "@" + i.Version }

// CanTakeName reports whether the name should now move to this new version. It waits for the
// copies to the clusters, because creates by name would fail until one of them is ready.
func (i Image) CanTakeName() bool {
	return i.ClaimsName && !i.IsCopying() && i.State == ImageActive && (len(i.Copies) == 0 || len(i.Artefacts) > 0)
}

// IsCopying reports whether a copy to a cluster is under way or has yet to begin.
func (i Image) IsCopying() bool {
	for _, c := range i.Copies {
		if c.State == CopyPending || c.State == CopyCopying {
			return true
		}
	}
	return i.File.IsWhole() && i.File.ToAllClusters
}

// ImageFile is an image's file in the folder of one node. What the record says is on
// disk there.
type ImageFile struct {
	Node   string      `json:"node"`
	Size   int64       `json:"size"`   // bytes; 0: not known yet
	Offset int64       `json:"offset"` // bytes that are there
	Format ImageFormat `json:"format,omitempty"`
	// URL is where it comes from; empty: somebody sends it. It may hold a secret and is
	// forgotten when the file is whole.
	URL string `json:"url,omitempty"`
	// Sum is the state of the hash at Offset, so that an upload goes on without reading again.
	Sum []byte `json:"sum,omitempty"`
	// Sum512 is the same for SHA-512, if the image is verified by one.
	Sum512 []byte `json:"sum512,omitempty"`
	// SHA256 is set if HCP keeps an unpacked or converted disk in place of the published file.
	// It is the checksum of that disk, which Size and Format then describe.
	SHA256 string `json:"sha256,omitempty"`
	// DetectFirmware lets an OVF descriptor in the file set the image's firmware.
	DetectFirmware bool `json:"detect_firmware,omitempty"`
	// ToAllClusters says that no clusters were named. They are chosen once the file is whole and its format is known.
	ToAllClusters bool `json:"to_all_clusters,omitempty"`
	// ExpiresAt is when the import fails unless more bytes come; zero: the file is whole.
	ExpiresAt time.Time `json:"expires_at,omitzero"`
	// Replicas are the further nodes that have the whole file. One of them becomes Node if that loses its copy or is down.
	Replicas []string `json:"replicas,omitempty"`
	// NodeErrors says, by node, why it has lost its copy or could not get one. It can include Node.
	NodeErrors map[string]string `json:"node_errors,omitempty"`
}

// IsWhole reports whether all bytes are there and were checked.
func (f *ImageFile) IsWhole() bool { return f != nil && f.ExpiresAt.IsZero() }

// IsUnpacking reports whether the published file has been received and verified, and has yet
// to be unpacked or converted.
func (f *ImageFile) IsUnpacking() bool {
	return f != nil && !f.IsWhole() && f.Size > 0 && f.Offset == f.Size
}

// CopyState is how far an image is on one cluster.
type CopyState string

const (
	CopyPending CopyState = "pending"
	CopyCopying CopyState = "copying"
	CopyReady   CopyState = "ready"
	CopyFailed  CopyState = "failed"
)

// ImageCopy is the image's way to one cluster.
type ImageCopy struct {
	State  CopyState `json:"state"`
	Sent   int64     `json:"sent,omitempty"` // bytes of Size, while copying
	Size   int64     `json:"size,omitempty"`
	Fault  *Fault    `json:"fault,omitempty"` // of the last try
	Cause  string    `json:"cause,omitempty"` // the provider's words. Operators only
	Tries  int       `json:"tries,omitempty"`
	NextAt time.Time `json:"next_at,omitzero"` // when a pending one is tried again
	// IsResent is set if the cluster has the image, and some of its hosts may not.
	IsResent bool `json:"is_resent,omitempty"`
	// LostAt is when the cluster was last found without its artefact.
	LostAt    time.Time `json:"lost_at,omitzero"`
	UpdatedAt time.Time `json:"updated_at"`
}

// ImageCopyRef identifies one copy of an image on a cluster. The artifact reference alone does
// not, because a lost image is copied again under the same one.
type ImageCopyRef struct {
	Artefact string
	// ReadyAt is when the copy was completed. It is zero if that is not known.
	ReadyAt time.Time
}

// CopyRef returns the current copy on a cluster.
func (i Image) CopyRef(cluster ClusterID) ImageCopyRef {
	ref := ImageCopyRef{Artefact: i.Artefacts[cluster]}
	if c := i.Copies[cluster]; c.State == CopyReady {
		ref.ReadyAt = c.UpdatedAt
	}
	return ref
}

// Replaces reports whether this is a usable copy other than seen.
func (r ImageCopyRef) Replaces(seen ImageCopyRef) bool {
	return r.Artefact != "" && (r.Artefact != seen.Artefact || !r.ReadyAt.IsZero() && !r.ReadyAt.Equal(seen.ReadyAt))
}

// CopyTries is how often a copy is tried by itself before it has failed.
const CopyTries = 6

// LostAgain is the time within which a cluster that loses the same artefact twice is
// not helped again: somebody removes it on purpose, or its storage is broken.
const LostAgain = time.Hour

// Put sets how the image is on a cluster; the maps of other copies of i stay as they are.
func (i *Image) Put(cluster ClusterID, c ImageCopy) {
	i.Copies = maps.Clone(i.Copies)
	if i.Copies == nil {
		i.Copies = map[ClusterID]ImageCopy{}
	}
	i.Copies[cluster] = c
}

// SetArtefact says what the cluster has of the image; "" is nothing.
func (i *Image) SetArtefact(cluster ClusterID, artefact string) {
	i.Artefacts = maps.Clone(i.Artefacts)
	if artefact == "" {
		delete(i.Artefacts, cluster)
		return
	}
	if i.Artefacts == nil {
		i.Artefacts = map[ClusterID]string{}
	}
	i.Artefacts[cluster] = artefact
}

// MatchFirmware reconciles the image with the firmware of a template that is about to become
// one of its artifacts. An empty firmware is that of a bare disk, or is not known.
func (i *Image) MatchFirmware(template Firmware) error {
	if template != "" && i.DetectFirmware && len(i.Artefacts) == 0 {
		i.Firmware = template
	}
	// Cloud images often boot both ways, so an operator may ask for UEFI clones of a BIOS template.
	isRequested := i.Firmware == FirmwareUEFI && !i.DetectFirmware
	if template != "" && template != i.Firmware && !isRequested {
		why := fmt.Sprintf("the template boots with %s firmware, but the image has %s", template, i.Firmware)
		return &Error{Code: CodeInvalidRequest, Reason: "firmware_mismatch", Message: why,
			Hint:   fmt.Sprintf("choose a %s template, or register this one under an image that is created with --firmware %s", i.Firmware, template),
			Fields: []FieldError{{Pointer: "/artefact", Reason: "firmware_mismatch", Detail: why}}}
	}
	return nil
}

// Ask wants the image on a cluster and reports whether that changes anything: what is
// there, or on its way, is not sent again.
func (i *Image) Ask(cluster ClusterID, now time.Time) bool {
	c, asked := i.Copies[cluster]
	if (i.Artefacts[cluster] != "" || asked) && c.State != CopyFailed {
		return false
	}
	i.Put(cluster, ImageCopy{State: CopyPending, IsResent: c.IsResent, UpdatedAt: now})
	return true
}

// Resend copies the image again to a cluster that HCP has copied it to, for the hosts that lack it. The cluster's artifact
// stays usable, even if that fails.
func (i *Image) Resend(cluster ClusterID, now time.Time) {
	if i.Copies[cluster].State == CopyReady {
		i.Put(cluster, ImageCopy{State: CopyPending, IsResent: true, UpdatedAt: now})
	}
}

// Copied ends a copy well.
func (i *Image) Copied(cluster ClusterID, artefact string, now time.Time) {
	c := i.Copies[cluster]
	i.SetArtefact(cluster, artefact)
	i.Put(cluster, ImageCopy{State: CopyReady, Size: c.Size, LostAt: c.LostAt, UpdatedAt: now})
}

// NotCopied ends a try; one that may help is made again after the pause.
func (i *Image) NotCopied(cluster ClusterID, e *Error, pause time.Duration, now time.Time) {
	c := i.Copies[cluster]
	c.State, c.Sent, c.Tries, c.Fault, c.UpdatedAt = CopyFailed, 0, c.Tries+1, e.Fault(), now
	c.Cause, c.NextAt = "", time.Time{}
	if e.Err != nil {
		c.Cause = e.Err.Error()
	}
	if e.Code.Entry().Retryable && c.Tries < CopyTries {
		c.State, c.NextAt = CopyPending, now.Add(pause)
	} else if !c.IsResent {
		i.SetArtefact(cluster, "") // one that was lost did not come back
	}
	i.Put(cluster, c)
}

// Lost notes that the cluster does not have the artefact that the record names. It is
// copied there once more where HCP has the file; coming reports whether it is on its way.
func (i *Image) Lost(cluster ClusterID, now time.Time) (coming bool) {
	c := i.Copies[cluster]
	switch {
	case c.State == CopyPending || c.State == CopyCopying:
		return true
	case !i.File.IsWhole() || c.State == CopyFailed:
		return false
	case !c.LostAt.IsZero() && now.Sub(c.LostAt) < LostAgain:
		i.SetArtefact(cluster, "")
		i.Put(cluster, ImageCopy{State: CopyFailed, LostAt: c.LostAt, UpdatedAt: now,
			Fault: Errorf(CodeConflict, "artefact_lost", "the image disappeared from the cluster twice within an hour").
				WithHint("find out what deletes it on the cluster, then run hcpctl image distribute").Fault()})
		return false
	}
	i.Put(cluster, ImageCopy{State: CopyPending, LostAt: now, UpdatedAt: now})
	return true
}
