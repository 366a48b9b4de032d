package send

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"mime/quotedprintable"
	"net/mail"
	"strings"
	"time"
	"unicode"
)

// compose returns a message in the format of RFC 5322. The only header with users' text is the subject.
func compose(from *mail.Address, m Message, now time.Time) []byte {
	var b bytes.Buffer
	for _, header := range [][2]string{
		{"From", from.String()}, {"To", "<" + m.Target + ">"}, {"Subject", encodeSubject(headline(m))}, {"Date", now.Format(time.RFC1123Z)},
		{"Message-ID", "<" + m.ID + "@" + domainOf(from.Address) + ">"}, {"Auto-Submitted", "auto-generated"}, {"MIME-Version", "1.0"},
		{"Content-Type", "text/plain; charset=utf-8"}, {"Content-Transfer-Encoding", "quoted-printable"},
	} {
		fmt.Fprintf(&b, "%s: %s\r\n", header[0], header[1])
	}
	b.WriteString("\r\n")
	body := quotedprintable.NewWriter(&b)
	_, _ = body.Write([]byte(details(m))) // A buffer never fails.
	_ = body.Close()
	return b.Bytes()
}

// encodeSubject applies RFC 2047. Package mime would leave text alone that looks encoded, and mail clients would decode it.
func encodeSubject(subject string) string {
	const longest, perWord = 200, 9 // Nine characters of four bytes fit the first line of 76 columns.
	subject, _ = cut(subject, longest)
	if !strings.Contains(subject, "=?") && isASCII(subject) {
		return subject
	}
	var words []string
	for subject != "" {
		var word string
		word, subject = cut(subject, perWord)
		words = append(words, "=?utf-8?b?"+base64.StdEncoding.EncodeToString([]byte(word))+"?=")
	}
	return strings.Join(words, "\r\n ")
}

func isASCII(s string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool { return r > unicode.MaxASCII })
}

func domainOf(address string) string { return address[strings.LastIndexByte(address, '@')+1:] }
