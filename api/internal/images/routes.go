package images

import (
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/rest"
)

func opsImageRoutes() []rest.Route {
	artefact := rest.OpsRoute("ops.images.artefact", "PUT", "/images/{image}/artefacts/{cluster}", auth.ImageWrite, "image artefact",
		"Upload an image file to a cluster (application/octet-stream), or register an existing artifact (application/json)",
		v1.SetArtefact{}, v1.OpsImage{}, putArtefact)
	artefact.Upload = true
	return []rest.Route{
		imageFileRoute(), distributeRoute(), pruneImagesRoute(),
		rest.OpsRoute("ops.images.list", "GET", "/images", auth.OpsImageRead, "image list", "List images with their artifacts", nil,
			v1.Page[v1.OpsImage]{}, opsListImages),
		rest.OpsRoute("ops.images.create", "POST", "/images", auth.ImageWrite, "image create", "Create an image and set its source",
			v1.CreateImage{}, v1.OpsImage{}, createImage),
		rest.OpsRoute("ops.images.get", "GET", "/images/{image}", auth.OpsImageRead, "image get", "Show an image and its status on each cluster",
			nil, v1.OpsImage{}, opsGetImage),
		rest.OpsRoute("ops.images.update", "PATCH", "/images/{image}", auth.ImageWrite, "image update",
			"Update an image's state, minimum sizes or visibility", v1.UpdateImage{}, v1.OpsImage{}, updateImage),
		rest.OpsRoute("ops.images.delete", "DELETE", "/images/{image}", auth.ImageWrite, "image delete",
			"Delete an image that no VM uses", nil, nil, deleteImage),
		artefact,
	}
}

func imageRoutes() []rest.Route {
	return []rest.Route{
		rest.ReadRoute("images.list", "/images", auth.ImageRead, "image list", "List images", v1.Page[v1.Image]{}, listImages),
		rest.ReadRoute("images.get", "/images/{image}", auth.ImageRead, "image get", "Show an image", v1.Image{}, getImage),
	}
}
