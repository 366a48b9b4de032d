package images

import (
	"bytes"
	"math"
	"math/bits"
)

func (t *tables) qcow2() {
	const (
		offsetMask = 0x00ff_ffff_ffff_fe00
		compressed = 1 << 62
		allZeros   = 1
		extendedL2 = 1 << 4
	)
	head := t.read(0, 80)
	clusterBits, capacity := be32(head[20:]), be64(head[24:])
	if !t.valid(clusterBits >= 9 && clusterBits <= 21) {
		return
	}
	cluster, width := uint64(1)<<clusterBits, uint64(8)
	if be32(head[4:]) == 3 && be64(head[72:])&extendedL2 != 0 {
		width = 16
	}
	if snapshots := be32(head[60:]); snapshots > 0 {
		t.need(be64(head[64:]), 40*snapshots)
	}
	t.walk(be64(head[48:]), be32(head[56:])*cluster/8, 8, func(_ uint64, refcountBlock []byte) {
		t.need(be64(refcountBlock)&^511, cluster)
	})
	t.walk(be64(head[40:]), be32(head[36:]), 8, func(i uint64, l1 []byte) {
		if be64(l1)&offsetMask == 0 {
			return
		}
		t.walk(be64(l1)&offsetMask, cluster/width, width, func(j uint64, l2 []byte) {
			entry, used := be64(l2), usedBytes(i*(cluster/width)+j, cluster, capacity)
			switch {
			case entry&compressed != 0: // The length is in sectors, and the last one may be partial.
				offsetBits := 62 - (clusterBits - 8)
				offset, moreSectors := entry&(1<<offsetBits-1), entry&(compressed-1)>>offsetBits
				t.need(offset&^511+moreSectors*sector, 1)
			case width == 16: // A bitmap tells which of the 32 subclusters are allocated.
				t.need(entry&offsetMask, min(used, uint64(bits.Len64(be32(l2[12:])))*cluster/32))
			case entry&allZeros == 0:
				t.need(entry&offsetMask, used)
			}
		})
	})
}

func (t *tables) vmdk() {
	const hasMarkers = 1 << 17
	head := t.read(0, sector)
	if le64(head[56:]) == math.MaxUint64 { // A streamed file ends with the real header and an end marker.
		if head = t.read(t.size-2*sector, sector); !bytes.HasPrefix(head, []byte("KDMV")) {
			t.refuse(truncated())
		}
	}
	sectors, grain, perTable := le64(head[12:]), le64(head[20:]), le32(head[44:])
	if !t.valid(sectors <= 1<<50 && grain > 0 && grain <= 1<<21 && perTable > 0 && perTable <= 512) {
		return
	}
	isCompressed, lastGrain := le32(head[8:])&hasMarkers != 0, uint64(0)
	t.need(0, le64(head[64:])*sector)
	t.walk(le64(head[56:])*sector, (sectors+grain*perTable-1)/(grain*perTable), 4, func(i uint64, table []byte) {
		if le32(table) == 0 {
			return
		}
		t.walk(le32(table)*sector, perTable, 4, func(j uint64, entry []byte) {
			switch at := le32(entry); {
			case at <= 1: // unallocated or zeroed
			case isCompressed:
				lastGrain = max(lastGrain, at)
			default:
				t.need(at*sector, usedBytes(i*perTable+j, grain, sectors)*sector)
			}
		})
	})
	if lastGrain > 0 { // A compressed grain starts with its sector number and its length.
		t.need(lastGrain*sector+12, le32(t.read(lastGrain*sector, 12)[8:]))
	}
}

