package api

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"strings"
	"testing"
)

// exposedNames returns the types of the domain that a program can reach from the exported names of the public packages,
// and the constants of those types.
func exposedNames(domain *types.Package, public ...*types.Package) map[string]bool {
	e := exposure{domain: domain.Path(), names: map[string]bool{}, seen: map[types.Type]bool{}}
	for _, pkg := range public {
		for _, name := range pkg.Scope().Names() {
			e.visitExported(pkg.Scope().Lookup(name))
		}
	}
	// No signature shows these, but the client documents that its errors unwrap to *hcp.Error and answer hcp.IsCode.
	for _, name := range []string{"Error", "IsCode"} {
		e.names[name] = true
		e.visit(domain.Scope().Lookup(name).Type())
	}
	for _, name := range domain.Scope().Names() {
		if constant, ok := domain.Scope().Lookup(name).(*types.Const); ok {
			if named, ok := types.Unalias(constant.Type()).(*types.Named); ok && e.isInDomain(named) && e.names[named.Obj().Name()] {
				e.names[name] = true
			}
		}
	}
	return e.names
}

// exposure collects the names of the domain's types during a walk through other types.
type exposure struct {
	domain string // import path
	names  map[string]bool
	seen   map[types.Type]bool
}

func (e exposure) isInDomain(named *types.Named) bool {
	return named.Obj().Pkg() != nil && named.Obj().Pkg().Path() == e.domain
}

func (e exposure) visitExported(object types.Object) {
	if object.Exported() {
		e.visit(object.Type())
	}
}

func (e exposure) visit(t types.Type) {
	if e.seen[t] {
		return
	}
	e.seen[t] = true
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		if e.isInDomain(t) {
			e.names[t.Obj().Name()] = true
		}
		for argument := range t.TypeArgs().Types() {
			e.visit(argument)
		}
		for method := range t.Origin().Methods() {
			e.visitExported(method)
		}
		e.visit(t.Origin().Underlying())
	case *types.Struct:
		for field := range t.Fields() {
			if field.Exported() || field.Embedded() { // An unexported embedded type still promotes its fields.
				e.visit(field.Type())
			}
		}
	case *types.Interface:
		for method := range t.Methods() {
			e.visitExported(method)
		}
	case *types.Signature:
		e.visit(t.Params())
		e.visit(t.Results())
	case *types.Tuple:
		for variable := range t.Variables() {
			e.visit(variable.Type())
		}
	case *types.Map:
		e.visit(t.Key())
		e.visit(t.Elem())
	case interface{ Elem() types.Type }: // a pointer, slice, array or channel
		e.visit(t.Elem())
	}
}

// Import lets the packages of a goAPI import each other.
func (api goAPI) Import(path string) (*types.Package, error) { return api[path], nil }

// TestGoAPIRules pins which changes of the domain count.
func TestGoAPIRules(t *testing.T) {
	compile := func(from, to string) goAPI {
		api, fset := goAPI{}, token.NewFileSet()
		for _, pkg := range []struct{ path, source string }{
			{domainPath, `package hcp
				type VM struct { Name string; NICs []NIC; lease Lease }
				func (*VM) Stop() {}
				type NIC struct { MAC string }
				type Power string
				const Running Power = "running"
				type Error struct { Reason string }
				func IsCode() {}
				type Lease struct { Holder string }
				func Place() {}`},
			{v1Path, `package v1; import "` + domainPath + `"; type Start struct { Power hcp.Power; Force bool }`},
			{clientPath, `package client; import "` + domainPath + `"; func Get() (vm *hcp.VM) { return }`},
		} {
			file, err := parser.ParseFile(fset, pkg.path, strings.Replace(pkg.source, from, to, 1), 0)
			must(t, err)
			api[pkg.path], err = (&types.Config{Importer: api}).Check(pkg.path, fset, []*ast.File{file}, nil)
			must(t, err)
		}
		return api
	}
	for _, c := range []struct {
		name, from, to string
		incompatible   bool
	}{
		{"function of the client renamed", "Get", "Read", true},
		{"field of a request renamed", "Force", "Now", true},
		{"field of an exposed type renamed", "Name", "Title", true},
		{"method of an exposed type renamed", "Stop", "Halt", true},
		{"field of an indirectly exposed type renamed", "MAC", "Address", true},
		{"constant of an exposed type changed", `"running"`, `"on"`, true},
		{"field of the error renamed", "Reason", "Cause", true},
		{"field added to an exposed type", "MAC string", "MAC, IP string", false},
		{"field of a hidden type renamed", "Holder", "Owner", false},
		{"function of the domain renamed", "Place", "Schedule", false},
	} {
		if changes := incompatibleChanges(compile("", ""), compile(c.from, c.to)); (len(changes) > 0) != c.incompatible {
			t.Errorf("%s: got changes %q, want incompatible = %t", c.name, changes, c.incompatible)
		}
	}
}
