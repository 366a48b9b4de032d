package images

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"errors"
	"hash"
	"io"
	"maps"
	"net/http"

	"github.com/lotuscloud/hcp/api/internal/clusters"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/text/checksum"
	"github.com/lotuscloud/hcp/persistence"
)

func opsListImages(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	rows, err := s.Catalog.Images.List(c.Ctx)
	if err != nil {
		return rest.Answer{}, err
	}
	views := make([]v1.OpsImage, 0, len(rows))
	for _, r := range rows {
		v, err := opsImageView(s, c, r)
		if err != nil {
			return rest.Answer{}, err
		}
		views = append(views, v)
	}
	return rest.OK(v1.Page[v1.OpsImage]{Items: views})
}

// opsGetImage reads the store: whoever looks at an import wants to see how far it is.
func opsGetImage(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	r, err := rest.FindFresh(c, s.Catalog.Images, "image", "image")
	if err != nil {
		return rest.Answer{}, err
	}
	s.Catalog.Images.Forget() // A create that follows must see the image, and its name, as this response does.
	v, err := opsImageView(s, c, r)
	if err != nil {
		return rest.Answer{}, err
	}
	if v.InZones, err = clusters.ImageInZones(s, c, r.Value); err != nil {
		return rest.Answer{}, err
	}
	return rest.OK(v)
}

func createImage(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.CreateImage
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	name, err := rest.CleanName(in.Name)
	if err != nil {
		return rest.Answer{}, err
	}
	sum, err := imageChecksum(s, c.Ctx, in)
	if err != nil {
		return rest.Answer{}, err
	}
	i := hcp.Image{
		ID:        rest.NewID[hcp.ImageID](s, hcp.KindImage),
		Name:      name,
		Version:   in.Version,
		SHA256:    sum.Hex,
		Firmware:  in.Firmware,
		OS:        in.OS,
		State:     hcp.ImageActive,
		MinDisk:   in.MinDiskGiB,
		MinMemory: in.MinMemoryMiB,
		CreatedAt: c.Now(),
	}
	if sum.Algorithm == checksum.SHA512 {
		i.SHA256, i.SHA512 = "", sum.Hex
	}
	if i.Orgs, err = orgsNamed(c, in.Orgs); err != nil {
		return rest.Answer{}, err
	}
	if err := expectFile(s, c, &i, in); err != nil {
		return rest.Answer{}, err
	}
	r, drops, err := nameImage(s, c.Ctx, i, in.NewVersion)
	if err != nil {
		return rest.Answer{}, err
	}
	c.SharesRecord = len(drops) > 0 // Another version may replace the same image.
	defer s.Images.Wake()
	return writeImage(s, c, r, hcp.EventResourceCreated, http.StatusCreated, drops...)
}

func updateImage(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.UpdateImage
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	r, err := rest.FindFresh(c, s.Catalog.Images, "image", "image")
	if err != nil {
		return rest.Answer{}, err
	}
	switch {
	case r.Value.IsCapturing():
		return rest.Answer{}, catalog.StillCapturing()
	case r.Value.Owner != nil && in.Orgs != nil && len(*in.Orgs) > 0:
		return rest.Answer{}, rest.BadField("/orgs", "project_image", "a captured image is visible only to its project")
	}
	if in.State != nil {
		if !r.Value.State.IsUsable() {
			return rest.Answer{}, notUsable(r.Value)
		}
		r.Value.State = *in.State
	}
	if in.OS != nil {
		r.Value.OS = *in.OS
	}
	if in.MinDiskGiB != nil {
		r.Value.MinDisk = *in.MinDiskGiB
	}
	if in.MinMemoryMiB != nil {
		r.Value.MinMemory = *in.MinMemoryMiB
	}
	if in.Orgs != nil {
		if r.Value.Orgs, err = orgsNamed(c, *in.Orgs); err != nil {
			return rest.Answer{}, err
		}
	}
	return writeImage(s, c, r, hcp.EventResourceUpdated, http.StatusOK)
}

func writeImage(s *rest.Server, c *rest.Call, r rest.Row[hcp.Image], event hcp.EventType, status int,
	before ...persistence.RecordChange) (rest.Answer, error) {
	rec, err := rest.Record(persistence.RecordImage, r.ID, r.Name, r.Parent, r.Version, r.Value)
	if err != nil {
		return rest.Answer{}, err
	}
	view, err := opsImageView(s, c, r)
	if err != nil {
		return rest.Answer{}, err
	}
	defer s.Catalog.Images.Forget()
	return s.Commit(c, rest.Change{Records: append(before, rec), Event: event, Subject: hcp.LRNOf("image", r.ID),
		Status: status, Body: view})
}

// deleteImage forgets an image that no VM was made from: a disk may stand on its artefact.
func deleteImage(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	r, err := rest.FindFresh(c, s.Catalog.Images, "image", "image")
	if err != nil {
		return rest.Answer{}, err
	}
	if r.Value.Owner != nil {
		return deleteProjectImage(s, c, r)
	}
	// The commit counts again. This count keeps the usual refusal from reading all VMs inside a write transaction.
	n, err := s.Store.CountVMs(c.Ctx, r.Value.ID)
	if err != nil {
		return rest.Answer{}, err
	}
	if n > 0 && r.Value.IsISO() {
		return rest.Answer{}, hcp.Errorf(hcp.CodeConflict, "in_use", "the image is in use; VMs that have it inserted or were created from it: %d",
			n).
			WithDetail("vms", n).WithHint("retire the image instead, so that no new VM uses it")
	}
	if n > 0 {
		return rest.Answer{}, hcp.Errorf(hcp.CodeConflict, "in_use", "the image is in use; VMs created from it: %d", n).WithDetail("vms", n).
			WithHint("retire the image instead, so that no new VM uses it")
	}
	defer s.Images.Wake() // its file goes, too
	defer s.Catalog.Images.Forget()
	return s.Drop(c, persistence.RecordImage, r.ID, r.Name, r.Version, "image")
}

