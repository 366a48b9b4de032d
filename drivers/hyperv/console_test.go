package hyperv_test

import (
	"bytes"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"image"
	"image/color"
	"image/draw"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/hyperv/hypervtest"
	"github.com/lotuscloud/hcp/drivers/hyperv/internal/console"
	"github.com/lotuscloud/hcp/drivers/internal/rfbserver/rfbtest"
	"github.com/lotuscloud/hcp/internal/compute/vmconnect"
)

const controlKey, altKey, deleteKey = 0xffe3, 0xffe9, 0xffff

// consoleLab is a failover cluster with one running VM whose screen is red.
type consoleLab struct {
	*lab
	vm labVM
}

func newConsoleLab(t *testing.T) consoleLab {
	t.Parallel()
	l := consoleLab{lab: newLab(t, hypervtest.Options{Hosts: 2, Cluster: true, Locale: "de-DE"})}
	l.vm = l.running()
	l.show(plainScreen(100, 70, color.RGBA{R: 255, A: 255}))
	return l
}

func plainScreen(width, height int, c color.RGBA) *image.RGBA {
	screen := image.NewRGBA(image.Rect(0, 0, width, height))
	draw.Draw(screen, screen.Rect, image.NewUniform(c), image.Point{}, draw.Src)
	return screen
}

func (l consoleLab) edit(f func(*hypervtest.VM)) {
	l.editVM(l.vm, func(_ *hypervtest.World, v *hypervtest.VM) { f(v) })
}

func (l consoleLab) show(screen image.Image) {
	l.edit(func(v *hypervtest.VM) { v.Console.Screen = screen })
}

func (l consoleLab) migrate() {
	l.editVM(l.vm, func(w *hypervtest.World, v *hypervtest.VM) { v.Host = w.Hosts[1-slices.Index(w.Hosts, v.Host)] })
}

// open closes the console after a minute, so that a test that waits for it in vain fails.
func (l consoleLab) open(typ hcp.ConsoleType) drivers.Console {
	l.t.Helper()
	con, err := l.d.OpenConsole(l.t.Context(), l.vm.tok.VM, l.vm.ref, typ)
	ok(l.t, err)
	timer := time.AfterFunc(time.Minute, func() { _ = con.Close() })
	l.t.Cleanup(func() { _, _ = timer.Stop(), con.Close() })
	return con
}

func (l consoleLab) wantEnd(con io.Reader) {
	l.t.Helper()
	if _, err := io.Copy(io.Discard, con); err != nil {
		l.t.Fatalf("the driver did not end the console: %v", err)
	}
}

// wantInput waits until the guest has received exactly that input since the last call.
func (l consoleLab) wantInput(want string) {
	l.t.Helper()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	var got []string
	for range 6000 {
		l.edit(func(v *hypervtest.VM) { got, v.Console.Input = append(got, v.Console.Input...), nil })
		if len(strings.Join(got, " ")) >= len(want) {
			break
		}
		<-tick.C
	}
	if strings.Join(got, " ") != want {
		l.t.Fatalf("the guest received %q, want %q", got, want)
	}
}

// awaitScreen reads updates until the client shows want.
func awaitScreen(c *rfbtest.Client, want *image.RGBA) {
	for c.Screen.Rect != want.Rect || !slices.Equal(c.Screen.Pix, want.Pix) {
		c.Update(true)
	}
}

func TestConsoleShowsTheScreen(t *testing.T) {
	l := newConsoleLab(t)
	c := rfbtest.Connect(t, l.open(hcp.ConsoleVNC), rfbtest.Zlib, rfbtest.DesktopSize)
	screen := plainScreen(100, 70, color.RGBA{R: 255, A: 255})
	if c.Update(false); !slices.Equal(c.Screen.Pix, screen.Pix) {
		t.Fatalf("the first picture has the size %v and starts with %v", c.Screen.Rect, c.Screen.At(0, 0))
	}
	screen.Set(99, 69, color.RGBA{B: 255, A: 255})
	l.show(screen)
	if areas := c.Update(true); !slices.Equal(areas, []image.Rectangle{image.Rect(96, 64, 100, 70)}) || !slices.Equal(c.Screen.Pix, screen.Pix) {
		t.Errorf("one pixel changed, and the update painted %v", areas)
	}
	screen = plainScreen(64, 33, color.RGBA{G: 255, A: 255})
	l.show(screen)
	awaitScreen(c, screen)
}

