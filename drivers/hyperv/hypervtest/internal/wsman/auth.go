package wsman

import (
	"bytes"
	"crypto/hmac"
	"crypto/md5"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode/utf16"

	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/service"
	"github.com/jcmturner/gokrb5/v8/spnego"
	"golang.org/x/crypto/md4" //nolint:staticcheck // NTLM is defined with MD4.

	"github.com/lotuscloud/hcp/internal/clock"
)

const ntlmSignature = "NTLMSSP\x00"

// authenticate returns the user of a request, or sets the challenges of a 401 response.
func (s *Server) authenticate(w http.ResponseWriter, r *http.Request, c *conn) (user string, ok bool) {
	var cfg Config
	s.locked(func() { cfg = s.cfg })
	scheme, encoded, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	token, err := base64.StdEncoding.DecodeString(encoded)
	attempted := true
	switch {
	case scheme == "" && c.ntlmUser != "":
		return c.ntlmUser, true
	case scheme == "" || scheme == "Basic" && cfg.NoBasic:
		attempted = false
	case err != nil || scheme != "Basic" && scheme != "Negotiate":
		cfg.Fail("WinRM: unknown authorization with the scheme %q", scheme)
	case scheme == "Basic":
		name, password, _ := r.BasicAuth()
		ok = strings.EqualFold(name, cfg.Username) && password == cfg.Password
	case bytes.HasPrefix(token, []byte(ntlmSignature+"\x01\x00\x00\x00")) && len(token) >= 16:
		c.ntlmUser, c.challenge = "", ntlmChallenge(token)
		w.Header().Set("WWW-Authenticate", "Negotiate "+base64.StdEncoding.EncodeToString(c.challenge))
		if cfg.CutHandshakes > 0 {
			s.locked(func() { s.cfg.CutHandshakes-- })
			w.Header().Set("Connection", "close")
		}
		return "", false
	case bytes.HasPrefix(token, []byte(ntlmSignature+"\x03\x00\x00\x00")):
		c.ntlmUser = ""
		if ok = s.verifyNTLM(cfg, c.challenge, token); ok {
			c.ntlmUser = cfg.Username
		}
		c.challenge = nil
	default:
		ok = verifyKerberos(cfg, token)
	}
	s.locked(func() {
		switch {
		case ok && !c.counted:
			c.counted = true
			s.stats.Logins++
		case !ok && attempted:
			s.stats.FailedLogins++
		}
	})
	if ok {
		return cfg.Username, true
	}
	w.Header().Add("WWW-Authenticate", "Negotiate")
	if cfg.Keytab != nil {
		w.Header().Add("WWW-Authenticate", "Kerberos")
	}
	if !cfg.NoBasic {
		w.Header().Add("WWW-Authenticate", `Basic realm="WSMAN"`)
	}
	return "", false
}

