package kinds

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
)

// withSecretsShown prints the secrets that only the first response to a create or an update has. It also does so if the
// job or the wait for it has failed, because the resource may yet become active.
func withSecretsShown(k command.Kind, cmd *cobra.Command, run command.RunChange) command.RunChange {
	return func(ctx context.Context, refs []string, send command.SendChange) error {
		var first command.ResourceResult
		runErr := run(ctx, refs,
			func(ctx context.Context, r client.UntypedResources, ref string, opts ...client.CallOption) (_ command.ResourceResult, err error) {
				first, err = send(ctx, r, ref, opts...)
				return first, err
			})
		if k.App.IsDryRun {
			return runErr
		}
		isGenerated := func(f v1.KindField) bool { return f.Once && !cmd.Flags().Changed(k.FlagOf(f)) }
		if first.Meta.Replayed && cmd.Name() == "create" && slices.ContainsFunc(k.Fields, isGenerated) {
			k.App.Warn(fmt.Sprintf("this request had already created the %[1]s, and its secret cannot be shown again; "+
				"if you do not have it, %[2]s", lastWord(k.Noun), secretRemedy(k)))
		}
		if err := showSecrets(k, first.Resource, runErr == nil); err != nil {
			return errors.Join(runErr, err)
		}
		return runErr
	}
}

// secretRemedy says how to replace a generated secret that was lost.
func secretRemedy(k command.Kind) string {
	for _, f := range k.Settable("update") {
		if f.Once {
			return "set another with hcpctl " + k.Name + " update --" + k.FlagOf(f)
		}
	}
	return "delete the " + lastWord(k.Noun) + " and create another"
}

func lastWord(noun string) string { return noun[strings.LastIndex(noun, " ")+1:] }

func showSecrets(k command.Kind, r v1.Resource, wasShown bool) error {
	var lines []string
	for _, f := range k.Fields {
		if secret, _ := r.Fields[f.Name].(string); f.Once && secret != "" {
			lines = append(lines, strings.ToUpper(f.Name)+"="+secret)
		}
	}
	if len(lines) == 0 {
		return nil
	}
	k.App.Note("Store the secret now. It cannot be shown again.")
	if wasShown && (k.App.IsDocument() || k.App.Global.Output == command.FormatJSONLines) {
		return nil
	}
	if credentials := k.Additions().Credentials; credentials != nil {
		lines = credentials(r)
	}
	var text []byte
	for line := range strings.SplitSeq(strings.Join(lines, "\n"), "\n") { // A secret may have several lines.
		text = fmt.Appendln(text, display.Printable(line))
	}
	return k.App.Write(text)
}
