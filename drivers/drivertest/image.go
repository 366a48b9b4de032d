package drivertest

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// file is a raw image of a megabyte that no system is on; no two parts of it are equal.
func file() (content []byte, sum string) {
	block := sha256.Sum256([]byte("drivertest"))
	for len(content) < 1<<20 {
		content = append(content, block[:]...)
		block = sha256.Sum256(block[:])
	}
	whole := sha256.Sum256(content)
	return content, hex.EncodeToString(whole[:])
}

func (s *suite) importTwice() {
	d := can[drivers.ImageImporter](s, hcp.CapImageImport)
	content, sum := file()
	var artefact string
	for range 2 {
		got, err := d.ImportImage(s.Context(), "drivertest", sum, int64(len(content)), bytes.NewReader(content))
		s.must(err, "import")
		if got == "" || artefact != "" && got != artefact {
			s.Fatalf("the import gave %q, and before %q", got, artefact)
		}
		artefact = got
	}
	if c, can := drivers.As[drivers.ArtefactChecker](s.d); can {
		s.must(c.CheckArtefact(s.Context(), artefact), "check of what was imported")
	}
	v := s.think()
	v.spec.Image = artefact
	ref, err := s.d.Prepare(s.Context(), s.tok(v.id, "prepare"), v.spec, nil)
	s.must(err, "prepare")
	v.ref = ref
	s.Cleanup(func() { s.remove(v) })
	s.create(s.d, v)
	s.one(v)
}

func (s *suite) importWrong() {
	d := can[drivers.ImageImporter](s, hcp.CapImageImport)
	content, _ := file()
	other := sha256.Sum256([]byte("another file"))
	sum := hex.EncodeToString(other[:])
	if artefact, err := d.ImportImage(s.Context(), "wrong", sum, int64(len(content)), bytes.NewReader(content)); !hcp.IsCode(err, hcp.CodeInvalidRequest) {
		s.Fatalf("a file with another sha256 gave %q, %v", artefact, err)
	}
}

func (s *suite) checkUnknown() {
	c, can := drivers.As[drivers.ArtefactChecker](s.d)
	if !can {
		s.Skip("the driver cannot tell what the cluster has")
	}
	if err := c.CheckArtefact(s.Context(), "77777777"); !hcp.IsCode(err, hcp.CodeInvalidRequest) {
		s.Fatalf("an artefact that is nowhere: %v", err)
	}
}
