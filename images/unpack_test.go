package images_test

import (
	"bytes"
	"crypto/sha256"
	"crypto/sha512"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

func TestADownloadIsVerifiedBySHA512AndStoredSparse(t *testing.T) {
	disk := sourceDisk()
	file := sample(t, disk, "zstd < disk.raw > d")
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Range") == "" { // The hash has to survive an interruption.
			w.Header().Set("Content-Length", fmt.Sprint(len(file)))
			_, _ = w.Write(file[:len(file)/2])
			panic(http.ErrAbortHandler)
		}
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(file))
	}))
	defer s.Close()
	b := newBench(t, nil, "127.0.0.0/8")
	fetch := func(name, sum string) hcp.ImageID {
		return b.expect(file, s.URL, named(name), func(i *hcp.Image) { i.SHA256, i.SHA512 = "", sum }).ID
	}
	good, wrong := fetch("good", fmt.Sprintf("%x", sha512.Sum512(file))), fetch("wrong", fmt.Sprintf("%x", sha512.Sum512(disk)))
	for _, id := range []hcp.ImageID{wrong, fetch("dropped by an older node", "")} {
		if i := b.awaitEnd(id); i.State != hcp.ImageFailed || i.Fault.Reason != "checksum_mismatch" {
			t.Errorf("%s: %s, %+v", i.Name, i.State, i.Fault)
		}
	}
	i := b.awaitEnd(good)
	if i.SHA256 != fmt.Sprintf("%x", sha256.Sum256(file)) || i.File.SHA256 != b.sum || !bytes.Equal(b.got, disk) {
		t.Fatalf("%+v, %+v", i, i.File)
	}
	info, err := os.Stat(b.awaitFiles(good, 1)[0])
	if err != nil || info.Size() != int64(len(disk)) || info.Sys().(*syscall.Stat_t).Blocks*512 > info.Size()/2 {
		t.Errorf("the stored disk is not sparse: %+v, %v", info, err)
	}
}

// A download that restarted and failed at the same byte each time never expired.
func TestRepeatingADownloadDoesNotPostponeItsExpiry(t *testing.T) {
	t.Parallel()
	disk, attempts := sourceDisk(), make(chan chan struct{})
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		proceed := make(chan struct{})
		select {
		case attempts <- proceed:
			<-proceed
		case <-r.Context().Done():
		}
		w.Header().Set("Content-Length", fmt.Sprint(len(disk)))
		_, _ = w.Write(disk[:1000])
	}))
	t.Cleanup(s.Close)
	b := newBench(t, nil, "127.0.0.0/8")
	id := b.expect(disk, s.URL).ID
	var before [3]time.Time // the expiry before each attempt
	for n := range before {
		proceed := <-attempts
		before[n] = b.image(id).File.ExpiresAt
		close(proceed)
	}
	if !before[1].After(before[0]) || !before[2].Equal(before[1]) {
		t.Errorf("only the first attempt received new data, but the expiry was %v", before)
	}
}

func TestADecompressionBombIsRefusedWithBoundedMemory(t *testing.T) {
	const repeat = "; for i in $(seq 12); do cat d d > x; mv x d; done" // 64 GiB
	for _, recipe := range []string{
		"head -c 16M /dev/zero | gzip > d" + repeat, "head -c 16M /dev/zero | xz -0 > d" + repeat,
		"head -c 16M /dev/zero | bzip2 > d" + repeat, "head -c 16M /dev/zero | zstd > d" + repeat,
		"truncate -s 64G disk.raw; tar -Scf d disk.raw", "truncate -s 64G padding; tar -Scf d disk.raw padding",
		"head -c 16M /dev/zero | zstd > d" + repeat + "; mv d disk.raw.zst; tar cf d disk.raw.zst",
		"head -c 16M /dev/zero | zstd > d" + repeat + "; tar c disk.raw | zstd | cat - d > x; mv x d",
	} {
		file, b := sample(t, sourceDisk(), recipe), newBench(t, nil)
		b.Stop()
		b.limits.Unpacked = 128 << 20
		b.start(filepath.Join(b.dir, "images"))
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		i := b.upload(file)
		runtime.ReadMemStats(&after)
		if i.State != hcp.ImageFailed || i.Fault.Reason != "image_too_large" {
			t.Fatalf("%s: %s, %+v", recipe, i.State, i.Fault)
		}
		// HeapSys never shrinks, so its growth bounds what the import added to the peak.
		if grown := int64(after.HeapSys) - int64(before.HeapSys); grown > 64<<20 {
			t.Errorf("%s: the heap grew by %d MiB", recipe, grown>>20)
		}
		b.awaitFiles(i.ID, 0)
	}
}

