package commands

import (
	"context"
	"encoding/base64"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
	"github.com/lotuscloud/hcp/internal/text/textfile"
)

// maxCiphertext leaves room for base64, and for a file that PowerShell has written in UTF-16.
const maxCiphertext = 4 * command.MaxExact

// use is the work of a command that takes the name of one key or secret.
type use func(ctx context.Context, p *client.Project, ref string) error

func useCommand(k command.Kind, name, short string, examples ...command.ExampleLine) *cobra.Command {
	return &cobra.Command{
		Use: name + " " + strings.ToUpper(k.Name), Short: short, Example: command.Examples(examples...),
		Args: k.App.WantArgs(1, 1, k.Noun), ValidArgsFunction: k.App.CompleteOne(k.Names),
	}
}

// running completes a command of useCommand.
func running(k command.Kind, cmd *cobra.Command, run use) *cobra.Command {
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		p, err := k.App.ProjectFor(args[0])
		if err == nil {
			err = run(cmd.Context(), p, args[0])
		}
		if _, isVerdict := err.(command.Verdict); err == nil || isVerdict {
			return err
		}
		return k.App.About(k.Name, args[0], cmd.Name()).Failed(err)
	}
	return cmd
}

// dataFlag adds --file, and returns the function that reads its bytes as base64.
func dataFlag(a *command.App, cmd *cobra.Command, what string) func() (string, error) {
	path := cmd.Flags().StringP("file", "f", "-", "file with "+what+" of at most 64 KiB, or - for standard input")
	return func() (string, error) {
		raw, err := a.ReadExact("file", *path, command.MaxExact)
		return base64.StdEncoding.EncodeToString(raw), err
	}
}

// associatedFlag adds --associated-data, and returns the function that gives it as base64.
func associatedFlag(cmd *cobra.Command) func() string {
	text := cmd.Flags().String("associated-data", "", "text that is not secret, and must be the same to encrypt and to decrypt")
	return func() string { return base64.StdEncoding.EncodeToString([]byte(*text)) }
}

// ciphertextFlags adds the flags of a decryption, and returns the function that reads its request.
func ciphertextFlags(a *command.App, cmd *cobra.Command) func() (v1.Decrypt, error) {
	path, associated := cmd.Flags().StringP("file", "f", "-", "file with the ciphertext, or - for standard input"), associatedFlag(cmd)
	return func() (v1.Decrypt, error) {
		ciphertext, err := readLine(a, "file", *path)
		return v1.Decrypt{Ciphertext: ciphertext, AssociatedData: associated()}, err
	}
}

// readLine reads a ciphertext or a signature, without the white space around it.
func readLine(a *command.App, flag, path string) (string, error) {
	raw, err := a.ReadExact(flag, path, maxCiphertext)
	if err != nil {
		return "", err
	}
	if raw, err = textfile.Decode(raw); err != nil {
		return "", failure.Usage("unreadable", "--%s must be text of the form vault:vVERSION:BASE64: %v", flag, err)
	}
	return strings.TrimSpace(string(raw)), nil
}

func encryptCommand(k command.Kind) *cobra.Command {
	cmd := useCommand(k, "encrypt", "Encrypt data with a key",
		k.ExampleFor("Encrypt a file", "encrypt", "--file ./token.txt > token.enc"),
		k.ExampleFor("Encrypt standard input for one purpose", "encrypt", "--associated-data customer-17"))
	read, associated := dataFlag(k.App, cmd, "the plaintext"), associatedFlag(cmd)
	return running(k, cmd, func(ctx context.Context, p *client.Project, key string) error {
		plaintext, err := read()
		if err != nil {
			return err
		}
		out, err := p.Encrypt(ctx, key, v1.Encrypt{Plaintext: plaintext, AssociatedData: associated()})
		if err != nil {
			return err
		}
		return show(k.App, out, []byte(out.Ciphertext+"\n"))
	})
}

func decryptCommand(k command.Kind) *cobra.Command {
	cmd := useCommand(k, "decrypt", "Decrypt what a key has encrypted",
		k.ExampleFor("Write the exact plaintext to a file", "decrypt", "--file ./token.enc > token.txt"),
		k.ExampleFor("Decrypt standard input, and print the plaintext in base64", "decrypt", "--jq .plaintext"))
	read := ciphertextFlags(k.App, cmd)
	return running(k, cmd, func(ctx context.Context, p *client.Project, key string) error {
		in, err := read()
		if err != nil {
			return err
		}
		out, err := p.Decrypt(ctx, key, in)
		if err != nil {
			return err
		}
		plaintext, err := base64.StdEncoding.DecodeString(out.Plaintext)
		if err != nil {
			return err
		}
		return show(k.App, out, plaintext)
	})
}

func rewrapCommand(k command.Kind) *cobra.Command {
	cmd := useCommand(k, "rewrap", "Encrypt a ciphertext again with the key's latest version",
		k.ExampleFor("Rewrap a file after a rotation", "rewrap", "--file ./token.enc > token.new"),
		k.ExampleFor("Rewrap standard input, and also print the version", "rewrap", "-o json"))
	read := ciphertextFlags(k.App, cmd)
	return running(k, cmd, func(ctx context.Context, p *client.Project, key string) error {
		in, err := read()
		if err != nil {
			return err
		}
		out, err := p.Rewrap(ctx, key, in)
		if err != nil {
			return err
		}
		return show(k.App, out, []byte(out.Ciphertext+"\n"))
	})
}

