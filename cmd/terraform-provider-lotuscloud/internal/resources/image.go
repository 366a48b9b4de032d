package resources

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func imageType() object.Type {
	return object.Type{
		Name: "image", Noun: "image", Timeout: imageTimeout,
		Doc: "An image is one version of a boot disk or an ISO. It requires an operator token. It comes from a URL, a local " +
			"file, or templates that the clusters already have, and is created when all its copies are ready.\n\n" +
			"HCP does not delete an image that VMs use. To publish new versions under one name, set `new_version`, " +
			"`retire_if_in_use` and `create_before_destroy`, and change `version` together with `checksum`. The name then moves " +
			"when the new version is ready. Existing VMs keep their version.",
		Example: `resource "lotuscloud_image" "debian" {
  name             = "debian-13"
  version          = "20261201"
  url              = "https://images.example.org/20261201/debian-13.qcow2"
  checksum         = "https://images.example.org/20261201/SHA512SUMS"
  new_version      = true
  retire_if_in_use = true

  lifecycle {
    create_before_destroy = true
  }
}`,
		Fields: []object.Field{
			{Name: "name", Use: object.Required, Replace: true, Doc: "The name, which all versions of the image share."},
			{Name: "version", Default: "1", Replace: true, Doc: "The version."},
			{Name: "checksum", Use: object.Required, Doc: "The SHA-256 or SHA-512 of the file as published: a digest, or the text or URL " +
				"of a checksum file. For a local file, use `filesha256()`. Templates require a SHA-256, which HCP only records. " +
				"A different digest forces a replacement. A checksum file is read again only if this attribute, `url` or `file` changes."},
			{Name: "url", Unreadable: true, Doc: "The URL from which HCP downloads the file. Another URL for the same digest changes nothing."},
			{Name: "file", Unreadable: true, Doc: "The path of a local file to upload. It is read only when the image is created."},
			{Name: "templates", Kind: object.Map, Use: object.OptionalComputed, Same: sameIfIncluded("templates", byClusterID),
				Doc: "The existing template on each cluster, in place of a file. A key is the name, ID or LRN of a cluster. " +
					"HCP cannot unregister a template, so removing an entry has no effect."},
			{Name: "clusters", Kind: object.Set, Use: object.OptionalComputed, Same: sameIfIncluded("clusters", clusterIDSet),
				Doc: "The clusters to copy the file to, by name, ID or LRN. Defaults to all that support image import when the image " +
					"is created. HCP cannot withdraw a copy, so removing a cluster has no effect."},
			{Name: "format", Unreadable: true, Replace: true, Enum: []string{"raw"},
				Doc: "Accept a disk that has no partition table. Other formats are detected."},
			{Name: "firmware", Use: object.OptionalComputed, Replace: true, Enum: []string{"bios", "uefi"},
				Doc: "The firmware. Defaults to that of the current version, the OVA or the first template, and otherwise to BIOS."},
			{Name: "os", Default: "linux", Enum: []string{"linux", "windows"}, Doc: "The guest operating system."},
			{Name: "state", Default: "active", Enum: []string{"active", "deprecated", "retired"},
				Doc: "The state. A retired image is not listed for tenants, and new VMs cannot use it."},
			{Name: "orgs", Kind: object.Set, Same: sameCanonical("orgs", imageOrgs),
				Doc: "The organizations that can use the image, by name, ID or LRN. If it is omitted, all can."},
			{Name: "min_disk_gib", Kind: object.Int, Use: object.OptionalComputed,
				// With Same, the state keeps the configured number although the import has raised it.
				Same: func(context.Context, *session.Session, object.Values, any) (bool, error) { return false, nil },
				Doc:  "The minimum size of the boot disk in GiB. The import raises it to the image's virtual size."},
			{Name: "min_memory_mib", Kind: object.Int, Doc: "The minimum memory in MiB."},
			{Name: "new_version", Kind: object.Bool, Unreadable: true,
				Doc: "If an image has this name, import a new version that takes over the name. It requires `url` or `file`."},
			{Name: "retire_if_in_use", Kind: object.Bool, Unreadable: true,
				Doc: "If VMs use the image when it is destroyed, retire it and leave it in HCP. Apply this setting before the deletion."},
			{Name: "sha256", Use: object.Computed, Doc: "The SHA-256 of the published file."},
			{Name: "iso", Kind: object.Bool, Use: object.Computed, Doc: "Whether the image is an ISO."},
			lrnField(),
		},
		Read: func(ctx context.Context, s *session.Session, key object.Values) (object.Values, error) {
			image, err := readImage(ctx, s, key)
			if err == nil && key["checksum"] != nil { // The content never changes, so the configured form stays true.
				image["checksum"] = key["checksum"]
			}
			return image, err
		},
		Plan: planImage, Create: createImage, Update: updateImage, Delete: deleteImage,
	}
}