func TestHostSendsOnlyChangedBands(t *testing.T) {
	l := newConsoleLab(t)
	hash := func(rows int) string {
		sum := sha256.Sum256(bytes.Repeat([]byte{0x00, 0xf8}, 100*rows))
		return base64.StdEncoding.EncodeToString(sum[:])
	}
	known := console.Known{Width: 100, Height: 70, Hashes: []string{hash(32), hash(32), hash(6)}}
	for _, want := range [][]int{nil, {1}} {
		got, err := l.d.CaptureScreen(t.Context(), l.vm.tok.VM, l.vm.ref, known)
		if ok(t, err); !slices.Equal(got.Bands, want) || len(got.Pixels) > 200 {
			t.Errorf("the host sent the bands %v in %d bytes, want %v", got.Bands, len(got.Pixels), want)
		}
		known.Hashes[1] = ""
	}
}

// Noise does not compress, so this screen exceeds what one call returns.
func TestConsoleShowsALargeScreenInSeveralCalls(t *testing.T) {
	l := newConsoleLab(t)
	screen, random := plainScreen(1920, 1200, color.RGBA{A: 255}), rand.New(rand.NewPCG(1, 2))
	for i := range 1920 * 1200 {
		screen.SetRGBA(i%1920, i/1920, color.RGBA{R: byte(random.Int()), G: byte(random.Int()), B: byte(random.Int()), A: 255})
	}
	white := color.RGBA{R: 255, G: 255, B: 255, A: 255}
	screen.Set(1919, 1199, white)
	l.show(screen)
	c := rfbtest.Connect(t, l.open(hcp.ConsoleVNC))
	for c.Screen.RGBAAt(1919, 1199) != white {
		c.Update(true)
	}
}

func TestConsoleWorksWithoutAPicture(t *testing.T) {
	l := newConsoleLab(t)
	l.edit(func(v *hypervtest.VM) { v.Console.ThumbnailError = 32769 })
	_, err := l.d.OpenConsole(t.Context(), l.vm.tok.VM, l.vm.ref, hcp.ConsoleVNC)
	wantError(t, err, hcp.CodeProviderUnavailable, "forbidden")

	l.edit(func(v *hypervtest.VM) { v.Console.ThumbnailError, v.Console.NoMouse = 32775, true })
	c := rfbtest.Connect(t, l.open(hcp.ConsoleVNC), rfbtest.DesktopSize)
	l.edit(func(v *hypervtest.VM) { v.Console.ThumbnailError, v.Console.Screen = 0, &image.RGBA{} })
	c.Pointer(1, 1, 1)
	c.Key(' ', true)
	l.wantInput("39 b9")
	screen := plainScreen(8, 8, color.RGBA{G: 255, A: 255})
	l.show(screen)
	awaitScreen(c, screen)
}

func TestConsoleInputReachesTheGuestAndHeldKeysAreReleased(t *testing.T) {
	l := newConsoleLab(t)
	con := l.open(hcp.ConsoleVNC)
	c := rfbtest.Connect(t, con)
	c.Key(controlKey, true)
	l.wantInput("1d")
	c.Key(altKey, true)
	c.Key(deleteKey, true)
	c.Key(altKey, false)
	c.Pointer(10, 20, 4|16)
	l.wantInput("38 TypeCtrlAltDel b8 SetAbsolutePosition 10 20 SetButtonState 2 true SetScrollPosition -120")
	ok(t, con.Close())
	l.wantInput("9d SetButtonState 2 false")
}

// openvmm 2746: a generation 1 VM has two video heads. Only the enabled one has the screen's resolution.
func TestConsoleFindsTheResolution(t *testing.T) {
	l := newConsoleLab(t)
	l.edit(func(v *hypervtest.VM) { v.Console.HasBootDisplay = true })
	for _, want := range []image.Point{{100, 70}, {640, 480}} {
		got, err := l.d.CaptureScreen(t.Context(), l.vm.tok.VM, l.vm.ref, console.Known{})
		if ok(t, err); image.Pt(got.Width, got.Height) != want || len(got.Bands) == 0 {
			t.Errorf("the host sent %d bands of %dx%d pixels, want %v", len(got.Bands), got.Width, got.Height, want)
		}
		l.edit(func(v *hypervtest.VM) { v.Console.NoResolution = true })
	}
}

// packer 5291: Hyper-V loses keys that arrive too fast. packer 10882: arrow keys type digits if their
// prefix is sent in a separate call.
func TestConsoleTypesOneKeyPerCall(t *testing.T) {
	l := newConsoleLab(t)
	c := rfbtest.Connect(t, l.open(hcp.ConsoleVNC))
	for _, keysym := range []uint32{'a', '!', 0xff54, 'a'} {
		c.Key(keysym, true)
	}
	l.wantInput("1e 9e 2a 02 82 aa e0 50 e0 d0 1e 9e")
}

func TestConsoleFindsItsOwnDevicesAndOutlivesItsMouse(t *testing.T) {
	l := newConsoleLab(t)
	l.vm = l.running() // The devices of the first VM must not be used.
	l.edit(func(v *hypervtest.VM) { v.Console.NoAssociations = true })
	c := rfbtest.Connect(t, l.open(hcp.ConsoleVNC))
	c.Pointer(1, 2, 0)
	l.wantInput("SetAbsolutePosition 1 2")
	l.edit(func(v *hypervtest.VM) { v.Console.MouseFails = true })
	c.Pointer(3, 4, 0)
	c.Key('a', true)
	l.wantInput("1e 9e")
}