// With a relative data directory, qemu-img did not find the file of a VMDK or VHDX.
func TestUnpackingResumesAfterARestartInARelativeDirectory(t *testing.T) {
	disk := sourceDisk()
	file, b := sample(t, disk, "vmdk; xz -1 < d.vmdk > d"), newBench(t, []hcp.ImageFormat{hcp.FormatRaw})
	b.Stop()
	i := b.expect(file, "")
	if err := b.Append(t.Context(), i.ID, 0, int64(len(file)), bytes.NewReader(file)); err != nil || !b.image(i.ID).File.IsUnpacking() {
		t.Fatalf("%v, %+v", err, b.image(i.ID))
	}
	if err := b.Append(t.Context(), i.ID, 0, 4, bytes.NewReader([]byte("junk"))); !hcp.IsCode(err, hcp.CodeConflict) {
		t.Errorf("a write to the verified file: %v", err)
	}
	t.Chdir(b.dir)
	for _, leftover := range []string{".half", ".extracted.half", ".0000.vmdk"} {
		if err := os.WriteFile("images/"+string(i.ID)+leftover, []byte("of a killed process"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	b.start("images")
	if i = b.awaitEnd(i.ID); !bytes.Equal(b.got, disk) {
		t.Errorf("%+v, %+v", i, i.Fault)
	}
	b.awaitFiles(i.ID, 2) // the VMDK and its conversion
}

func TestUnpackingEndsWithoutLeftoversOnShutdownAndOnDelete(t *testing.T) {
	file := sample(t, nil, "head -c 64M /dev/zero | bzip2 > d; for i in $(seq 14); do cat d d > x; mv x d; done") // 1 TiB
	b := newBench(t, nil)
	witness := b.expect(file, "", named("witness")).ID // awaitFiles needs an image that exists
	i := b.expect(file, "")
	b.limits.Unpacked = 2 << 40
	b.Stop()
	if err := b.Append(t.Context(), i.ID, 0, int64(len(file)), bytes.NewReader(file)); err != nil {
		t.Fatal(err)
	}
	b.start(filepath.Join(b.dir, "images"))
	b.awaitFiles(witness, 2)
	b.Stop()
	if b.awaitFiles(witness, 1); !b.image(i.ID).File.IsUnpacking() {
		t.Fatalf("the shutdown ended the import: %+v", b.image(i.ID))
	}
	b.start(filepath.Join(b.dir, "images"))
	b.awaitFiles(witness, 2)
	r, err := b.store.GetRecord(t.Context(), persistence.RecordImage, string(i.ID))
	if err != nil {
		t.Fatal(err)
	}
	b.commit(persistence.Commit{Records: []persistence.RecordChange{{Record: r, Delete: true}}})
	b.awaitFiles(witness, 0)
}

func TestTheNameMovesOnlyToAVersionThatIsReady(t *testing.T) {
	b, disk := newBench(t, nil), sourceDisk()
	version := func(n int) func(*hcp.Image) {
		return func(i *hcp.Image) { i.Version, i.ClaimsName, i.CreatedAt = fmt.Sprint(n), true, time.Unix(int64(n), 0) }
	}
	refersTo := func(name string, want hcp.Image) {
		t.Helper()
		if r, err := b.store.GetRecord(t.Context(), persistence.RecordImage, name); err != nil || r.ID != string(want.ID) {
			t.Fatalf("%s is not version %s: %s, %v", name, want.Version, r.Body, err)
		}
	}
	first := b.upload(disk)
	b.upload(disk[:1<<20], version(2))
	refersTo("img", first)

	b.fail = hcp.Errorf(hcp.CodeInvalidRequest, "refused", "the cluster refuses the image")
	refersTo("img@3", b.upload(disk, version(3)))
	refersTo("img", first)

	b.fail = nil
	fifth := b.upload(disk, version(5))
	refersTo("img", fifth)
	refersTo("img@1", first)

	refersTo("img@4", b.upload(disk, version(4))) // It began earlier and finished later.
	refersTo("img", fifth)
}
