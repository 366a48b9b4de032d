package snapshots

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"io"

	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/bucket"
)

// A backup is a bucket.Seal of a line with the Source in JSON, the database and its SHA-256.
const magic = "hcp-etcd-1\n"

// Source is the cluster that a snapshot was taken of.
type Source struct {
	Version     string `json:"version"`
	PodCIDR     string `json:"pod_cidr"`
	ServiceCIDR string `json:"service_cidr"`
	Revision    int64  `json:"revision"` // shortly before
}

func seal(w io.Writer, passphrase, name string, source Source, snapshot func(io.Writer) error) error {
	return bucket.Seal{Magic: magic, Passphrase: passphrase, Name: name}.Write(w, func(w io.Writer) error {
		return cmp.Or(json.NewEncoder(w).Encode(source), snapshot(w))
	})
}

func unseal(r io.Reader, passphrase, name string, database io.Writer) (source Source, _ error) {
	expanded, err := bucket.Seal{Magic: magic, Passphrase: passphrase, Name: name}.Open(r)
	if err != nil {
		return source, err
	}
	content := bufio.NewReaderSize(expanded, bucket.SegmentSize)
	line, err := content.ReadSlice('\n')
	if err := cmp.Or(err, json.Unmarshal(line, &source)); err != nil {
		return source, err
	}
	return source, copyChecked(database, content)
}

// copyChecked copies all but the checksum at the end.
func copyChecked(w io.Writer, r *bufio.Reader) error {
	hash := sha256.New()
	for {
		ahead, err := r.Peek(r.Size())
		switch {
		case err != nil && !errors.Is(err, io.EOF):
			return err
		case bytes.Equal(ahead, hash.Sum(nil)):
			return nil
		case len(ahead) <= sha256.Size:
			return errors.New("the snapshot does not match etcd's checksum")
		}
		if _, err := io.CopyN(io.MultiWriter(w, hash), r, int64(len(ahead)-sha256.Size)); err != nil {
			return err
		}
	}
}
