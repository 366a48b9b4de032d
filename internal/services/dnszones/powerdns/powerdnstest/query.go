package powerdnstest

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/lotuscloud/hcp/internal/clock"
)

// Query sends a DNS query, and returns the sorted data of the answer, joined by " | ". The strings of a TXT record are
// concatenated, and of an SOA record only the serial is returned. Without an answer it returns NXDOMAIN, REFUSED, NODATA,
// or "referral to" and the name servers.
func (s *Server) Query(name, recordType string) string {
	s.t.Helper()
	m, err := s.exchange(name, recordType)
	s.must(err)
	switch {
	case len(m.Answers) > 0:
		return describe(m.Answers)
	case m.RCode == dnsmessage.RCodeNameError:
		return "NXDOMAIN"
	case m.RCode == dnsmessage.RCodeRefused:
		return "REFUSED"
	case m.RCode != dnsmessage.RCodeSuccess:
		return m.RCode.String()
	case !m.Authoritative:
		return "referral to " + describe(m.Authorities)
	}
	return "NODATA"
}

func (s *Server) exchange(name, recordType string) (m dnsmessage.Message, err error) {
	question := dnsmessage.Question{Name: dnsmessage.MustNewName(name + "."), Class: dnsmessage.ClassINET,
		Type: map[string]dnsmessage.Type{"A": 1, "NS": 2, "CNAME": 5, "SOA": 6, "MX": 15, "TXT": 16, "AAAA": 28, "SRV": 33, "CAA": 257}[recordType]}
	query, err := (&dnsmessage.Message{Questions: []dnsmessage.Question{question}}).Pack()
	if err != nil {
		return m, err
	}
	conn, err := net.Dial("tcp", s.Address)
	if err != nil {
		return m, err
	}
	defer func() { _ = conn.Close() }()
	defer clock.Real().AfterFunc(30*time.Second, func() { _ = conn.Close() })()
	if _, err := conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(query))), query...)); err != nil {
		return m, err
	}
	var size uint16
	if err := binary.Read(conn, binary.BigEndian, &size); err != nil {
		return m, err
	}
	response := make([]byte, size)
	if _, err = io.ReadFull(conn, response); err == nil {
		err = m.Unpack(response)
	}
	return m, err
}

func describe(records []dnsmessage.Resource) string {
	var all []string
	for _, r := range records {
		text := r.Header.Type.String()
		switch b := r.Body.(type) {
		case *dnsmessage.AResource:
			text = netip.AddrFrom4(b.A).String()
		case *dnsmessage.AAAAResource:
			text = netip.AddrFrom16(b.AAAA).String()
		case *dnsmessage.CNAMEResource:
			text = b.CNAME.String()
		case *dnsmessage.NSResource:
			text = b.NS.String()
		case *dnsmessage.MXResource:
			text = fmt.Sprint(b.Pref, " ", b.MX)
		case *dnsmessage.SRVResource:
			text = fmt.Sprint(b.Priority, b.Weight, b.Port, " ", b.Target)
		case *dnsmessage.TXTResource:
			text = strings.Join(b.TXT, "")
		case *dnsmessage.SOAResource:
			text = fmt.Sprint(b.Serial)
		case *dnsmessage.UnknownResource: // CAA
			text = fmt.Sprintf("%d %s %s", b.Data[0], b.Data[2:2+b.Data[1]], b.Data[2+b.Data[1]:])
		}
		all = append(all, text)
	}
	slices.Sort(all)
	return strings.Join(all, " | ")
}
