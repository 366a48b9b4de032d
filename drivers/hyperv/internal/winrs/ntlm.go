package winrs

import (
	"context"
	"crypto/md5"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"

	"github.com/Azure/go-ntlmssp"
)

// maxHandshakes allows for a connection that ends in the middle of one. net/http closes it if the node is so busy that the
// end of a write is noticed more than 50 ms after the response.
const maxHandshakes = 3

var errHandshakeCut = errors.New("the connection was closed during the NTLM handshake")

func (c *conn) postNTLM(ctx context.Context, m *message) (response, error) {
	if c.loggedIn {
		// A 401 here means only that the connection is new.
		if r, err := c.roundTrip(ctx, m, ""); err != nil || r.status != http.StatusUnauthorized {
			c.loggedIn = err == nil
			return r, err
		}
	}
	for handshakes := 1; ; handshakes++ {
		if r, err := c.handshake(ctx, m); !errors.Is(err, errHandshakeCut) || handshakes == maxHandshakes {
			return r, err
		}
	}
}

// handshake authenticates the connection with the request that carries the message. After errHandshakeCut, the host has
// not acted on that message.
func (c *conn) handshake(ctx context.Context, m *message) (r response, _ error) {
	token, err := c.negotiate(ctx)
	if err != nil {
		return response{}, err
	}
	m.continuesHandshake = true
	defer func() { m.continuesHandshake = false }()
	err = c.login(ctx, func(ctx context.Context) error {
		r, err = c.roundTrip(ctx, m, negotiateHeader(token))
		switch {
		case err != nil || r.status != http.StatusUnauthorized:
			return err
		case !r.reused:
			return failure(Unreachable, errHandshakeCut)
		}
		return responseError(r)
	})
	return r, err
}

// negotiate fetches a challenge and returns the token that authenticates the connection.
func (c *conn) negotiate(ctx context.Context) ([]byte, error) {
	h, a := c.host, c.host.account
	c.loggedIn = false
	if err := a.logins.check(h.url, h.now()); err != nil {
		return nil, err
	}
	// Windows clients always offer signing and sealing, and a host's policy may require the offer.
	token, err := ntlmssp.NewNegotiateMessageWithOptions(ntlmssp.NegotiateMessageOptions{RequestSealing: true})
	if err != nil {
		return nil, failure(Protocol, err)
	}
	r, err := c.roundTrip(ctx, &message{}, negotiateHeader(token))
	if err != nil {
		return nil, err
	}
	encoded, _ := r.challenge("Negotiate")
	challenge, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil || len(challenge) == 0 {
		return nil, notOffered(r, "NTLM")
	}
	token, err = ntlmssp.NewAuthenticateMessage(bindToChannel(challenge, c.certificate.Load()), a.username, a.password, nil)
	if err != nil {
		return nil, failure(Protocol, fmt.Errorf("the NTLM challenge is not valid: %w", err))
	}
	return token, nil
}

func negotiateHeader(token []byte) string {
	return "Negotiate " + base64.StdEncoding.EncodeToString(token)
}

// bindToChannel adds MsvAvChannelBindings to the target information of a challenge (MS-NLMP
// 2.2.1.2). The library signs that information and returns it to the host, but has no option for
// the binding. It returns a challenge that it cannot parse unchanged.
func bindToChannel(challenge []byte, certificate *x509.Certificate) []byte {
	const targetInfoField, avChannelBindings, avEndSize = 40, 10, 4
	le := binary.LittleEndian
	if len(challenge) < targetInfoField+8 {
		return challenge
	}
	size, offset := int(le.Uint16(challenge[targetInfoField:])), int(le.Uint32(challenge[targetInfoField+4:]))
	if size < avEndSize || size > math.MaxInt16 || offset < 0 || offset > len(challenge)-size {
		return challenge
	}
	info := slices.Concat(challenge[offset:offset+size-avEndSize],
		[]byte{avChannelBindings, 0, md5.Size, 0}, channelBinding(certificate), make([]byte, avEndSize))
	bound := slices.Concat(challenge, info)
	le.PutUint16(bound[targetInfoField:], uint16(len(info)))
	le.PutUint16(bound[targetInfoField+2:], uint16(len(info)))
	le.PutUint32(bound[targetInfoField+4:], uint32(len(challenge)))
	return bound
}

// channelBinding is the MD5 of a gss_channel_bindings_struct without addresses, whose application
// data is the tls-server-end-point binding of RFC 5929.
func channelBinding(certificate *x509.Certificate) []byte {
	hash := sha256.New()
	switch certificate.SignatureAlgorithm {
	case x509.SHA384WithRSA, x509.SHA384WithRSAPSS, x509.ECDSAWithSHA384:
		hash = sha512.New384()
	case x509.SHA512WithRSA, x509.SHA512WithRSAPSS, x509.ECDSAWithSHA512:
		hash = sha512.New()
	}
	hash.Write(certificate.Raw)
	data := hash.Sum([]byte("tls-server-end-point:"))
	sum := md5.Sum(append(binary.LittleEndian.AppendUint32(make([]byte, 16), uint32(len(data))), data...))
	return sum[:]
}
