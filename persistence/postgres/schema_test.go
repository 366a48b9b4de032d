package postgres

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

func TestAServerThatDoesNotSuitIsRefusedAndARiskyOneNamed(t *testing.T) {
	good := server{version: 150018, name: "15.18", encoding: "UTF8", fsync: true}
	for reason, change := range map[string]func(*server){
		"store_too_old":   func(s *server) { s.version, s.name = 120022, "12.22" },
		"store_encoding":  func(s *server) { s.encoding = "SQL_ASCII" },
		"store_read_only": func(s *server) { s.recovery = true },
	} {
		s := good
		change(&s)
		e := hcp.AsError(s.suits("the database d", slog.New(slog.DiscardHandler)))
		if e == nil || e.Reason != reason || e.Hint == "" || !strings.Contains(e.Message, "the database d") {
			t.Errorf("%s: got %v", reason, e)
		}
	}
	var log bytes.Buffer
	if err := good.suits("d", slog.New(slog.NewTextHandler(&log, nil))); err != nil || log.Len() > 0 {
		t.Errorf("a good server: %v, %s", err, &log)
	}
	good.fsync = false
	if err := good.suits("d", slog.New(slog.NewTextHandler(&log, nil))); err != nil || !strings.Contains(log.String(), "fsync") {
		t.Errorf("a server that may lose what it acknowledged: %v, %s", err, &log)
	}
}