func readImage(ctx context.Context, s *session.Session, key object.Values) (object.Values, error) {
	return readWithClusters((*client.Ops).GetImage, clusterIndex.imageValues)(ctx, s, key)
}

func tenantImageValues(image v1.Image) object.Values {
	return valuesOf(image, object.Values{"os": cmp.Or(string(image.OS), "linux"), "checksum": image.SHA256,
		"current": image.VersionRef == "", "captured": image.Project != ""})
}

func (index clusterIndex) imageValues(image v1.OpsImage) object.Values {
	v := tenantImageValues(image.Image)
	v["checksum"], v["orgs"] = cmp.Or(image.SHA512, image.SHA256), image.Orgs
	if image.File == nil {
		v["templates"] = index.byName(image.Artefacts)
		return v
	}
	copies := map[hcp.ClusterID]string{}
	maps.Copy(copies, image.Artefacts)
	for _, c := range image.Copies {
		if c.State == hcp.CopyPending || c.State == hcp.CopyCopying {
			copies[c.Cluster] = ""
		}
	}
	v["clusters"] = slices.Sorted(maps.Keys(index.byName(copies)))
	return v
}

// sameIfIncluded accepts entries beyond the configured ones, because the API cannot remove them.
func sameIfIncluded(name string, resolve func(context.Context, *session.Session, any) (map[string]any, error)) object.SameFunc {
	return func(ctx context.Context, s *session.Session, have object.Values, want any) (bool, error) {
		old, err := resolve(ctx, s, have[name])
		if err != nil {
			return false, err
		}
		wanted, err := resolve(ctx, s, want)
		maps.DeleteFunc(wanted, func(id string, value any) bool { return old[id] == value })
		return len(wanted) == 0, err
	}
}

func clusterIDSet(ctx context.Context, s *session.Session, attribute any) (map[string]any, error) {
	refs, _ := attribute.([]any)
	set := map[string]any{}
	for _, ref := range refs {
		set[ref.(string)] = true
	}
	return byClusterID(ctx, s, set)
}

func imageOrgs(ctx context.Context, s *session.Session, v object.Values) (map[hcp.OrgID]bool, error) {
	refs, _ := v["orgs"].([]any)
	ids := map[hcp.OrgID]bool{}
	for _, ref := range refs {
		org, err := s.Ops().GetOrg(ctx, ref.(string))
		if err != nil {
			return nil, err
		}
		ids[org.ID] = true
	}
	return ids, nil
}

func updateImage(ctx context.Context, s *session.Session, c object.Change) error {
	id := c.Old.String("id")
	if patch := c.Only("state", "os", "orgs", "min_disk_gib", "min_memory_mib"); len(patch) > 0 {
		for name, zero := range (object.Values{"orgs": []any{}, "min_memory_mib": 0}) {
			if c.Has(name) && patch[name] == nil {
				patch[name] = zero
			}
		}
		var in v1.UpdateImage
		if err := patch.Into(&in); err != nil {
			return err
		}
		if _, err := s.Ops().UpdateImage(ctx, id, in); err != nil {
			return err
		}
	}
	if c.Has("templates") {
		return registerTemplates(ctx, s, id, c.Old, c.New)
	}
	if !c.Has("clusters") {
		return nil
	}
	ids, err := clusterIDSet(ctx, s, c.New["clusters"])
	if err != nil || len(ids) == 0 { // An empty list would mean all clusters.
		return err
	}
	clusters, trace := slices.Sorted(maps.Keys(ids)), newImportTrace()
	if _, err := s.Ops().DistributeImage(ctx, id, clusters, trace.option()); err != nil {
		return err
	}
	_, err = awaitImage(ctx, s, id, clusters)
	return trace.explain(err)
}

