package images

import (
	"errors"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/rest"
)

func imageFileRoute() rest.Route {
	r := rest.OpsRoute("ops.images.file", "PUT", "/images/{image}/file", auth.ImageWrite, "image import",
		"Upload the image file (application/octet-stream), or one chunk of it from offset on", nil, v1.OpsImage{}, putImageFile)
	r.Upload = true
	r.Query = []rest.Param{{Name: "offset", Type: "integer", Doc: "Where to resume: the image's file.offset, or 0 to restart"}}
	return r
}

func distributeRoute() rest.Route {
	r := rest.OpsRoute("ops.images.distribute", "POST", "/images/{image}/distribute", auth.ImageWrite, "image distribute",
		"Copy the image to clusters that do not have it", v1.DistributeImage{}, v1.OpsImage{}, distributeImage)
	r.BodyOptional, r.Status = true, http.StatusOK
	return r
}

// expectFile says in a new image where its file comes from, if HCP is to have one.
func expectFile(s *rest.Server, c *rest.Call, i *hcp.Image, in v1.CreateImage) error {
	switch {
	case in.SizeBytes > 0 && in.URL != "":
		return rest.BadField("/url", "not_both", "size_bytes and url are mutually exclusive")
	case in.SizeBytes == 0 && in.URL == "":
		if len(in.Clusters) > 0 {
			return rest.BadField("/clusters", "no_file", "clusters requires size_bytes or url")
		}
		return nil
	}
	f, err := s.Images.Expect(c.Ctx, in.SizeBytes, in.URL)
	if err != nil {
		return catalog.InField(err, "/url")
	}
	f.Format, f.DetectFirmware, f.ToAllClusters = in.Format, in.Firmware == "", len(in.Clusters) == 0
	i.State, i.File = hcp.ImageImporting, &f
	return askFor(c, i, in.Clusters, false)
}

// askFor wants the image on the clusters, or on all that take image files.
func askFor(c *rest.Call, i *hcp.Image, named []string, resend bool) error {
	target := c.Target
	defer func() { c.Target = target }()
	need, what := i.CopyCapability(), "image import"
	if i.IsISO() {
		what = "ISO images"
	}
	ask := func(cluster hcp.ClusterID) {
		if !i.Ask(cluster, c.Now()) && resend {
			i.Resend(cluster, c.Now())
		}
	}
	for _, name := range named {
		cl, err := c.ClusterNamed(name)
		if err != nil {
			return catalog.InField(err, "/clusters")
		}
		if cl.Info != nil && !cl.Info.Capabilities.Has(need) {
			return hcp.Errorf(hcp.CodeFeatureNotSupported, "image_import", "%s",
				strings.TrimSuffix("cluster "+cl.Name+" does not support "+what+": "+cl.Info.Capabilities[need].Reason, ": ")).
				WithHint("correct the cause and run hcpctl cluster probe, or copy the image with the hypervisor's own tools, then register it with hcpctl image artefact")
		}
		ask(cl.ID)
	}
	if len(named) > 0 {
		return nil
	}
	p, err := c.Server.Catalog.Infra.Get(c.Ctx, true)
	if err != nil {
		return err
	}
	for _, cl := range p.Clusters {
		if cl.Info != nil && cl.Info.Capabilities.Has(need) {
			ask(cl.ID)
		}
	}
	return nil
}

func orgsNamed(c *rest.Call, names []string) ([]hcp.OrgID, error) {
	var orgs []hcp.OrgID
	for _, name := range names {
		o, err := rest.FindIn(c, c.Server.Catalog.Orgs, name, "org", "/orgs")
		if err != nil {
			return nil, err
		}
		if !slices.Contains(orgs, o.ID) {
			orgs = append(orgs, o.ID)
		}
	}
	return orgs, nil
}

func notUsable(i hcp.Image) error {
	if i.State == hcp.ImageImporting {
		return hcp.Errorf(hcp.CodeConflict, "image_importing", "the image is still being imported").WithHint("check its progress with hcpctl image get")
	}
	return hcp.Errorf(hcp.CodeConflict, "import_failed", "the import of the image failed").WithHint("import the image again")
}

// putImageFile takes a part of the file. Parts may come through any node.
func putImageFile(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	if !c.IsUpload() {
		return rest.Answer{}, hcp.Errorf(hcp.CodeUnsupportedMediaType, "media_type", "the file must be sent as application/octet-stream")
	}
	r, err := rest.FindFresh(c, s.Catalog.Images, "image", "image")
	if err != nil {
		return rest.Answer{}, err
	}
	offset := int64(0)
	if v := c.Query.Get("offset"); v != "" {
		if offset, err = strconv.ParseInt(v, 10, 64); err != nil || offset < 0 {
			return rest.Answer{}, rest.BadField("?offset", "wrong_format", "offset must be a non-negative integer")
		}
	}
	stream, size, err := file(c)
	if err != nil {
		return rest.Answer{}, err
	}
	defer s.Catalog.Images.Forget()
	if err := s.Images.Append(c.Ctx, r.Value, offset, size, stream); err != nil {
		return rest.Answer{}, err
	}
	if r, err = s.Catalog.Images.Fresh(c.Ctx, r.ID); err != nil {
		return rest.Answer{}, err
	}
	view, err := opsImageView(s, c, r)
	if err != nil {
		return rest.Answer{}, err
	}
	// The record is written already; this is the call's own row and answer.
	return s.Commit(c, rest.Change{Subject: hcp.LRNOf("image", r.ID), Status: http.StatusOK, Body: view})
}

// distributeImage asks for copies. One that failed is tried anew.
func distributeImage(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.DistributeImage
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	defer s.Images.Wake()
	for { // the progress of other copies changes the record, too
		r, err := rest.FindFresh(c, s.Catalog.Images, "image", "image")
		if err != nil {
			return rest.Answer{}, err
		}
		switch {
		case !r.Value.State.IsUsable():
			return rest.Answer{}, notUsable(r.Value)
		case r.Value.File == nil:
			return rest.Answer{}, hcp.Errorf(hcp.CodeConflict, "no_file", "HCP does not store a file for this image").
				WithHint("import the file with hcpctl image import, or register the cluster's copy with hcpctl image artefact")
		}
		if err := askFor(c, &r.Value, in.Clusters, in.Resend); err != nil {
			return rest.Answer{}, err
		}
		a, err := writeImage(s, c, r, hcp.EventResourceUpdated, http.StatusOK)
		if errors.Is(err, rest.ErrChanged) && c.Ctx.Err() == nil {
			continue
		}
		return a, err
	}
}

// file is the body of an upload, and its length.
func file(c *rest.Call) (io.Reader, int64, error) {
	size := int64(c.HTTP.Request().Header.ContentLength())
	if size <= 0 {
		return nil, 0, hcp.Errorf(hcp.CodeInvalidRequest, "no_length", "an upload requires a Content-Length header")
	}
	stream := c.BodyStream()
	if stream == nil {
		return nil, 0, hcp.Errorf(hcp.CodeInvalidRequest, "no_body", "the request body is empty")
	}
	return &steadyReader{r: stream, c: c}, size, nil
}

// steadyReader gives each read as long as a small call may take in whole: a file takes
// longer, and a client that is gone must not hold the call until the upload's own end.
type steadyReader struct {
	r io.Reader
	c *rest.Call
}

func (s *steadyReader) Read(p []byte) (int, error) {
	if err := s.c.HTTP.Context().Conn().SetReadDeadline(clock.SocketDeadline(s.c.Ctx, s.c.Server.Limits.Read)); err != nil {
		return 0, err
	}
	return s.r.Read(p)
}
