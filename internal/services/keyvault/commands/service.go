// Package commands has the hand-written hcpctl commands for keys and secrets.
package commands

import (
	"bytes"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// Service returns what the service adds to hcpctl.
func Service() command.Service {
	return command.Service{
		Kinds: map[string]command.KindAdditions{
			"key": {Commands: func(k command.Kind) []*cobra.Command {
				return []*cobra.Command{
					encryptCommand(k), decryptCommand(k), rewrapCommand(k), dataKeyCommand(k), signCommand(k), verifyCommand(k),
					versionsCommand(k), restoredCommand(k.App), acknowledgeCommand(k.App),
				}
			}},
			"secret": {
				Commands: func(k command.Kind) []*cobra.Command { return []*cobra.Command{valueCommand(k), execCommand(k)} },
				Wrap: map[string]func(command.Kind, *cobra.Command, command.RunChange) command.RunChange{
					"destroy-version": confirmDestroy,
				},
			},
		},
		FirstLook: map[string][]string{"keys_restored": {"key", "restored"}},
		Empty:     command.EmptyRules{ReadCommands: []string{"key versions", "key restored", "secret value"}},
	}
}

// show prints the API's response if the output format asks for a document, and otherwise exactly the bytes of result.
// A terminal gets only text that cannot control it, and a final line break.
func show(a *command.App, response any, result []byte) error {
	switch {
	case a.IsDocument() || a.Global.Output == command.FormatJSONLines:
		return a.PrintDocument(response)
	case !a.Term.Out:
		return a.Write(result)
	case !isPlainText(result):
		return failure.Usage("binary_output", "the result is binary or has control characters, so it is not shown on a terminal; "+
			"redirect the output to a file or a pipe, or use -o json")
	}
	return a.Write(append(bytes.TrimSuffix(result, []byte("\n")), '\n'))
}

func isPlainText(b []byte) bool {
	controls := func(r rune) bool { return display.IsControl(r) && r != '\n' && r != '\t' }
	return utf8.Valid(b) && !bytes.ContainsFunc(bytes.ReplaceAll(b, []byte("\r\n"), nil), controls)
}
