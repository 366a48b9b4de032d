// Package rfb is the beginning of the protocol of VNC (RFC 6143): versions and who may
// come in. HCP shows the hypervisor's password itself and lets its own viewers in
// without one, so that no password leaves it. All that comes after is for the viewer
// and the machine; this package may not know it.
//
// Start reading at Enter.
package rfb

import (
	"crypto/des" //nolint:gosec // the protocol has no other cipher
	"crypto/rand"
	"crypto/subtle"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/bits"
	"slices"
)

const (
	typeNone = 1
	typeVNC  = 2
	// maxReason bounds what a server may say of its refusal.
	maxReason = 4 << 10
)

// Enter opens the way to a server, with its password if it wants one. The next byte is
// the viewer's first after the security handshake.
func Enter(server io.ReadWriter, password string) error {
	banner := make([]byte, 12)
	if _, err := io.ReadFull(server, banner); err != nil {
		return fmt.Errorf("the VNC server did not send a handshake: %w", err)
	}
	minor, err := minorOf(banner)
	if err != nil {
		return err
	}
	if _, err := fmt.Fprintf(server, "RFB 003.%03d\n", minor); err != nil {
		return err
	}
	chosen, err := choose(server, minor, password != "")
	if err != nil {
		return err
	}
	if chosen == typeVNC {
		challenge := make([]byte, 16)
		if _, err := io.ReadFull(server, challenge); err != nil {
			return err
		}
		if _, err := server.Write(Answer(challenge, password)); err != nil {
			return err
		}
	} else if minor < 8 {
		return nil // only then does nobody say that it went well
	}
	var result uint32
	if err := binary.Read(server, binary.BigEndian, &result); err != nil {
		return err
	}
	if result == 0 {
		return nil
	}
	if minor < 8 {
		return errors.New("the VNC server rejected the password")
	}
	return refusal(server)
}

// minorOf is the version that both speak. Some servers name one that does not exist.
func minorOf(banner []byte) (int, error) {
	var major, minor int
	if n, err := fmt.Sscanf(string(banner), "RFB %03d.%03d\n", &major, &minor); n != 2 || err != nil || major < 3 {
		return 0, fmt.Errorf("the handshake %q is not from a VNC server", banner)
	}
	switch {
	case major > 3 || minor >= 8:
		return 8, nil
	case minor == 7:
		return 7, nil
	}
	return 3, nil
}

// choose takes the way in that asks for least.
func choose(server io.ReadWriter, minor int, hasPassword bool) (byte, error) {
	var offered []byte
	if minor == 3 { // the server decides
		var only uint32
		if err := binary.Read(server, binary.BigEndian, &only); err != nil {
			return 0, err
		}
		if only == 0 {
			return 0, refusal(server)
		}
		offered = []byte{byte(only)}
	} else {
		count := make([]byte, 1)
		if _, err := io.ReadFull(server, count); err != nil {
			return 0, err
		}
		if count[0] == 0 {
			return 0, refusal(server)
		}
		offered = make([]byte, count[0])
		if _, err := io.ReadFull(server, offered); err != nil {
			return 0, err
		}
	}
	chosen := byte(typeNone)
	if !slices.Contains(offered, typeNone) {
		if chosen = typeVNC; !slices.Contains(offered, typeVNC) || !hasPassword {
			return 0, fmt.Errorf("the VNC server offers only the security types %v, which HCP does not support", offered)
		}
	}
	if minor == 3 {
		return chosen, nil
	}
	_, err := server.Write([]byte{chosen})
	return chosen, err
}

func refusal(server io.Reader) error {
	var length uint32
	if err := binary.Read(server, binary.BigEndian, &length); err != nil || length > maxReason {
		return errors.Join(errors.New("the VNC server refused the connection"), err)
	}
	reason := make([]byte, length)
	_, err := io.ReadFull(server, reason)
	return errors.Join(fmt.Errorf("the VNC server refused the connection: %q", reason), err)
}

// Answer encrypts the challenge as VNC does: DES, the bits of each byte of the key
// mirrored, what is behind the eighth letter ignored.
func Answer(challenge []byte, password string) []byte {
	key := make([]byte, des.BlockSize)
	copy(key, password)
	for i := range key {
		key[i] = bits.Reverse8(key[i])
	}
	block, err := des.NewCipher(key) //nolint:gosec // see the import
	if err != nil {                  // only for a key of another length
		panic(err)
	}
	answer := make([]byte, len(challenge))
	for i := 0; i+des.BlockSize <= len(challenge); i += des.BlockSize {
		block.Encrypt(answer[i:], challenge[i:])
	}
	return answer
}

// Welcome lets a viewer in: one that knows the password, or any if there is none.
func Welcome(viewer io.ReadWriter, password string) error {
	if _, err := io.WriteString(viewer, "RFB 003.008\n"); err != nil {
		return err
	}
	banner := make([]byte, 12)
	if _, err := io.ReadFull(viewer, banner); err != nil {
		return err
	}
	minor, err := minorOf(banner)
	if err != nil {
		return errors.New("the client did not send a VNC handshake")
	}
	way := byte(typeNone)
	if password != "" {
		way = typeVNC
	}
	if minor == 3 {
		if err := binary.Write(viewer, binary.BigEndian, uint32(way)); err != nil {
			return err
		}
	} else {
		if _, err := viewer.Write([]byte{1, way}); err != nil {
			return err
		}
		chosen := make([]byte, 1)
		if _, err := io.ReadFull(viewer, chosen); err != nil {
			return err
		}
		if chosen[0] != way {
			return errors.New("the client chose an authentication method that was not offered")
		}
	}
	if way == typeNone && minor < 8 {
		return nil
	}
	if way == typeVNC {
		if err := examine(viewer, password); err != nil {
			no := binary.BigEndian.AppendUint32(nil, 1)
			if reason := "wrong password"; minor >= 8 {
				no = append(binary.BigEndian.AppendUint32(no, uint32(len(reason))), reason...)
			}
			_, told := viewer.Write(no)
			return errors.Join(err, told)
		}
	}
	return binary.Write(viewer, binary.BigEndian, uint32(0))
}

// examine lets the viewer show that it knows the password.
func examine(viewer io.ReadWriter, password string) error {
	challenge, answer := make([]byte, 16), make([]byte, 16)
	rand.Read(challenge)
	if _, err := viewer.Write(challenge); err != nil {
		return err
	}
	if _, err := io.ReadFull(viewer, answer); err != nil {
		return err
	}
	if subtle.ConstantTimeCompare(answer, Answer(challenge, password)) != 1 {
		return errors.New("the client sent the wrong password")
	}
	return nil
}
