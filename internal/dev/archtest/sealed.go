package archtest

import (
	"bytes"
	"go/ast"
	"slices"
	"strconv"
	"strings"
)

// sealedFields are all struct fields with ciphertext. What is stored of them is listed by
// ListSealed of the store, so that a new data key seals it anew; an old key is dropped
// when nothing that is listed needs it, and what is not listed would be lost.
var sealedFields = []string{
	"domain/hcp/vm.go UserData",                       // SealedUserData
	"persistence/commit.go Sealed",                    // SealedSecret
	"domain/hcp/command.go Credentials",               // on its way to SealedSecret
	"internal/engine/resource/resource.go NewSecrets", // the same
	"persistence/seal.go Sealed",                      // what ListSealed answers
	"persistence/secrets/wraps.go Sealed",             // the data keys themselves
	"persistence/secrets/wraps.go stored",
}

// bytesColumns are migrations whose columns of bytes were looked at in the same way.
var bytesColumns = []string{"persistence/migrations/00001_foundation.sql"}

const sealedText = " may hold ciphertext: let the store's ListSealed and ReplaceSealed know it, " +
	"then name it in internal/dev/archtest/sealed.go"

func checkSealed(s source) (found []Violation) {
	if isTestCode(s.path) {
		return nil
	}
	ast.Inspect(s.file, func(n ast.Node) bool {
		t, isStruct := n.(*ast.StructType)
		if !isStruct {
			return true
		}
		for _, f := range t.Fields.List {
			if !mentionsSealed(f.Type) {
				continue
			}
			for _, name := range f.Names {
				if !slices.Contains(sealedFields, s.path+" "+name.Name) {
					found = append(found, Violation{"sealed", s.at(name.Pos()), "the field " + name.Name + sealedText})
				}
			}
		}
		return true
	})
	return found
}

// mentionsSealed finds the type in a field's, also behind a star or in a slice or map.
func mentionsSealed(e ast.Expr) (does bool) {
	ast.Inspect(e, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncType, *ast.InterfaceType, *ast.StructType:
			return false
		case *ast.Ident:
			does = does || n.Name == "Sealed"
		}
		return true
	})
	return does
}

func checkColumns(path string, raw []byte) (found []Violation) {
	if slices.Contains(bytesColumns, path) {
		return nil
	}
	for i, line := range bytes.Split(raw, []byte("\n")) {
		if words := strings.Fields(strings.ToLower(string(line))); len(words) > 0 && words[0] != "--" && slices.ContainsFunc(words, func(w string) bool { return strings.Trim(w, ",;()") == "bytea" }) {
			found = append(found, Violation{"sealed", path + ":" + strconv.Itoa(i+1), "a column of bytes" + sealedText})
		}
	}
	return found
}
