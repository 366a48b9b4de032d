package backup

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"

	"github.com/klauspost/compress/zstd"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

// maxValue is more than any value of the schema has.
const maxValue = 1 << 30

// reader reads a backup once, from its head to its end. Only finish tells whether it
// was whole: nothing that was read may count before.
type reader struct {
	Head
	file  *os.File
	zstd  *zstd.Decoder
	in    *bufio.Reader
	all   io.Reader // the file before its trailer, hashed as it is read
	sum   hash.Hash
	want  []byte
	bytes int64
	rows  map[string]int64

	included []Image
}

func open(path string) (*reader, error) {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, hcp.Errorf(hcp.CodeNotFound, "no_backup", "the backup %s does not exist", path).WithHint("give a file written by hcpd backup create")
	}
	if err != nil {
		return nil, hcp.Errorf(hcp.CodeUnavailable, "unreadable", "the backup %s cannot be read", path).WithHint("give this user read permission on the file").WithCause(err)
	}
	r := &reader{file: f, sum: sha256.New(), rows: map[string]int64{}}
	if err := r.begin(); err != nil {
		return nil, errors.Join(err, r.close())
	}
	return r, nil
}

func (r *reader) begin() error {
	info, err := r.file.Stat()
	if err != nil {
		return err
	}
	r.bytes = info.Size()
	begin, trailer := make([]byte, 4), make([]byte, trailerSize)
	_, err = r.file.ReadAt(begin, 0)
	if err != nil || binary.LittleEndian.Uint32(begin) != 0xFD2FB528 { // of a zstd frame
		return hcp.Errorf(hcp.CodeInvalidRequest, "not_a_backup", "%s is not an HCP backup", r.file.Name()).WithHint("give a file written by hcpd backup create")
	}
	if r.bytes < trailerSize {
		return damaged("it is truncated", nil)
	}
	if _, err := r.file.ReadAt(trailer, r.bytes-trailerSize); err != nil {
		return damaged("its trailer cannot be read", err)
	}
	if binary.LittleEndian.Uint32(trailer) != trailerMagic || binary.LittleEndian.Uint32(trailer[4:]) != sha256.Size {
		return damaged("it is truncated", nil)
	}
	r.want = trailer[8:]
	r.all = io.TeeReader(io.NewSectionReader(r.file, 0, r.bytes-trailerSize), r.sum)
	if r.zstd, err = zstd.NewReader(r.all, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(2*window), zstd.WithDecoderLowmem(true)); err != nil {
		return err
	}
	r.in = bufio.NewReaderSize(r.zstd, 1<<16)
	if word, err := r.value(); err != nil || string(word) != magic {
		return damaged("its header is not valid", err)
	}
	if err := r.object(&r.Head); err != nil {
		return err
	}
	if r.Format > formatWithParts {
		return hcp.Errorf(hcp.CodeUnavailable, "schema_newer", "the backup was created by a newer release, %s", r.Release).WithHint("use that release or a newer one")
	}
	for _, image := range r.Images {
		if !filepath.IsLocal(image.Name) || filepath.Base(image.Name) != image.Name {
			return damaged(fmt.Sprintf("it lists an unknown file %.40q", image.Name), nil)
		}
	}
	return nil
}

func (r *reader) close() error {
	if r.zstd != nil {
		r.zstd.Close()
	}
	return r.file.Close()
}

// value reads what bytes has written.
func (r *reader) value() ([]byte, error) {
	n, err := binary.ReadUvarint(r.in)
	if err != nil || n == 0 {
		return nil, err
	}
	if n > maxValue {
		return nil, errors.New("a value is too long")
	}
	if n--; n <= 1<<16 {
		b := make([]byte, n)
		_, err = io.ReadFull(r.in, b)
		return b, err
	}
	var b bytes.Buffer // grows with what is there, not with what a damaged length says
	_, err = io.CopyN(&b, r.in, int64(n))
	return b.Bytes(), err
}

func (r *reader) object(into any) error {
	b, err := r.value()
	if err == nil {
		err = json.Unmarshal(b, into)
	}
	if err != nil {
		return damaged("it cannot be read", err)
	}
	return nil
}

// row reads the next row of a table, or io.EOF. The cells are used again.
func (r *reader) row(t Table, cells []any) ([]any, error) {
	word, err := r.in.ReadByte()
	switch {
	case err == nil && word == tableEnds:
		r.rows[t.Name] += 0 // an empty table counts, too
		return nil, io.EOF
	case err == nil && word != rowFollows:
		err = errors.New("a row marker is missing")
	}
	for i := 0; i < len(t.Columns) && err == nil; i++ {
		cells[i], err = r.cell(t.Columns[i].Kind)
	}
	if err != nil {
		return nil, damaged(fmt.Sprintf("row %d of %s cannot be read", r.rows[t.Name]+1, t.Name), noEOF(err))
	}
	r.rows[t.Name]++
	return cells, nil
}

func (r *reader) cell(kind sqlstore.ColumnKind) (any, error) {
	if kind == sqlstore.ColumnInt {
		word, err := r.in.ReadByte()
		if err != nil || word == 0 {
			return nil, err
		}
		return binary.ReadVarint(r.in)
	}
	b, err := r.value()
	switch {
	case err != nil || b == nil:
		return nil, err
	case kind == sqlstore.ColumnText:
		return string(b), nil
	}
	return b, nil
}

// noEOF keeps an early end from being taken for the end of a table.
func noEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

// finish reads the counts and the rest, and compares the hash.
func (r *reader) finish() (Manifest, error) {
	m := Manifest{Head: r.Head, Bytes: r.bytes, Included: r.included}
	if err := r.object(&m.Rows); err != nil {
		return m, err
	}
	if !maps.Equal(m.Rows, r.rows) {
		return m, damaged("its row counts do not match its manifest", nil)
	}
	if n, err := io.Copy(io.Discard, r.in); err != nil || n > 0 {
		return m, damaged("it has trailing data", err)
	}
	if _, err := io.Copy(io.Discard, r.all); err != nil {
		return m, damaged("it cannot be read", err)
	}
	sum := r.sum.Sum(nil)
	if m.SHA256 = hex.EncodeToString(sum); !bytes.Equal(sum, r.want) {
		return m, damaged("its checksum does not match", nil)
	}
	return m, nil
}
