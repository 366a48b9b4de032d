package commands

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
	"github.com/lotuscloud/hcp/internal/text/textfile"
)

func valueCommand(k command.Kind) *cobra.Command {
	cmd := useCommand(k, "value", "Print the value of a secret",
		k.ExampleFor("Write the latest value to a file", "value", "> tls.key"),
		k.ExampleFor("Print one field of an earlier version that is a JSON object", "value", "--version 3 --field password"))
	cmd.Long = cmd.Short + ". A file or a pipe gets the exact bytes, without an added line break. Each read is audited."
	version := cmd.Flags().Int("version", 0, "number of the version (default: the latest)")
	field := cmd.Flags().String("field", "", "print only this field of a value that is a JSON object")
	return running(k, cmd, func(ctx context.Context, p *client.Project, secret string) error {
		if cmd.Flags().Changed("version") && *version < 1 {
			return failure.Usage("invalid_flag", "--version must be 1 or greater")
		}
		if cmd.Flags().Changed("field") && *field == "" {
			return failure.Usage("invalid_flag", "--field is empty; set a value, or omit the flag to print the whole secret")
		}
		out, err := p.SecretValue(ctx, secret, *version)
		if err != nil {
			return err
		}
		value, err := base64.StdEncoding.DecodeString(out.ValueBase64)
		if err == nil && *field != "" {
			value, err = fieldOf(secret, value, *field)
			out.Value, out.ValueBase64 = string(value), base64.StdEncoding.EncodeToString(value)
		}
		if err != nil {
			return err
		}
		return show(k.App, out, value)
	})
}

// fieldsOf returns the fields of a JSON object, or nil for another value. A field that is no string keeps its JSON.
func fieldsOf(value []byte) map[string][]byte {
	var object map[string]json.RawMessage
	text, err := textfile.ToUTF8(value)
	if err != nil || json.Unmarshal(text, &object) != nil || object == nil {
		return nil
	}
	fields := map[string][]byte{}
	for name, raw := range object {
		fields[name] = raw
		if text := ""; json.Unmarshal(raw, &text) == nil {
			fields[name] = []byte(text)
		}
	}
	return fields
}

// fieldOf does not list the other fields in its error, because their names are part of the value.
func fieldOf(secret string, value []byte, name string) ([]byte, error) {
	fields := fieldsOf(value)
	if field, exists := fields[name]; exists {
		return field, nil
	}
	problem := fmt.Sprintf("the secret %s has no field %q", secret, name)
	if fields == nil {
		problem += ", because its value is not a JSON object"
	}
	return nil, &failure.Error{Code: hcp.CodeNotFound, Reason: "no_field", Message: problem, Hint: "check the field's name, or omit it"}
}

func confirmDestroy(k command.Kind, cmd *cobra.Command, run command.RunChange) command.RunChange {
	yes := command.ConfirmFlag(cmd)
	return func(ctx context.Context, refs []string, send command.SendChange) error {
		consequence := fmt.Sprintf("The value of version %s is destroyed. This cannot be undone, unlike delete-version.",
			cmd.Flag("version").Value)
		if err := k.App.Confirm(*yes, "secret destroy-version", refs, k.Noun, consequence); err != nil {
			return err
		}
		return run(ctx, refs, send)
	}
}