func (t *tables) vhdx() {
	// The first four bytes of the GUIDs of regions and metadata items.
	const (
		batRegion, metadataRegion               = 0x2dc27766, 0x8b7ca206
		fileParameters, diskSize, logicalSector = 0xcaa16737, 0x2fa54224, 0x8141bf1d
	)
	const regionTable, hasParent, fullyPresent = 192 << 10, 1 << 1, 6
	var bat, batLength, metadata, block, capacity, sectorSize uint64
	t.walk(regionTable+16, le32(t.read(regionTable, 16)[8:]), 32, func(_ uint64, region []byte) {
		offset, length := le64(region[16:]), le32(region[24:])
		t.need(offset, length)
		switch le32(region) {
		case batRegion:
			bat, batLength = offset, length
		case metadataRegion:
			metadata = offset
		}
	})
	t.walk(metadata+32, le32(t.read(metadata, 32)[8:])>>16, 32, func(_ uint64, item []byte) {
		value := t.read(metadata+le32(item[16:]), 8)
		switch le32(item) {
		case fileParameters:
			if block = le32(value); le32(value[4:])&hasParent != 0 {
				t.refuse(differencingDisk())
			}
		case diskSize:
			capacity = le64(value)
		case logicalSector:
			sectorSize = le32(value)
		}
	})
	if !t.valid(block > 0 && bat > 0) {
		return
	}
	perChunk := sectorSize << 23 / block // Each chunk of data blocks is followed by a bitmap entry.
	t.walk(bat, batLength/8, 8, func(i uint64, entry []byte) {
		if le64(entry)&7 == fullyPresent {
			t.need(le64(entry)&^(1<<20-1), usedBytes(i-i/(perChunk+1), block, capacity))
		}
	})
}

func (t *tables) vhd() {
	const dynamic, differencing = 3, 4
	if !bytes.HasPrefix(t.read(t.size-sector, sector), []byte(vhdMagic)) {
		t.refuse(truncated())
	}
	footer := t.read(0, sector) // QEMU reads the copy at the start of the file.
	if be32(footer[60:]) == differencing {
		t.refuse(differencingDisk())
	}
	head := t.read(be64(footer[16:]), 36)
	t.valid(be32(footer[60:]) == dynamic && bytes.HasPrefix(head, []byte("cxsparse")))
	block := be32(head[32:])
	bitmap := (block/sector/8 + sector - 1) &^ (sector - 1)
	t.walk(be64(head[16:]), be32(head[28:]), 4, func(i uint64, entry []byte) {
		if be32(entry) != math.MaxUint32 {
			t.need(be32(entry)*sector, bitmap+usedBytes(i, block, be64(footer[48:]))+sector)
		}
	})
}

func (t *tables) vdi() {
	const dynamic, fixed, firstUnallocated = 1, 2, 0xffff_fffe
	head := t.read(0, sector)
	if kind := le32(head[0x4c:]); kind != dynamic && kind != fixed {
		t.refuse(differencingDisk())
	}
	data, block := le32(head[0x158:]), le32(head[0x178:])
	t.walk(le32(head[0x154:]), le32(head[0x180:]), 4, func(_ uint64, entry []byte) {
		if le32(entry) < firstUnallocated {
			t.need(data+le32(entry)*block, block)
		}
	})
}

// partitions checks the MBR or GPT of a raw disk, if it has one.
func (t *tables) partitions() {
	const protective = 0xee
	if t.size < sector {
		return
	}
	mbr := t.read(0, sector)
	if !hasBootSignature(mbr) {
		return
	}
	var end uint64
	isGPT := false
	for at := 446; at < 510; at += 16 {
		switch entry := mbr[at:]; {
		case entry[0]&0x7f != 0: // not a boot flag: this is the boot code of a file system
			return
		case entry[4] == protective:
			isGPT = true
		case entry[4] != 0:
			end = max(end, le32(entry[8:])+le32(entry[12:]))
		}
	}
	t.need(0, end*sector)
	if !isGPT {
		return
	}
	for _, sectorSize := range []uint64{sector, 4096} {
		if head := t.read(sectorSize, 88); bytes.HasPrefix(head, []byte("EFI PART")) {
			t.gpt(head, sectorSize)
			return
		}
	}
}

// gpt requires the partitions, but not the backup table after them, which OpenWrt omits.
func (t *tables) gpt(head []byte, sectorSize uint64) {
	offset := func(lba []byte) uint64 { return min(le64(lba), 1<<50) * sectorSize }
	width := le32(head[84:])
	if !t.valid(width >= 128 && width <= 4096) {
		return
	}
	t.walk(offset(head[72:]), le32(head[80:]), width, func(_ uint64, entry []byte) {
		if partitionType := [16]byte(entry); partitionType != [16]byte{} {
			t.need(offset(entry[40:]), sectorSize) // its last sector
		}
	})
}