// isAccount accepts the user in any domain if the account has none.
func (cfg Config) isAccount(domain, user string) bool {
	wantDomain, wantUser, hasDomain := strings.Cut(cfg.Username, `\`)
	if !hasDomain {
		return strings.EqualFold(user, cfg.Username)
	}
	if name, suffix, isUPN := strings.Cut(user, "@"); isUPN {
		user, domain = name, suffix
	}
	domain, _, _ = strings.Cut(domain, ".")
	return strings.EqualFold(user, wantUser) && strings.EqualFold(domain, wantDomain)
}

func verifyKerberos(cfg Config, token []byte) bool {
	var (
		keys    keytab.Keytab
		wrapper spnego.SPNEGOToken
		inner   spnego.KRB5Token
	)
	if wrapper.Unmarshal(token) != nil || inner.Unmarshal(wrapper.NegTokenInit.MechTokenBytes) != nil {
		cfg.Fail("WinRM: the Negotiate token is neither NTLM nor Kerberos in SPNEGO")
		return false
	}
	if keys.Unmarshal(cfg.Keytab) != nil {
		return false
	}
	// service.VerifyAPREQ would add a replay cache, whose goroutine never ends.
	settings := service.NewSettings(&keys)
	ok, err := inner.APReq.Verify(&keys, settings.MaxClockSkew(), settings.ClientAddress(), nil)
	client := inner.APReq.Ticket.DecryptedEncPart
	return ok && err == nil && cfg.isAccount(client.CRealm, client.CName.PrincipalNameString())
}

// The IDs of AV pairs (MS-NLMP 2.2.2.1).
const (
	avEnd             = 0
	avComputerName    = 1
	avDomainName      = 2
	avTimestamp       = 7
	avChannelBindings = 10
)

// ntlmChallenge builds a CHALLENGE_MESSAGE (MS-NLMP 2.2.1.2).
func ntlmChallenge(negotiate []byte) []byte {
	const (
		headerSize = 56
		// Unicode, request target, NTLM, target type server, target information and version.
		always = 0x1 | 0x4 | 0x200 | 0x20000 | 0x800000 | 0x2000000
		// Sign, seal, always sign, extended session security, 128, key exchange and 56.
		echoed       = 0x10 | 0x20 | 0x8000 | 0x80000 | 0x20000000 | 0x40000000 | 0x80000000
		windowsEpoch = 11644473600 // seconds from 1601 to 1970
	)
	le := binary.LittleEndian
	pair := func(id uint16, value []byte) []byte {
		return append(le.AppendUint16(le.AppendUint16(nil, id), uint16(len(value))), value...)
	}
	field := func(value []byte, offset int) []byte {
		return le.AppendUint32(le.AppendUint16(le.AppendUint16(nil, uint16(len(value))), uint16(len(value))), uint32(offset))
	}
	name := utf16LE("HV")
	now := le.AppendUint64(nil, uint64(clock.Real().Now().Unix()+windowsEpoch)*uint64(time.Second/100))
	info := slices.Concat(pair(avDomainName, name), pair(avComputerName, name), pair(avTimestamp, now), pair(avEnd, nil))
	nonce := make([]byte, 8)
	_, _ = rand.Read(nonce)
	version := []byte{10, 0, 0x7C, 0x4F, 0, 0, 0, 15}
	return slices.Concat([]byte(ntlmSignature+"\x02\x00\x00\x00"), field(name, headerSize),
		le.AppendUint32(nil, always|le.Uint32(negotiate[12:])&echoed), nonce, make([]byte, 8),
		field(info, headerSize+len(name)), version, name, info)
}

// verifyNTLM checks the NTLMv2 response of an AUTHENTICATE_MESSAGE (MS-NLMP 3.3.2).
func (s *Server) verifyNTLM(cfg Config, challenge, message []byte) bool {
	const proofSize, pairsOffset = 16, 44
	le := binary.LittleEndian
	if challenge == nil || len(message) < 64 {
		return false
	}
	field := func(at int) []byte {
		size, offset := int(le.Uint16(message[at:])), int(le.Uint32(message[at+4:]))
		return message[min(offset, len(message)):min(offset+size, len(message))]
	}
	response, domain, user := field(20), fromUTF16LE(field(28)), fromUTF16LE(field(36))
	if len(response) < pairsOffset || !cfg.isAccount(domain, user) {
		return false
	}
	hash := md4.New()
	hash.Write(utf16LE(cfg.Password))
	key := hmacMD5(hash.Sum(nil), utf16LE(strings.ToUpper(user)+domain))
	if !hmac.Equal(response[:proofSize], hmacMD5(key, slices.Concat(challenge[24:32], response[proofSize:]))) {
		return false
	}
	for pairs := response[pairsOffset:]; len(pairs) >= 4 && le.Uint16(pairs) != avEnd; {
		end := min(4+int(le.Uint16(pairs[2:])), len(pairs))
		if le.Uint16(pairs) == avChannelBindings {
			sum := sha256.Sum256(s.certificate.Certificate[0])
			data := "tls-server-end-point:" + string(sum[:])
			want := md5.Sum(slices.Concat(make([]byte, 16), le.AppendUint32(nil, uint32(len(data))), []byte(data)))
			return bytes.Equal(pairs[4:end], want[:])
		}
		pairs = pairs[end:]
	}
	return !cfg.RequireChannelBinding
}

func hmacMD5(key, data []byte) []byte {
	mac := hmac.New(md5.New, key)
	mac.Write(data)
	return mac.Sum(nil)
}

func utf16LE(s string) []byte {
	return must(binary.Append(nil, binary.LittleEndian, utf16.Encode([]rune(s))))
}

func fromUTF16LE(b []byte) string {
	units := make([]uint16, len(b)/2)
	must(binary.Decode(b, binary.LittleEndian, units))
	return string(utf16.Decode(units))
}
