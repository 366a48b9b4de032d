// Package spice is the beginning of each connection of the SPICE protocol: which channel
// it is for, and who may come in. A viewer proves itself to who stands between it and the
// machine; the machine's server asks nobody for a password, and is reached by HCP only.
// All that comes after is for the viewer and the machine; this package may not know it.
//
// Start reading at Admit.
package spice

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha1" //nolint:gosec // the protocol has no other hash
	"crypto/subtle"
	"crypto/x509"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

const (
	magic = "REDQ"
	// headSize is of magic, two versions and the length of what follows.
	headSize = 16
	// maxBody bounds a greeting: it has a few words of capabilities.
	maxBody = 4 << 10
	// linkSize and replySize are of the greetings without their capabilities.
	linkSize, replySize = 18, 178
	// keySize is of the public key in a reply, keyBits what fits there.
	keySize, keyBits = 162, 1024

	mainChannel = 1
	ticketSize  = keyBits / 8

	// Bits of the common capabilities.
	choosesProof = 1 << 0
	provesBySASL = 1 << 2

	permissionDenied = 7
)

// Link is what a viewer says first on each connection.
type Link []byte

// ReadLink takes it, and nothing behind it.
func ReadLink(viewer io.Reader) (Link, error) {
	l, err := greeting(viewer, linkSize)
	if err != nil {
		return nil, fmt.Errorf("the client did not send a SPICE handshake: %w", err)
	}
	return l, nil
}

// IsMain reports whether the connection is the one that the others belong to, and end with.
func (l Link) IsMain() bool { return l[headSize+4] == mainChannel }

// greeting is a header with its body, which has at least the size that is given.
func greeting(r io.Reader, size uint32) ([]byte, error) {
	b := make([]byte, headSize)
	if _, err := io.ReadFull(r, b); err != nil {
		return nil, err
	}
	n := binary.LittleEndian.Uint32(b[12:])
	if string(b[:4]) != magic || n < size || n > maxBody {
		return nil, fmt.Errorf("%q is not the start of a SPICE handshake", b)
	}
	b = append(b, make([]byte, n)...)
	_, err := io.ReadFull(r, b[headSize:])
	return b, err
}

// common is the first word of the common capabilities; the three words that tell where
// they are stand at the offset. Empty: there are none.
func common(greeting []byte, at int) []byte {
	body := greeting[headSize:]
	count, from := binary.LittleEndian.Uint32(body[at:]), binary.LittleEndian.Uint32(body[at+8:])
	if count == 0 || uint64(from)+4 > uint64(len(body)) {
		return nil
	}
	return body[from : from+4]
}

func can(capabilities []byte, bit uint32) bool {
	return len(capabilities) == 4 && binary.LittleEndian.Uint32(capabilities)&bit != 0
}

// NewKey makes the key by which viewers send their password; it has the size that the
// protocol has room for, and is for one console on one machine.
func NewKey() (*rsa.PrivateKey, error) { return rsa.GenerateKey(rand.Reader, keyBits) } //nolint:gosec // see above

// Admit introduces the viewer to the server, which asks for no password, after it has
// shown that it knows the one that is given. What comes next on either side is the
// server's verdict, and then the channel's own bytes.
func Admit(viewer, server io.ReadWriter, link Link, key *rsa.PrivateKey, password string) error {
	if _, err := server.Write(link); err != nil {
		return err
	}
	reply, err := greeting(server, 4)
	if err != nil {
		return fmt.Errorf("the SPICE server did not send a handshake: %w", err)
	}
	if refusal := binary.LittleEndian.Uint32(reply[headSize:]); refusal != 0 || len(reply) < headSize+replySize {
		_, err := viewer.Write(reply)
		return errors.Join(fmt.Errorf("the SPICE server refused the connection with code %d", refusal), err)
	}
	place := reply[headSize+4 : headSize+4+keySize]
	theirs, err := publicKey(place)
	if err != nil {
		return err
	}
	mine, err := x509.MarshalPKIXPublicKey(&key.PublicKey)
	if err != nil || len(mine) != keySize {
		return errors.Join(errors.New("the key does not fit in a SPICE handshake"), err)
	}
	copy(place, mine)
	offers := common(reply, 4+keySize)
	if len(offers) == 4 {
		binary.LittleEndian.PutUint32(offers, binary.LittleEndian.Uint32(offers)&^provesBySASL)
	}
	if _, err := viewer.Write(reply); err != nil {
		return err
	}
	way := binary.LittleEndian.AppendUint32(nil, 1) // by a ticket
	if can(offers, choosesProof) {
		chosen := make([]byte, len(way))
		if _, err := io.ReadFull(viewer, chosen); err != nil {
			return err
		}
		if !bytes.Equal(chosen, way) {
			return errors.New("the client chose an authentication method that was not offered")
		}
	}
	if err := examine(viewer, key, password); err != nil {
		_, told := viewer.Write(binary.LittleEndian.AppendUint32(nil, permissionDenied))
		return errors.Join(err, told)
	}
	ticket, err := Ticket(theirs, "")
	if err != nil {
		return err
	}
	if can(common(link, 6), choosesProof) {
		ticket = append(way, ticket...)
	}
	_, err = server.Write(ticket)
	return err
}

func publicKey(der []byte) (*rsa.PublicKey, error) {
	k, err := x509.ParsePKIXPublicKey(der)
	key, is := k.(*rsa.PublicKey)
	if err != nil || !is {
		return nil, errors.Join(errors.New("the SPICE server did not send an RSA key"), err)
	}
	return key, nil
}

// Ticket encrypts a password as SPICE does, with the zero that ends it.
func Ticket(key *rsa.PublicKey, password string) ([]byte, error) {
	return rsa.EncryptOAEP(sha1.New(), rand.Reader, key, append([]byte(password), 0), nil) //nolint:gosec // see the import
}

// examine lets the viewer show that it knows the password.
func examine(viewer io.Reader, key *rsa.PrivateKey, password string) error {
	ticket := make([]byte, ticketSize)
	if _, err := io.ReadFull(viewer, ticket); err != nil {
		return err
	}
	said, err := rsa.DecryptOAEP(sha1.New(), nil, key, ticket, nil) //nolint:gosec // see the import
	said, _, _ = bytes.Cut(said, []byte{0})
	if err != nil || subtle.ConstantTimeCompare(said, []byte(password)) != 1 {
		return errors.New("the client sent the wrong password")
	}
	return nil
}
