package proxmox

import (
	"context"
	"fmt"
	"net/url"
	"strings"

	"github.com/lotuscloud/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// CheckArtefact looks at each template that an artefact names, or at its file. What lies
// on a node that is away is not judged.
func (d *Driver) CheckArtefact(ctx context.Context, artefact string) error {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	list, err := d.resources(ctx, "")
	if err != nil {
		return fail(err, opRead)
	}
	for one := range strings.SplitSeq(artefact, ",") {
		src, err := d.source(ctx, drivers.Spec{Image: strings.TrimSpace(one)}, list)
		switch {
		case isNodeAway(err):
			return away.WithCause(err)
		case hcp.IsCode(err, hcp.CodeNoCapacity):
			return badArtefact(hcp.AsError(err).Err.Error())
		case err != nil:
			return err
		case src.volume != "":
			if err := d.checkFile(ctx, src); err != nil {
				return err
			}
		case len(src.templates) == 0:
			return badArtefact("it is empty")
		}
	}
	return nil
}

func (d *Driver) checkFile(ctx context.Context, src source) error {
	storage := storageOf(src.volume)
	if len(src.nodes) == 0 {
		return badArtefact(fmt.Sprintf("storage %s does not exist or is not visible to the account", storage))
	}
	for _, node := range src.nodes {
		var files []struct {
			Volume string `json:"volid"`
		}
		if err := d.api.get(ctx, apiPath("nodes", node, "storage", storage, "content"), url.Values{"content": {"import"}}, &files); err != nil {
			return fail(err, opRead)
		}
		for _, f := range files {
			if f.Volume == src.volume {
				return nil
			}
		}
	}
	return badArtefact(fmt.Sprintf("no Proxmox node has the file %s", src.volume))
}

func badArtefact(why string) *hcp.Error {
	return &hcp.Error{Code: hcp.CodeInvalidRequest, Reason: "invalid_artefact", Message: "the image artifact is not usable: " + why,
		Hint:   "give one or more comma-separated template VMIDs, or a file on an import storage such as local:import/debian.qcow2",
		Fields: []hcp.FieldError{{Pointer: "/artefact", Reason: "invalid_artefact", Detail: why}}}
}
