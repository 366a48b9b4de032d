package commands

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/google/uuid"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// partBytes keeps a request, in base64, below the default limit of 1 MiB.
const partBytes = 512 << 10

func deployCommand(k command.Kind) *cobra.Command {
	cmd := &cobra.Command{
		Use: "deploy FOLDER", Short: "Pack a folder, and create or update a function with it", Args: k.App.WantArgs(1, 1, "folder"),
		Long: "Pack a folder, upload it as a function source, and create or update the function. An update keeps the settings that " +
			"are not given. The folder must have all dependencies. It is packed without .git, .venv, __pycache__ and what " +
			ignoreFile + " lists. The subnet can be omitted if the project has only one.",
		Example: command.Examples(command.Example("Deploy a function with the folder's name", "function deploy ./hello --runtime python"),
			command.Example("Run it for each message of a queue", "function deploy ./hello --name resize --runtime python --queue images")),
	}
	k.Fields = slices.DeleteFunc(slices.Clone(k.Fields), func(f v1.KindField) bool { return f.Name == "source" })
	for i := range k.Fields {
		k.Fields[i].Required, k.Fields[i].Immutable = false, false
	}
	k.AddFieldFlags(cmd)
	name := cmd.Flags().String("name", "", "name of the function; defaults to that of the folder")
	cmd.Flags().StringArrayP("label", "l", nil, "label to set, as key=value (repeatable)")
	k.App.AddWaitFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if _, err := k.Body(cmd); err != nil {
			return err
		}
		archive, packErr := pack(args[0])
		folder, err := filepath.Abs(args[0])
		if err := cmp.Or(packErr, err); err != nil {
			return err
		}
		if *name == "" && cmd.Flags().Changed("name") {
			return failure.Usage("empty_value", "--name is empty; omit it to use the folder's name")
		}
		return deploy(cmd, k, cmp.Or(*name, filepath.Base(folder)), archive)
	}
	return cmd
}

// deploy ends in the generic create or update, to which it passes its flags.
func deploy(cmd *cobra.Command, k command.Kind, name string, archive []byte) error {
	ctx := cmd.Context()
	functions, err := k.Resources(name)
	if err != nil {
		return err
	}
	present, _, err := functions.Get(ctx, name)
	verb, values := "update", map[string]string{}
	switch {
	case hcp.IsCode(err, hcp.CodeNotFound):
		verb = "create"
		if !cmd.Flags().Changed("runtime") {
			return failure.Usage("missing_flag", "a new function requires --runtime; hcpctl function-runtime list shows them")
		}
	case err != nil:
		return k.App.About(k.Name, name, "").Failed(err)
	case present.ObservedGeneration == 0 && present.State == hcp.ResourceError:
		return failure.Usage("wrong_lifecycle", "the create of function %s has failed; read its logs, delete it, and deploy it again", name)
	}
	if values["subnet"], err = subnetOf(ctx, k.App, cmd.Flag("subnet"), textOf(present, "subnet")); err != nil {
		return err
	}
	if values["source"], err = upload(ctx, k.App, name, textOf(present, "source"), archive); err != nil || values["source"] == "" {
		return err
	}
	generic, _, err := cmd.Parent().Find([]string{verb})
	if err != nil {
		return err
	}
	if verb == "update" {
		delete(values, "subnet")
	}
	for flag, value := range values {
		err = cmp.Or(err, generic.Flags().Set(flag, value))
	}
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		items := []string{f.Value.String()}
		if list, isList := f.Value.(pflag.SliceValue); isList {
			items = list.GetSlice()
		}
		for _, item := range items {
			if f.Changed && f.Name != "name" && f.Name != "subnet" && generic.Flags().Lookup(f.Name) != nil {
				err = cmp.Or(err, generic.Flags().Set(f.Name, item))
			}
		}
	})
	if err != nil {
		return err
	}
	generic.SetContext(ctx)
	return generic.RunE(generic, []string{name})
}

func textOf(r v1.Resource, field string) string {
	text, _ := r.Fields[field].(string)
	return text
}

// subnetOf returns the subnet for a new function. present is that of an existing one, which the flag must not contradict.
func subnetOf(ctx context.Context, a *command.App, flag *pflag.Flag, present string) (string, error) {
	subnets, _ := a.Kind("subnet")
	if flag.Changed {
		given, err := subnets.Get(ctx, flag.Value.String())
		if err == nil && present != "" && given.ID != present {
			err = failure.Usage("immutable", "the function is on another subnet, which cannot change; choose another --name, or delete it")
		}
		return given.ID, err
	}
	if present != "" {
		return present, nil
	}
	all, err := subnets.List(ctx, client.ListResources{}, 2)
	if err != nil {
		return "", a.About("subnet", "", "list").Failed(err)
	}
	if len(all) != 1 {
		return "", failure.Usage("missing_flag", "a new function requires --subnet unless the project has exactly one; see hcpctl subnet list")
	}
	return all[0].ID, nil
}

// upload returns the ID of a source that has the archive, which is the present one if that has it. A dry run may return none.
func upload(ctx context.Context, a *command.App, function, present string, archive []byte) (string, error) {
	k, _ := a.Kind("function-source")
	sum := sha256.Sum256(archive)
	if present != "" {
		if source, err := k.Get(ctx, present); err != nil || textOf(source, "sha256") == hex.EncodeToString(sum[:]) {
			return present, err
		}
	}
	if a.IsDryRun {
		a.Note("A dry run uploads nothing. The folder has %d bytes when packed, and would become a new revision.", len(archive))
		return present, nil
	}
	sources, err := k.Resources(function)
	if err != nil {
		return "", err
	}
	id := ""
	for offset := 0; offset < len(archive) && err == nil; offset += partBytes {
		part := base64.StdEncoding.EncodeToString(archive[offset:min(offset+partBytes, len(archive))])
		if offset > 0 {
			_, err = sources.DoWith(ctx, id, "append", map[string]any{"offset": offset, "archive_base64": part})
			continue
		}
		var created command.ResourceResult
		created, err = sources.Create(ctx, map[string]any{
			"name":           fmt.Sprintf("source-%.13s", uuid.NewString()),
			"description":    "Uploaded for function " + function,
			"labels":         map[string]string{k.ReservedLabel: "true"},
			"total_bytes":    len(archive),
			"archive_base64": part,
		})
		id = created.Resource.ID
	}
	if err != nil {
		return "", a.About(k.Name, "", "create").Failed(err)
	}
	return id, nil
}