// putArtefact adds what one cluster has of the image: a file that passes through
// here, or a reference that the operator knows.
func putArtefact(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	r, err := rest.FindFresh(c, s.Catalog.Images, "image", "image")
	if err != nil {
		return rest.Answer{}, err
	}
	if !r.Value.State.IsUsable() {
		return rest.Answer{}, notUsable(r.Value)
	}
	if r.Value.IsISO() { // Another reference would let a prune delete the copy that is inserted.
		return rest.Answer{}, hcp.Errorf(hcp.CodeConflict, "is_iso", "an ISO image reaches clusters only from HCP's own file").
			WithHint("use hcpctl image distribute, with --resend for a host that lacks the image")
	}
	target := c.Target
	cl, err := c.TheCluster()
	if err != nil {
		return rest.Answer{}, err
	}
	c.Target = target
	var artefact string
	var firmware hcp.Firmware
	if c.IsUpload() {
		artefact, err = upload(s, c, r.Value, cl)
	} else {
		var in v1.SetArtefact
		if err = c.Decode(&in); err == nil {
			firmware, err = judgeArtefact(s, c, cl.ID, in.Artefact)
		}
		artefact = in.Artefact
	}
	if err != nil {
		return rest.Answer{}, err
	}
	for { // an upload takes long: others may have changed the record
		if r, err = s.Catalog.Images.Fresh(c.Ctx, r.ID); err != nil {
			return rest.Answer{}, err
		}
		if err := r.Value.MatchFirmware(firmware); err != nil {
			return rest.Answer{}, err
		}
		r.Value.SetArtefact(cl.ID, artefact)
		r.Value.Copies = maps.Clone(r.Value.Copies)
		delete(r.Value.Copies, cl.ID) // the operator's word stands, not what HCP has copied
		a, err := writeImage(s, c, r, hcp.EventResourceUpdated, http.StatusOK)
		if errors.Is(err, rest.ErrChanged) && c.Ctx.Err() == nil {
			continue
		}
		return a, err
	}
}

// judgeArtefact refuses what the cluster says is no image of its. One that is away
// cannot say so, and the operator may know better. It returns the template's firmware, if known.
func judgeArtefact(s *rest.Server, c *rest.Call, cluster hcp.ClusterID, artefact string) (hcp.Firmware, error) {
	a, err := s.Do(c, hcp.Command{Verb: hcp.VerbClusterArtefact, Cluster: cluster, Ref: artefact})
	switch {
	case hcp.IsCode(err, hcp.CodeInvalidRequest):
		return "", err
	case err != nil:
		return "", nil
	}
	var template struct {
		Firmware hcp.Firmware `json:"firmware"`
	}
	err = rest.UnmarshalAnswer(a, &template)
	return template.Firmware, err
}

func upload(s *rest.Server, c *rest.Call, i hcp.Image, cl hcp.Cluster) (string, error) {
	stream, size, err := file(c)
	if err != nil {
		return "", err
	}
	want := i.SHA256
	if i.File != nil && i.File.SHA256 != "" { // A cluster cannot use the published file, only the disk in it.
		want = i.File.SHA256
	}
	checked := &checkedReader{r: stream, sum: sha256.New(), want: want}
	artefact, err := s.Images.ImportImage(c.Ctx, cl.ID, i.NameOnClusters(), want, size, checked)
	if checked.err != nil { // whatever the importer made of it
		return "", checked.err
	}
	if err != nil {
		return "", err
	}
	if !checked.complete && checked.n > 0 {
		return "", hcp.Errorf(hcp.CodeInternal, "short_import", "the provider did not read the whole file")
	}
	return artefact, nil
}

// checkedReader ends with an error in place of io.EOF when what passed through is
// not the file that was promised: the importer must then drop it.
type checkedReader struct {
	r        io.Reader
	sum      hash.Hash
	want     string
	n        int64
	complete bool
	err      error
}

func (c *checkedReader) Read(p []byte) (int, error) {
	if c.err != nil {
		return 0, c.err
	}
	n, err := c.r.Read(p)
	c.n += int64(n)
	c.sum.Write(p[:n])
	switch {
	case err == io.EOF:
		if subtle.ConstantTimeCompare([]byte(hex.EncodeToString(c.sum.Sum(nil))), []byte(c.want)) != 1 {
			c.err = hcp.Errorf(hcp.CodeInvalidRequest, "checksum_mismatch", "checksum mismatch: the file does not have the SHA-256 of the image")
			return 0, c.err // not even the last bytes: nothing is whole
		}
		c.complete = true
	case err != nil:
		c.err = hcp.Errorf(hcp.CodeInvalidRequest, "body_cut", "the upload was interrupted").WithCause(err)
		return n, c.err
	}
	return n, err
}
