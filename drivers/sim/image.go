package sim

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// ImportImage reads the image to prove its digest and registers it; the
// simulated hypervisor has no use for the bytes.
func (d *Driver) ImportImage(ctx context.Context, name, digest string, size int64, content io.Reader) (string, error) {
	sum := sha256.New()
	n, err := io.Copy(sum, content)
	if err != nil {
		return "", hcp.Errorf(hcp.CodeInvalidRequest, "image_unreadable", "the image could not be read completely").WithCause(err)
	}
	if n != size || hex.EncodeToString(sum.Sum(nil)) != digest {
		return "", hcp.Errorf(hcp.CodeInvalidRequest, "checksum_mismatch", "the image does not match its declared size and sha256 checksum")
	}
	artefact := name + "-" + digest[:12]
	var a simapi.TaskAnswer
	if err := d.api.call(ctx, simapi.OpImportImage, simapi.ImportImageRequest{Name: artefact, SHA256: digest, Size: size}, &a); err != nil {
		return "", classify(simapi.OpImportImage, err)
	}
	return artefact, nil
}

// CheckArtefact looks whether the hypervisor has the image.
func (d *Driver) CheckArtefact(ctx context.Context, artefact string) error {
	var a simapi.ClusterAnswer
	if err := d.api.call(ctx, simapi.OpCluster, struct{}{}, &a); err != nil {
		return classify(simapi.OpCluster, err)
	}
	if slices.ContainsFunc(a.Images, func(i simapi.Image) bool { return i.Ref == artefact }) {
		return nil
	}
	return &hcp.Error{Code: hcp.CodeInvalidRequest, Reason: "invalid_artefact", Message: "the simulated hypervisor has no such image",
		Hint:   "run hcpctl sim status to list its images",
		Fields: []hcp.FieldError{{Pointer: "/artefact", Reason: "invalid_artefact", Detail: "there is no image with this name"}}}
}