var dataKeyListing = command.Listing[v1.DataKey]{
	Noun: "data keys", Name: func(d v1.DataKey) string { return d.Ciphertext },
	Columns: []command.Column[v1.DataKey]{
		{Head: "CIPHERTEXT", Keep: true, Cell: func(_ *command.App, d v1.DataKey) string { return d.Ciphertext }},
		{Head: "PLAINTEXT", Keep: true, Cell: func(_ *command.App, d v1.DataKey) string { return d.Plaintext }},
	},
}

func dataKeyCommand(k command.Kind) *cobra.Command {
	cmd := useCommand(k, "data-key", "Generate a data key, and encrypt it with a key",
		k.ExampleFor("Print a data key in base64, and its ciphertext", "data-key", "-o json"),
		k.ExampleFor("Print only the ciphertext, for a later decrypt", "data-key", "--without-plaintext -o name"))
	var in v1.GenerateDataKey
	cmd.Flags().IntVar(&in.Bits, "bits", 256, "size of the data key (one of 128, 256, 512)")
	cmd.Flags().BoolVar(&in.WithoutPlaintext, "without-plaintext", false, "print only the encrypted data key")
	associated := associatedFlag(cmd)
	return running(k, cmd, func(ctx context.Context, p *client.Project, key string) error {
		in.AssociatedData = associated()
		out, err := p.GenerateDataKey(ctx, key, in)
		if err != nil {
			return err
		}
		return command.ShowOne(k.App, dataKeyListing, out)
	})
}

func signCommand(k command.Kind) *cobra.Command {
	cmd := useCommand(k, "sign", "Sign a message with a key",
		k.ExampleFor("Sign a file", "sign", "--file ./SHA256SUMS > SHA256SUMS.sig"),
		k.ExampleFor("Sign standard input, and also print the version", "sign", "-o json"))
	read := dataFlag(k.App, cmd, "the message")
	return running(k, cmd, func(ctx context.Context, p *client.Project, key string) error {
		message, err := read()
		if err != nil {
			return err
		}
		out, err := p.Sign(ctx, key, v1.Sign{Message: message})
		if err != nil {
			return err
		}
		return show(k.App, out, []byte(out.Signature+"\n"))
	})
}

func verifyCommand(k command.Kind) *cobra.Command {
	cmd := useCommand(k, "verify", "Verify a signature of a key",
		k.ExampleFor("Verify a file", "verify", "--file ./SHA256SUMS --signature ./SHA256SUMS.sig"),
		k.ExampleFor("Verify standard input", "verify", "--signature ./SHA256SUMS.sig"))
	cmd.Long = cmd.Short + ". If the signature does not match, the exit code is 1."
	read := dataFlag(k.App, cmd, "the message")
	signature := cmd.Flags().String("signature", "", "the signature, a file, or - for standard input (required)")
	return running(k, cmd, func(ctx context.Context, p *client.Project, key string) (err error) {
		in := v1.VerifySignature{Signature: strings.TrimSpace(*signature)}
		switch {
		case in.Signature == "":
			return failure.Usage("missing_flag", "%s requires --signature", cmd.CommandPath())
		case in.Signature == "-" && cmd.Flag("file").Value.String() == "-":
			return failure.Usage("conflicting_flags", "only one of --file and --signature can read standard input; use a file for the other")
		case !strings.HasPrefix(in.Signature, "vault:"):
			if in.Signature, err = readLine(k.App, "signature", *signature); err != nil {
				return err
			}
		}
		if in.Message, err = read(); err != nil {
			return err
		}
		out, err := p.VerifySignature(ctx, key, in)
		if err != nil {
			return err
		}
		return showValidity(k.App, out)
	})
}

func showValidity(a *command.App, out v1.SignatureValidity) error {
	if out.Valid {
		return show(a, out, []byte("The signature is valid.\n"))
	}
	if err := show(a, out, []byte("The signature is NOT valid for this message and key.\n")); err != nil {
		return err
	}
	return command.Verdict(hcp.ExitFailed)
}

var versionListing = command.Listing[v1.KeyVersion]{
	Noun: "versions", Name: func(v v1.KeyVersion) string { return strconv.Itoa(v.Version) },
	Columns: []command.Column[v1.KeyVersion]{
		{Head: "VERSION", Keep: true, Cell: func(_ *command.App, v v1.KeyVersion) string { return strconv.Itoa(v.Version) }},
		{Head: "AGE", Keep: true, Cell: func(a *command.App, v v1.KeyVersion) string { return a.When(v.CreatedAt) }},
	},
}

func versionsCommand(k command.Kind) *cobra.Command {
	cmd := useCommand(k, "versions", "List the versions of a key, oldest first",
		k.ExampleFor("List the versions", "versions"),
		k.ExampleFor("Print the latest public key of a signing key", "versions", "--jq '.versions[-1].public_key'"))
	return running(k, cmd, func(ctx context.Context, p *client.Project, key string) error {
		out, err := p.KeyVersions(ctx, key)
		switch {
		case err != nil:
			return err
		case k.App.IsDocument():
			return k.App.PrintDocument(out)
		}
		return command.ShowMany(k.App, versionListing, out.Versions)
	})
}
