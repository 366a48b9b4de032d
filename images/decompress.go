package images

import (
	"bufio"
	"bytes"
	"compress/bzip2"
	"errors"
	"hash/crc32"
	"io"
	"slices"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/ulikunitz/xz"
	"github.com/ulikunitz/xz/lzma"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// maxWindow limits the xz dictionary and the zstd window, which a file chooses and the
// decoder allocates. It covers xz -9, zstd --ultra -22 and zstd --long.
const maxWindow = 128 << 20

// compressionOf names the compression of a file that starts with head, or returns "".
func compressionOf(head []byte) string {
	starts := func(magic string) bool { return bytes.HasPrefix(head, []byte(magic)) }
	switch {
	case starts("\x1f\x8b\x08"):
		return "gzip"
	case starts("\xfd7zXZ\x00"):
		return "xz"
	case starts("BZh"):
		return "bzip2"
	case starts("\x28\xb5\x2f\xfd"), len(head) >= 4 && le32(head)&^0xf == 0x184d2a50: // pzstd starts with a skippable frame
		return "zstd"
	}
	return ""
}

// stream is a reader whose first sector is known.
type stream struct {
	io.Reader
	head []byte
}

func peek(r io.Reader) (stream, error) {
	head := make([]byte, sector)
	n, err := fill(r, head)
	if err == io.EOF {
		return stream{bytes.NewReader(head[:n]), head[:n]}, nil
	}
	return stream{io.MultiReader(bytes.NewReader(head[:n]), r), head[:n]}, err
}

// decompress removes one layer of compression from r, if it has one. Concatenated streams
// are read as one.
func decompress(r io.Reader) (stream, error) {
	s, err := peek(r)
	name := compressionOf(s.head)
	if err != nil || name == "" {
		return s, err
	}
	in := bufio.NewReaderSize(s, 64<<10)
	var out io.Reader
	switch name {
	case "gzip":
		out, err = gzip.NewReader(in)
	case "xz":
		out, err = xz.ReaderConfig{DictCap: maxWindow}.NewReader(bufio.NewReader(&xzInput{r: in}))
	case "bzip2":
		out = bzip2.NewReader(in)
	case "zstd": // With a concurrency of 1 the decoder starts no goroutine and needs no Close.
		out, err = zstd.NewReader(in, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxWindow), zstd.WithDecoderMaxMemory(maxWindow))
	}
	if err != nil {
		return stream{}, decodeError(name, err)
	}
	return peek(decoder{out, name})
}

// xzInput fails unless its input ends with a stream footer. The xz reader alone accepts a
// file that is truncated between two blocks.
type xzInput struct {
	r     io.Reader
	tail  []byte // the last bytes before the padding
	zeros int    // of padding so far
}

func (x *xzInput) Read(p []byte) (int, error) {
	const footer = 12 // a CRC-32, the six bytes that it covers, and "YZ"
	n, err := x.r.Read(p)
	data := bytes.TrimRight(p[:n], "\x00")
	if len(data) > 0 {
		x.tail = slices.Concat(x.tail, make([]byte, x.zeros), data[max(len(data)-footer, 0):])
		x.tail, x.zeros = x.tail[max(len(x.tail)-footer, 0):], 0
	}
	x.zeros = min(x.zeros+n-len(data), footer)
	if err == io.EOF && (len(x.tail) < footer || string(x.tail[10:]) != "YZ" || le32(x.tail) != uint64(crc32.ChecksumIEEE(x.tail[4:10]))) {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

// decoder translates the errors of a decompressor or an archive reader.
type decoder struct {
	r      io.Reader
	format string
}

func (d decoder) Read(p []byte) (int, error) {
	n, err := d.r.Read(p)
	if errors.Is(err, gzip.ErrHeader) { // Other data follows a complete stream, such as OpenWrt's signature.
		err = io.EOF
	}
	if err != nil && err != io.EOF {
		err = decodeError(d.format, err)
	}
	return n, err
}

func decodeError(format string, err error) error {
	if known, ok := errors.AsType[*hcp.Error](err); ok {
		return known
	}
	_, isLargeDictionary := errors.AsType[*lzma.ErrDictSize](err)
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, io.EOF):
		return truncated().WithCause(err)
	case isLargeDictionary, errors.Is(err, zstd.ErrWindowSizeExceeded), errors.Is(err, zstd.ErrDecoderSizeExceeded):
		return badImage("its " + format + " compression needs a window of more than 128 MiB").WithHint("decompress the file before you import it")
	}
	return badImage("its " + format + " data is corrupt or uses an unsupported option").WithCause(err)
}