// registerTemplates sends the entries that differ from the old ones.
func registerTemplates(ctx context.Context, s *session.Session, id string, old, want object.Values) error {
	before, _ := old["templates"].(map[string]any)
	templates, _ := want["templates"].(map[string]any)
	for _, cluster := range slices.Sorted(maps.Keys(templates)) {
		if before[cluster] == templates[cluster] {
			continue
		}
		if _, err := s.Ops().SetArtefact(ctx, id, cluster, templates[cluster].(string)); err != nil {
			return err
		}
	}
	return nil
}

func deleteImage(ctx context.Context, s *session.Session, have object.Values) error {
	err := s.Ops().DeleteImage(ctx, have.String("id"))
	if !hcp.IsCode(err, hcp.CodeConflict) || hcp.AsError(err).Reason != "in_use" {
		return err
	}
	if !have.Bool("retire_if_in_use") {
		hcp.AsError(err).Hint = `set state = "retired" instead, or apply retire_if_in_use = true before the deletion`
		return err
	}
	_, err = s.Ops().UpdateImage(ctx, have.String("id"), v1.UpdateImage{State: new(hcp.ImageRetired)})
	return err
}

func imageListing() listing {
	return listing{name: "image", noun: "image",
		note: " A name refers to the current version, and `NAME@VERSION` to any. A tenant's list omits earlier versions and " +
			"retired images. Only operators see `orgs`, `clusters` and `templates`.",
		fields: []object.Field{
			{Name: "name", Doc: "The name."},
			{Name: "version", Doc: "The version."},
			{Name: "current", Kind: object.Bool, Doc: "Whether the name refers to this version."},
			{Name: "state", Doc: "The state: `importing`, `failed`, `active`, `deprecated` or `retired`."},
			{Name: "sha256", Doc: "The SHA-256 of the published file."},
			{Name: "firmware", Doc: "The firmware: `bios` or `uefi`."},
			{Name: "os", Doc: "The guest operating system: `linux` or `windows`."},
			{Name: "iso", Kind: object.Bool, Doc: "Whether the image is an ISO."},
			{Name: "captured", Kind: object.Bool, Doc: "Whether a project captured the image from a VM."},
			{Name: "min_disk_gib", Kind: object.Int, Doc: "The minimum size of the boot disk in GiB."},
			{Name: "min_memory_mib", Kind: object.Int, Doc: "The minimum memory in MiB."},
			{Name: "zones", Kind: object.Set, Doc: "The names of the zones that have the image."},
			{Name: "orgs", Kind: object.Set, Doc: "The IDs of the organizations that the image is restricted to."},
			{Name: "clusters", Kind: object.Set, Doc: "The names of the clusters that HCP copies the file to."},
			{Name: "templates", Kind: object.Map, Doc: "The template on each cluster, if HCP has no file."},
			lrnField(),
		},
		get: readImage, list: listWithClusters((*client.Ops).ListImages, clusterIndex.imageValues),
		tenantGet: func(ctx context.Context, p *client.Project, key object.Values) (object.Values, error) {
			image, err := p.GetImage(ctx, key.String("id"))
			return tenantImageValues(image), err
		},
		tenantList: func(ctx context.Context, p *client.Project) ([]object.Values, error) {
			page, err := p.ListImages(ctx)
			return pageValues(page, tenantImageValues), err
		},
	}
}
