package resources

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"

	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/text/checksum"
)

// planImage replaces an image if its content changes, and not if the same file has only moved.
func planImage(ctx context.Context, s *session.Session, p *object.Plan) error {
	respell(p, "templates", "clusters")
	if err := checkImageSource(p); err != nil {
		return err
	}
	sources := []string{"checksum", "url", "file", "templates", "clusters"}
	if p.Old != nil && len(p.Replace) == 0 && !p.Has(sources...) {
		return nil
	}
	var sum checksum.Sum // It stays empty if it is not known yet.
	if p.Old == nil && !checksum.IsURL(p.New.String("checksum")) || p.Has("checksum", "url", "file") || len(p.Replace) > 0 {
		var err error
		if sum, err = imageChecksum(ctx, p.New); err != nil && allKnown(p.New, "checksum", "url", "file") {
			return err
		}
	}
	if p.Old == nil {
		return nil
	}
	image, err := s.Ops().GetImage(ctx, p.Old.String("id"))
	if err != nil {
		return err
	}
	isOtherFile := p.Has("checksum", "url", "file") && (sum.Hex == "" || sum.Hex != image.SHA256 && sum.Hex != image.SHA512)
	isOtherSource := image.File == nil && hasImageFile(p.Config) || image.File != nil && p.Config["templates"] != nil
	for _, name := range sources {
		if p.Has(name) && (isOtherFile || isOtherSource) {
			p.Replace = append(p.Replace, name)
		}
	}
	if len(p.Replace) == 0 {
		return nil
	}
	if _, err := os.Stat(p.New.String("file")); err != nil && p.New.String("file") != "" {
		p.Warnings = append(p.Warnings, "The plan replaces the image, but its file cannot be read now: "+err.Error()+".")
	}
	switch keepsName := !p.Has("name"); {
	case !p.Old.Bool("retire_if_in_use"):
		warnIfDeleteFails(ctx, p, s.Ops().DeleteImage, "Apply retire_if_in_use = true first, and set new_version = true.")
	case keepsName && (!p.New.Bool("new_version") || !p.Has("version")):
		warnIfDeleteFails(ctx, p, s.Ops().DeleteImage, "It will be retired and keep its name, so set new_version = true and another version.")
	}
	return nil
}

func hasImageFile(config object.Values) bool { return config["url"] != nil || config["file"] != nil }

// checkImageSource accepts an existing image without a source, as an import generates it.
func checkImageSource(p *object.Plan) error {
	if !allKnown(p.Config, "url", "file", "templates", "clusters", "name") {
		return nil
	}
	sources := slices.DeleteFunc([]string{"url", "file", "templates"}, func(name string) bool { return p.Config[name] == nil })
	switch {
	case len(sources) > 1, len(sources) == 0 && p.Old == nil:
		return errors.New("set exactly one of url, file and templates")
	case p.Config["templates"] != nil && (p.Config["clusters"] != nil || p.Config["format"] != nil || p.Config.Bool("new_version")):
		return errors.New("clusters, format and new_version require url or file, and cannot be used with templates")
	case p.Config["url"] != nil && !checksum.IsURL(p.Config.String("url")):
		return errors.New("url must be an HTTP or HTTPS URL; to upload a local file, set file")
	}
	return hcp.CheckName(p.Config.String("name"))
}

// imageChecksum resolves the attribute checksum. Like hcpctl, the provider downloads a checksum file itself.
func imageChecksum(ctx context.Context, v object.Values) (checksum.Sum, error) {
	text, want := v.String("checksum"), checksum.Any
	if checksum.IsURL(text) {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, text, nil)
		if err != nil {
			return checksum.Sum{}, errors.New("checksum is not a valid URL")
		}
		if text, err = checksum.Download(http.DefaultClient, request); err != nil {
			return checksum.Sum{}, err
		}
	}
	if templates, _ := v["templates"].(map[string]any); len(templates) > 0 && !hasImageFile(v) {
		want = checksum.SHA256
	}
	return checksum.Find(text, cmp.Or(checksum.FileOfURL(v.String("url")), filepath.Base(v.String("file"))), want)
}
