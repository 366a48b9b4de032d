package qcow2

import (
	"bytes"
	"cmp"
	"io"
	"slices"

	"github.com/klauspost/compress/flate"
	"github.com/klauspost/compress/zstd"
)

const (
	// batchBytes is how much of the disk is requested together.
	batchBytes = 4 << 20
	// maxGap is how much unwanted data costs less than another request.
	maxGap = 256 << 10
)

// Chain is a backing chain, the base first.
type Chain []*Image

// piece is a part of the disk, and the memory for it.
type piece struct {
	offset int64
	data   []byte
}

func (p piece) cut(length int64) (head, rest piece) {
	length = min(length, int64(len(p.data)))
	return piece{p.offset, p.data[:length]}, piece{p.offset + length, p.data[length:]}
}

// Read visits the content of ascending ranges. It reads one batch ahead, and returns an error of visit unchanged.
func (c Chain) Read(ranges []Range, visit func(offset int64, data []byte) error) error {
	batches, stop := make(chan []piece), make(chan struct{})
	var readErr error
	go func() {
		defer close(batches)
		readErr = c.readBatches(slices.Clone(ranges), batches, stop)
	}()
	for batch := range batches {
		for _, p := range batch {
			if err := visit(p.offset, p.data); err != nil {
				close(stop)
				for range batches { // The images are not free until the last read has ended.
				}
				return err
			}
		}
	}
	return readErr
}

// readBatches takes turns with two buffers. The receiver has finished with a batch once it takes the next.
func (c Chain) readBatches(ranges []Range, batches chan<- []piece, stop <-chan struct{}) error {
	buffers := [2][]byte{make([]byte, batchBytes), make([]byte, batchBytes)}
	var f fetcher
	for turn := 0; len(ranges) > 0; turn = 1 - turn {
		var batch []piece
		for free := buffers[turn]; len(free) > 0 && len(ranges) > 0; {
			r := &ranges[0]
			n := min(r.Length, int64(len(free)))
			batch, free = append(batch, piece{r.Offset, free[:n]}), free[n:]
			r.Offset, r.Length = r.Offset+n, r.Length-n
			if r.Length == 0 {
				ranges = ranges[1:]
			}
		}
		if err := c.fill(&f, batch); err != nil {
			return err
		}
		select {
		case batches <- batch:
		case <-stop:
			return nil
		}
	}
	return nil
}

func (c Chain) fill(f *fetcher, pieces []piece) error {
	for _, img := range slices.Backward(c) {
		found, missing, err := img.locate(pieces)
		if err == nil {
			err = f.fetch(img, found)
		}
		if err != nil {
			return err
		}
		pieces = missing
	}
	for _, p := range pieces {
		clear(p.data)
	}
	return nil
}

// source is where an image's file has a piece.
type source struct {
	piece
	stored       Range
	isCompressed bool
}

// locate clears the pieces that are zeros. missing are those that the image leaves to its backing file.
func (img *Image) locate(pieces []piece) (found []source, missing []piece, _ error) {
	for _, whole := range pieces {
		rest, beyond := whole.cut(max(0, img.DiskBytes()-whole.offset))
		clear(beyond.data)
		if img.isRaw && len(rest.data) > 0 {
			found = append(found, source{piece: rest, stored: Range{rest.offset, int64(len(rest.data))}})
			continue
		}
		for len(rest.data) > 0 {
			var p piece
			within := rest.offset % img.clusterBytes()
			p, rest = rest.cut(img.clusterBytes() - within)
			switch entry, err := img.entry(p.offset); {
			case err != nil:
				return nil, nil, err
			case entry&entryCompressed != 0:
				found = append(found, source{p, img.compressedRange(entry), true})
			case entry&entryZero != 0:
				clear(p.data)
			case isPresent(entry):
				found = append(found, source{piece: p, stored: Range{int64(entry&entryOffset) + within, int64(len(p.data))}})
			default:
				missing = append(missing, p)
			}
		}
	}
	return found, missing, nil
}

// compressedRange may include bytes after the end of the compressed data.
func (img *Image) compressedRange(entry uint64) Range {
	const sectorBytes = 512
	countBits := img.ClusterBits - 8
	offset := int64(entry & (1<<(62-countBits) - 1))
	sectors := int64(entry>>(62-countBits)&(1<<countBits-1)) + 1
	return Range{offset, sectors*sectorBytes - offset%sectorBytes}
}

// fetcher keeps its memory from one batch to the next.
type fetcher struct{ span, cluster []byte }

// fetch reads the sources that are close to each other in the file with one request.
func (f *fetcher) fetch(img *Image, sources []source) error {
	slices.SortFunc(sources, func(a, b source) int { return cmp.Compare(a.stored.Offset, b.stored.Offset) })
	for len(sources) > 0 {
		start, end, n := sources[0].stored.Offset, sources[0].stored.end(), 1
		for ; n < len(sources) && sources[n].stored.Offset <= end+maxGap && sources[n].stored.end()-start <= 2*batchBytes; n++ {
			end = max(end, sources[n].stored.end())
		}
		f.span = slices.Grow(f.span[:0], int(end-start))[:end-start]
		if err := img.readAt(f.span, start); err != nil {
			return err
		}
		for _, s := range sources[:n] {
			data := f.span[s.stored.Offset-start : s.stored.end()-start]
			if s.isCompressed {
				if err := f.decompress(img, data); err != nil {
					return unsupported("a cluster cannot be decompressed: " + err.Error())
				}
				data = f.cluster[s.offset%img.clusterBytes():]
			}
			copy(s.data, data)
		}
		sources = sources[n:]
	}
	return nil
}

func (f *fetcher) decompress(img *Image, data []byte) error {
	f.cluster = slices.Grow(f.cluster[:0], int(img.clusterBytes()))[:img.clusterBytes()]
	if img.Compression != compressionZstd {
		_, err := io.ReadFull(flate.NewReader(bytes.NewReader(data)), f.cluster)
		return err
	}
	decoder, err := zstd.NewReader(bytes.NewReader(data), zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(2*batchBytes))
	if err != nil {
		return err
	}
	defer decoder.Close()
	_, err = io.ReadFull(decoder, f.cluster)
	return err
}
