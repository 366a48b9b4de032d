package diskimage

import (
	"bufio"
	"encoding/binary"
	"io"

	"github.com/lotuscloud/hcp/drivers"
)

// These describe the qcow2 images that the package writes, which have qemu-img's defaults.
const (
	entriesPerTable  = clusterBytes / 8
	refcountsInBlock = clusterBytes / 2
	isOnlyReference  = 1 << 63
)

// QCOW2 returns a disk as a qcow2 image.
func QCOW2(disk drivers.RawDisk) (File, error) {
	used, err := usedClusters(disk)
	img := newQCOW2(disk.Size, used)
	return File{Size: img.fileBytes(), Write: func(w io.Writer) error { return img.write(w, disk.Read) }}, err
}

// qcow2Image is the layout of an image that can be written from start to end: the header, the L1 table, the reference
// counts, the L2 tables, and the used clusters in the order of the disk. Its positions count clusters.
type qcow2Image struct {
	size      int64
	used      clusterSet
	l1Entries int64

	refcountTable, refcountBlocks, l2Tables, data, end int64
}

func newQCOW2(size int64, used clusterSet) qcow2Image {
	img := qcow2Image{size: size, used: used, l1Entries: int64(len(used) / wordsPerTable)}
	var tables, clusters int64
	for table := range img.l1Entries {
		n := used.inTable(table)
		tables, clusters = tables+min(n, 1), clusters+n
	}
	img.refcountTable = 1 + divideUp(img.l1Entries, entriesPerTable)
	for blocks := int64(1); ; blocks = divideUp(img.end, refcountsInBlock) { // The blocks also count themselves.
		img.refcountBlocks = img.refcountTable + divideUp(blocks, entriesPerTable)
		img.l2Tables = img.refcountBlocks + blocks
		img.data = img.l2Tables + tables
		img.end = img.data + clusters
		if img.end <= blocks*refcountsInBlock {
			return img
		}
	}
}

func (img qcow2Image) fileBytes() int64 { return img.end * clusterBytes }

func (img qcow2Image) write(to io.Writer, disk drivers.DiskParts) error {
	w := &clusterWriter{Writer: bufio.NewWriterSize(to, partBytes)}
	img.writeHeader(w)
	img.writeTables(w)
	if err := img.used.writeUsed(w.Writer, disk, 1); err != nil {
		return err
	}
	return w.Flush()
}

func (img qcow2Image) writeHeader(w *clusterWriter) {
	const magic, version, refcountOrder, headerBytes = 0x514649fb, 3, 4, 104
	header, _ := binary.Append(nil, binary.BigEndian, struct { // All its fields have a fixed size.
		Magic, Version             uint32
		_                          [12]byte
		ClusterBits                uint32
		Size                       int64
		_, L1Entries               uint32
		L1Offset, RefcountOffset   int64
		RefcountClusters           uint32
		_                          [36]byte
		RefcountOrder, HeaderBytes uint32
	}{
		Magic: magic, Version: version, ClusterBits: clusterBits, Size: img.size, L1Entries: uint32(img.l1Entries), L1Offset: clusterBytes,
		RefcountOffset: img.refcountTable * clusterBytes, RefcountClusters: uint32(img.refcountBlocks - img.refcountTable),
		RefcountOrder: refcountOrder, HeaderBytes: headerBytes,
	})
	_ = w.put(header)
	w.endCluster()
}

func (img qcow2Image) writeTables(w *clusterWriter) {
	next := img.l2Tables
	for table := range img.l1Entries {
		next = w.putPointer(next, img.used.inTable(table) > 0)
	}
	w.endCluster()
	for block := img.refcountBlocks; block < img.l2Tables; block++ {
		w.putEntry(uint64(block * clusterBytes))
	}
	w.endCluster()
	for one := []byte{0, 1}; w.n < img.refcountBlocks*clusterBytes+2*img.end; {
		_ = w.put(one)
	}
	w.endCluster()
	for table := range img.l1Entries {
		if img.used.inTable(table) == 0 {
			continue
		}
		for i := range int64(entriesPerTable) {
			next = w.putPointer(next, img.used.has(table*entriesPerTable+i))
		}
	}
}

// clusterWriter keeps its first error, which Flush returns.
type clusterWriter struct {
	*bufio.Writer
	n     int64
	entry [8]byte
}

func (w *clusterWriter) put(p []byte) error {
	w.n += int64(len(p))
	_, err := w.Write(p)
	return err
}

func (w *clusterWriter) putEntry(entry uint64) {
	_ = w.put(binary.BigEndian.AppendUint64(w.entry[:0], entry))
}

// putPointer writes an entry of an L1 or L2 table, and returns the cluster for the next one.
func (w *clusterWriter) putPointer(cluster int64, isUsed bool) int64 {
	if !isUsed {
		w.putEntry(0)
		return cluster
	}
	w.putEntry(isOnlyReference | uint64(cluster*clusterBytes))
	return cluster + 1
}

func (w *clusterWriter) endCluster() { _ = w.put(make([]byte, clustersIn(w.n)*clusterBytes-w.n)) }