func TestConsoleInputIsNotRepeatedAfterACutCall(t *testing.T) {
	l := newConsoleLab(t)
	con := l.open(hcp.ConsoleVNC)
	c := rfbtest.Connect(t, con)
	c.Key(controlKey, true)
	l.wantInput("1d")
	l.edit(func(v *hypervtest.VM) { v.Console.CutInput = true })
	c.Key('c', true)
	l.wantEnd(con)
	l.wantInput("2e ae 9d")
}

func TestConsoleFollowsALiveMigration(t *testing.T) {
	l := newConsoleLab(t)
	c := rfbtest.Connect(t, l.open(hcp.ConsoleVNC))
	l.migrate()
	c.Key('a', true)
	l.wantInput("1e 9e")
	l.migrate()
	screen := plainScreen(100, 70, color.RGBA{B: 255, A: 255})
	l.show(screen)
	awaitScreen(c, screen)
}

func TestConsoleEndsWithItsVM(t *testing.T) {
	for name, change := range map[string]func(consoleLab){
		"stopped":        func(l consoleLab) { l.edit(func(v *hypervtest.VM) { v.State = hypervtest.Off }) },
		"marker removed": func(l consoleLab) { l.edit(func(v *hypervtest.VM) { v.Notes = "taken over" }) },
		"driver closed":  func(l consoleLab) { ok(l.t, l.d.Close()) },
	} {
		t.Run(name, func(t *testing.T) {
			l := newConsoleLab(t)
			vnc := l.open(hcp.ConsoleVNC)
			rfbtest.Connect(t, vnc)
			rdp := l.open(hcp.ConsoleRDP)
			l.signIn(rdp, l.vm.ref.ID)
			change(l)
			l.wantEnd(vnc)
			l.wantEnd(rdp)
		})
	}
}

// tunnel lets crypto/tls use a console.
type tunnel struct {
	net.Conn
	con drivers.Console
}

func (t tunnel) Read(p []byte) (int, error)  { return t.con.Read(p) }
func (t tunnel) Write(p []byte) (int, error) { return t.con.Write(p) }

func (l consoleLab) sendBlob(con drivers.Console, blob string) error {
	_, err := con.Write(vmconnect.Blob(blob).Bytes())
	ok(l.t, err)
	return vmconnect.ReadResult(con)
}

// signIn starts TLS with the host as a vmconnect client does, and returns the name in the host's certificate.
func (l consoleLab) signIn(con drivers.Console, blob string) string {
	l.t.Helper()
	ok(l.t, l.sendBlob(con, blob))
	secure := tls.Client(tunnel{con: con}, &tls.Config{InsecureSkipVerify: true}) //nolint:gosec // The host's certificate is self-signed.
	_, err := secure.Write([]byte("hello"))
	ok(l.t, err)
	_, err = io.ReadFull(secure, make([]byte, 5))
	ok(l.t, err)
	return secure.ConnectionState().PeerCertificates[0].Subject.CommonName
}

// FreeRDP 2421 and 4801, guacamole GLEN-235, Remmina 623: vmconnect works only if the preconnection blob
// with the VM's ID comes first, followed by TLS.
func TestRDPTunnelReachesOnlyItsVM(t *testing.T) {
	l := newConsoleLab(t)
	var id, otherID string
	other := l.running()
	l.editVM(other, func(_ *hypervtest.World, v *hypervtest.VM) { otherID = v.ID })
	l.edit(func(v *hypervtest.VM) { id = v.ID })
	for _, blob := range []string{other.ref.ID, otherID, id + ";" + otherID} {
		con := l.open(hcp.ConsoleRDP)
		wantError(t, l.sendBlob(con, blob), hcp.CodeForbidden, vmconnect.ReasonRefused)
		l.wantEnd(con)
	}
	for sent, want := range map[string]string{l.vm.ref.ID: id, strings.ToUpper(id) + ";EnhancedMode=1": id + ";EnhancedMode=1"} {
		l.migrate()
		name := l.signIn(l.open(hcp.ConsoleRDP), sent)
		l.edit(func(v *hypervtest.VM) {
			if got := v.Host.VMConnect.Connections; name != v.Host.Name || len(got) != 1 || got[0].Blob != want {
				t.Errorf("%s reached %s, and the owner %s has the connections %+v", sent, name, v.Host.Name, got)
			}
		})
	}
	l.edit(func(v *hypervtest.VM) { v.Host.VMConnect.Blocked = true })
	wantError(t, l.sendBlob(l.open(hcp.ConsoleRDP), id), hcp.CodeProviderUnavailable, "unreachable")
}
