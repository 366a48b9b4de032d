package sim

import (
	"encoding/binary"
	"io"
	"net"

	"github.com/lotuscloud/hcp/transport/rfb"
)

const (
	screenWidth, screenHeight = 320, 200
	cell                      = 10 // side of the square that each key leaves in the last rows
)

// card are the colours of a test card, from left to right.
var card = [8][3]byte{{235, 235, 235}, {235, 235, 16}, {16, 235, 235}, {16, 235, 16}, {235, 16, 235}, {235, 16, 16}, {16, 16, 235}, {40, 40, 48}}

// screen is a VNC server (RFC 6143) with nothing behind it.
type screen struct {
	net.Conn
	shifts [3]byte // of red, green and blue in a pixel
	keys   []uint32
	drawn  int  // keys that the viewer has seen
	asked  bool // the viewer waits for a change
}

func showScreen(conn net.Conn) {
	defer conn.Close()
	s := &screen{Conn: conn, shifts: [3]byte{16, 8, 0}}
	if rfb.Welcome(s, "") != nil || s.skip(1) != nil { // the viewer says whether it shares the screen
		return
	}
	name := "simulated VM"
	first := binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(nil, screenWidth), screenHeight)
	first = append(first, 32, 24, 0, 1, 0, 255, 0, 255, 0, 255, 16, 8, 0, 0, 0, 0)
	first = append(binary.BigEndian.AppendUint32(first, uint32(len(name))), name...)
	if _, err := s.Write(first); err != nil {
		return
	}
	for s.serve() == nil {
	}
}

func (s *screen) skip(n int) error {
	_, err := io.CopyN(io.Discard, s, int64(n))
	return err
}

// serve takes one message of the viewer.
func (s *screen) serve() error {
	kind, b := make([]byte, 1), make([]byte, 19)
	if _, err := io.ReadFull(s, kind); err != nil {
		return err
	}
	lengths := map[byte]int{0: 19, 2: 3, 3: 9, 4: 7, 5: 5, 6: 7}
	n, known := lengths[kind[0]]
	if !known {
		return io.ErrUnexpectedEOF
	}
	if _, err := io.ReadFull(s, b[:n]); err != nil {
		return err
	}
	switch kind[0] {
	case 0: // its pixels
		copy(s.shifts[:], b[13:16])
	case 2: // encodings: all know the plain one
		return s.skip(4 * int(binary.BigEndian.Uint16(b[1:])))
	case 3:
		if b[0] == 0 || s.drawn < len(s.keys) {
			return s.draw()
		}
		s.asked = true
	case 4:
		if b[0] == 1 {
			s.keys = append(s.keys, binary.BigEndian.Uint32(b[3:]))
			if s.asked {
				return s.draw()
			}
		}
	case 6: // a clipboard
		return s.skip(int(binary.BigEndian.Uint32(b[3:])))
	}
	return nil
}

// draw sends the whole screen in the plain encoding.
func (s *screen) draw() error {
	s.asked, s.drawn = false, len(s.keys)
	b := []byte{0, 0, 0, 1, 0, 0, 0, 0}
	b = binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(b, screenWidth), screenHeight)
	b = binary.BigEndian.AppendUint32(b, 0)
	for y := range screenHeight {
		for x := range screenWidth {
			c := s.at(x, y)
			b = binary.LittleEndian.AppendUint32(b, uint32(c[0])<<s.shifts[0]|uint32(c[1])<<s.shifts[1]|uint32(c[2])<<s.shifts[2])
		}
	}
	_, err := s.Write(b)
	return err
}

func (s *screen) at(x, y int) [3]byte {
	const typed = screenHeight - 4*cell
	if y < typed {
		return card[x*len(card)/screenWidth]
	}
	if i := (y-typed)/cell*(screenWidth/cell) + x/cell; i < len(s.keys) {
		return card[s.keys[i]%7]
	}
	return card[7]
}

// showLine is a serial line that repeats what is typed.
func showLine(conn net.Conn) {
	defer conn.Close()
	if _, err := io.WriteString(conn, "simulated VM: your input is echoed back\r\n"); err != nil {
		return
	}
	b := make([]byte, 1024)
	for {
		n, err := conn.Read(b)
		var out []byte
		for _, c := range b[:n] {
			if out = append(out, c); c == '\r' {
				out = append(out, '\n')
			}
		}
		if err != nil {
			return
		}
		if _, err := conn.Write(out); err != nil {
			return
		}
	}
}
