package containers

import (
	"archive/zip"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// The limits of a source. One request takes only a part, so that it passes every gateway.
const (
	maxSourceBytes, maxUnpackedBytes = 10 << 20, 100 << 20
	maxSourceFiles, maxSourceParts   = 20_000, 100
)

// SourceSpec is what users set.
type SourceSpec struct {
	Archive       string `json:"archive,omitempty" kind:"secret,write_only" doc:"A ZIP archive, or with total_bytes its first part"`
	ArchiveBase64 string `json:"archive_base64,omitempty" kind:"secret,write_only" base64_of:"archive" doc:"The archive in base64"`
	TotalBytes    int    `json:"total_bytes,omitempty" kind:"immutable" minimum:"0" maximum:"10485760" doc:"The size of an archive that is too large for one request. The verb append adds the other parts"`
	Checksum      string `json:"checksum,omitempty" kind:"immutable" maxLength:"64" doc:"The SHA-256 that the archive must have, in hexadecimal. With it, Terraform and manifests notice new code"`
}

// SourceStatus is what HCP sets.
type SourceStatus struct {
	SizeBytes int    `json:"size_bytes" kind:"column" doc:"How much of the archive HCP has"`
	SHA256    string `json:"sha256,omitempty" label:"SHA-256" kind:"column" doc:"The checksum of the archive, once it is complete"`

	Private struct {
		Parts int `json:"parts"`
	} `json:"private"`
}

// Source is a resource of its kind. Its parts are sealed secrets of the store, so HCP's backups have them.
type Source = kind.Object[SourceSpec, SourceStatus]

type appendArgs struct {
	Offset        int    `json:"offset" minimum:"0" doc:"The position of the part, which must be the source's size_bytes"`
	Archive       string `json:"archive,omitempty" kind:"secret,write_only" doc:"The part"`
	ArchiveBase64 string `json:"archive_base64,omitempty" kind:"secret,write_only" base64_of:"archive" doc:"The part in base64"`
}

const quotaSourceKiB hcp.Resource = "function_source_kib"

// exampleArchive has a main.py that returns "hello".
const exampleArchive = "UEsDBBQAAAAAAAAAIVzdxJdgJwAAACcAAAAHAAAAbWFpbi5weWRlZiBoYW5kbGVyKGV2ZW50KToKICAgIHJldHVybiAiaGVsbG8i" +
	"ClBLAQIUAxQAAAAAAAAAIVzdxJdgJwAAACcAAAAHAAAAAAAAAAAAAACAAQAAAABtYWluLnB5UEsFBgAAAAABAAEANQAAAEwAAAAAAA=="

func sourceKind() kind.Kind {
	return kind.Define(kind.Definition[SourceSpec, SourceStatus]{
		Name: KindSource, Service: lrnServerless, ReservedLabel: AutomaticLabel, DefaultLimit: 200,
		ForcesParts: true, // It holds data, so it keeps its project from being deleted.
		Summary:     "A function source is a ZIP archive of at most 10 MiB with the code of a function",
		Example:     SourceSpec{ArchiveBase64: exampleArchive},
		Usage:       map[hcp.Resource]func(SourceSpec) int64{quotaSourceKiB: nil},
		Prepare:     prepareSource, WarnOfDelete: warnOfRollbacks, Compare: compareArchive,
		Verbs: []kind.Verb[SourceSpec, SourceStatus]{{
			Name: "append", Summary: "Add the next part of a source's archive",
			Args:   appendArgs{ArchiveBase64: exampleArchive},
			Change: appendPart,
		}},
	})
}

var errComplete = hcp.Errorf(hcp.CodeConflict, "immutable", "the archive of a source cannot change").
	WithHint("create a source with another name, and give that to the function")

// prepareSource lets an update repeat the archive, because a client keeps no copy to compare it with.
func prepareSource(ctx context.Context, s *Source, env kind.Env) error {
	defer countSource(s, env)
	if s.Stored != nil && s.Spec.Archive == "" && s.Spec.ArchiveBase64 == "" {
		return nil
	}
	part, err := decodePart(s.Spec.Archive, s.Spec.ArchiveBase64)
	switch {
	case err != nil:
		return err
	case s.Stored == nil:
		return addPart(ctx, s, env, part)
	case checksum(part) != s.Status.SHA256:
		return errComplete
	}
	return nil
}

func decodePart(text, encoded string) ([]byte, error) {
	switch {
	case (text == "") == (encoded == ""):
		return nil, invalid("/archive", "required", "the request needs either archive or archive_base64",
			"set one of them; an export has neither, so add the ZIP file to its manifest")
	case encoded != "":
		part, err := base64.StdEncoding.DecodeString(encoded)
		if err != nil || len(part) == 0 {
			return nil, hcp.InvalidField("/archive_base64", "invalid_base64", "archive_base64 must be in standard base64, with padding")
		}
		return part, nil
	}
	return []byte(text), nil
}

func checksum(content []byte) string { return fmt.Sprintf("%x", sha256.Sum256(content)) }

func countSource(s *Source, env kind.Env) {
	env.Count(quotaSourceKiB, int64(max(s.Spec.TotalBytes, s.Status.SizeBytes)+1023)/1024)
}

func appendPart(ctx context.Context, s *Source, env kind.Env) error {
	defer countSource(s, env)
	args := kind.ArgsOf[appendArgs](*s)
	switch part, err := decodePart(args.Archive, args.ArchiveBase64); {
	case err != nil:
		return err
	case s.Status.SHA256 == "" && args.Offset == s.Status.SizeBytes:
		return addPart(ctx, s, env, part)
	default:
		return checkRepeats(ctx, s, env, args.Offset, part)
	}
}

// checkRepeats accepts a part that the source already has, so that a client can repeat a request whose response it has lost.
// It must be a whole one. Otherwise somebody who may only append could find out the archive byte by byte.
func checkRepeats(ctx context.Context, s *Source, env kind.Env, offset int, part []byte) error {
	for i, start := 0, 0; i < s.Status.Private.Parts && start <= offset; i++ {
		stored, err := kind.Unseal(ctx, env.Store, env.Sealer, s.Meta, partName(i))
		if err != nil || start == offset && bytes.Equal(stored, part) {
			return err
		}
		start += len(stored)
	}
	if s.Status.SHA256 != "" {
		return errComplete
	}
	return hcp.Errorf(hcp.CodeConflict, "wrong_offset", "the next part starts at %d", s.Status.SizeBytes).WithHint("continue from there")
}

func readArchive(ctx context.Context, s *Source, env kind.Env) (archive []byte, _ error) {
	for i := range s.Status.Private.Parts {
		part, err := kind.Unseal(ctx, env.Store, env.Sealer, s.Meta, partName(i))
		if err != nil {
			return nil, err
		}
		archive = append(archive, part...)
	}
	return archive, nil
}

func partName(i int) string { return "part/" + strconv.Itoa(i) }

// addPart checks the archive once it is complete.
func addPart(ctx context.Context, s *Source, env kind.Env, part []byte) error {
	parts, size := &s.Status.Private.Parts, s.Status.SizeBytes+len(part)
	switch total := cmp.Or(s.Spec.TotalBytes, size); {
	case size > maxSourceBytes:
		return invalid("/archive", "too_large", "a source can have at most 10 MiB",
			"put large dependencies in an image, and run a container service")
	case size > total, *parts == maxSourceParts:
		return hcp.InvalidField("/archive", "too_large",
			fmt.Sprintf("the archive must have %d bytes, in at most %d parts", total, maxSourceParts))
	case size == total:
		whole, err := readArchive(ctx, s, env)
		if err != nil {
			return err
		}
		whole = append(whole, part...)
		if err := checkArchive(whole); err != nil {
			return invalid("/archive", "invalid_archive", "the archive "+err.Error(), "pack the folder with hcpctl function deploy, or zip -r")
		}
		if s.Status.SHA256 = checksum(whole); s.Spec.Checksum != "" && !strings.EqualFold(s.Spec.Checksum, s.Status.SHA256) {
			return invalid("/checksum", "checksum_mismatch", "the archive has the SHA-256 "+s.Status.SHA256, "correct checksum, or upload it again")
		}
	}
	*parts++
	s.Status.SizeBytes = size
	return env.Keep(partName(*parts-1), part)
}

// checkArchive accepts only files and folders that stay within the function's folder. It unpacks all, because sizes can lie.
func checkArchive(content []byte) error {
	archive, err := zip.NewReader(bytes.NewReader(content), int64(len(content)))
	if err != nil && !errors.Is(err, zip.ErrInsecurePath) {
		return errors.New("is not a ZIP file")
	}
	if len(archive.File) > maxSourceFiles {
		return fmt.Errorf("has more than %d entries", maxSourceFiles)
	}
	isFile, remaining := map[string]bool{}, int64(maxUnpackedBytes)
	for _, file := range archive.File {
		name := strings.TrimSuffix(strings.TrimPrefix(file.Name, "./"), "/")
		switch isLong := len(name) > 1024 || slices.ContainsFunc(strings.Split(name, "/"), func(s string) bool { return len(s) > 255 }); {
		case file.Mode().IsDir() && (name == "" || fs.ValidPath(name)) && file.Name != "/":
			continue
		case !fs.ValidPath(name) || name == "." || strings.ContainsAny(name, "\\\x00") || isLong:
			return fmt.Errorf("has the path %.80q, which is not a relative one within its folder, in UTF-8 and with forward slashes", file.Name)
		case !file.Mode().IsRegular():
			return fmt.Errorf("has %.80q, which is a link or a device", file.Name)
		case isFile[name]:
			return fmt.Errorf("has %.80q twice", file.Name)
		}
		isFile[name] = true
		size, err := unpackedSize(file, remaining+1)
		if remaining -= size; err != nil {
			return fmt.Errorf("has %.80q, which is damaged, encrypted, or not compressed with Deflate", file.Name)
		} else if remaining < 0 {
			return errors.New("has more than 100 MiB when it is unpacked")
		}
	}
	for name := range isFile {
		for folder := path.Dir(name); folder != "."; folder = path.Dir(folder) {
			if isFile[folder] {
				return fmt.Errorf("has %.80q both as a file and as a folder", folder)
			}
		}
	}
	if len(isFile) == 0 {
		return errors.New("has no files")
	}
	return nil
}

func unpackedSize(file *zip.File, limit int64) (int64, error) {
	content, err := file.Open()
	if err != nil {
		return 0, err
	}
	size, err := io.Copy(io.Discard, io.LimitReader(content, limit))
	return size, errors.Join(err, content.Close())
}

// userOf returns a function that runs a source, or with isKeptEnough one that could return to it. It is nil without any.
func userOf(source string, functions []Function, isKeptEnough bool) *Function {
	for i, f := range functions {
		h := f.Status.Private
		uses := func(r revision) bool {
			return r.Template.Source == source && (isKeptEnough || h.Split[r.Number] > 0 || f.Activity != "" && h.Planned != nil)
		}
		if f.Spec.Source == source || slices.ContainsFunc(h.Revisions, uses) {
			return &functions[i]
		}
	}
	return nil
}

func warnOfRollbacks(ctx context.Context, s *Source, store persistence.Store) error {
	functions, err := list[FunctionSpec, FunctionStatus](ctx, store, s.Project, KindFunction)
	if f := userOf(s.ID, functions, true); f != nil {
		s.Warn("function %s can no longer be rolled back to its revisions with this source", f.Name)
	}
	return err
}

// GuardSource refuses the delete of one that a revision runs. It implements admission.Guard.
func (n Node) GuardSource(ctx context.Context, r resource.Request, current, _ resource.Resource) error {
	if r.Verb != resource.Delete {
		return nil
	}
	functions, err := list[FunctionSpec, FunctionStatus](ctx, n.Store, current.Project, KindFunction)
	if f := userOf(current.ID, functions, false); f != nil {
		return hcp.Errorf(hcp.CodeConflict, reasonInUse, "function %s runs the source", f.Name).
			WithHint("send its requests to a revision with another source first")
	}
	return err
}
