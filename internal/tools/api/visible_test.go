package api

import (
	"fmt"
	"go/token"
	"go/types"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/types/typeutil"
)

// forThisModule lists the exported names that serve other packages of this
// module, and may therefore use its internal types.
var forThisModule = []string{"Store.Transfer", "Store.Maintenance", "VerifyDir"}

func TestGoDocShowsTheWholeAPI(t *testing.T) {
	for _, p := range publicPackages(t) {
		for _, problem := range hiddenFromGoDoc(p.Types) {
			name, _, _ := strings.Cut(problem, " ")
			if !slices.Contains(forThisModule, name) {
				t.Errorf("%s: %s", p.PkgPath, problem)
			}
		}
	}
}

func TestHiddenAPIIsReported(t *testing.T) {
	internal := types.NewPackage(module+"internal/core", "core")
	field := types.NewField(token.NoPos, internal, "Field", types.Typ[types.Int], false)
	hidden := types.NewNamed(types.NewTypeName(token.NoPos, internal, "Hidden", nil), types.NewStruct([]*types.Var{field}, nil), nil)
	receiver := types.NewParam(token.NoPos, internal, "", hidden)
	hidden.AddMethod(types.NewFunc(token.NoPos, internal, "Method", types.NewSignatureType(receiver, nil, nil, nil, nil, false)))

	p := types.NewPackage(module+"public", "public")
	declare := func(name string) *types.TypeName {
		obj := types.NewTypeName(token.NoPos, p, name, nil)
		p.Scope().Insert(obj)
		return obj
	}
	types.NewAlias(declare("Alias"), hidden)
	types.NewNamed(declare("Store"), types.NewStruct([]*types.Var{types.NewField(token.NoPos, p, "hidden", hidden, true)}, nil), nil)
	p.Scope().Insert(types.NewVar(token.NoPos, p, "List", types.NewSlice(hidden)))

	var got []string
	for _, problem := range hiddenFromGoDoc(p) {
		name, _, _ := strings.Cut(problem, " ")
		got = append(got, name)
	}
	if want := []string{"Alias", "List", "Store.Field", "Store.Method"}; !slices.Equal(got, want) {
		t.Errorf("got problems with %q, want %q", got, want)
	}
}

// hiddenFromGoDoc describes what a user of p can use but cannot look up: a type
// that is internal or unexported, and the members that are promoted from one.
func hiddenFromGoDoc(p *types.Package) (problems []string) {
	check := func(name string, t types.Type) {
		for _, named := range mentioned(t) {
			if !documented(named) {
				problems = append(problems, fmt.Sprintf("%s uses %s, which go doc does not show", name, named))
			}
		}
	}
	for _, name := range p.Scope().Names() {
		obj := p.Scope().Lookup(name)
		if !obj.Exported() {
			continue
		}
		if t, ok := obj.(*types.TypeName); !ok || t.IsAlias() {
			check(name, obj.Type())
			continue
		}
		check(name, obj.Type().Underlying())
		for _, field := range promotedFields(obj.Type()) {
			problems = append(problems, fmt.Sprintf("%s.%s is promoted from an unexported field", name, field))
		}
		for _, m := range typeutil.IntuitiveMethodSet(obj.Type(), nil) {
			if !m.Obj().Exported() {
				continue
			}
			check(name+"."+m.Obj().Name(), m.Obj().Type())
			if promotedInvisibly(obj.Type(), m) {
				problems = append(problems, fmt.Sprintf("%s.%s is promoted from another package", name, m.Obj().Name()))
			}
		}
	}
	return problems
}

func documented(t *types.Named) bool {
	obj := t.Obj()
	return obj.Pkg() == nil || obj.Exported() && !strings.Contains(obj.Pkg().Path(), "/internal/")
}

// promotedInvisibly reports whether t gets m from another package through an
// embedded field that go doc omits.
func promotedInvisibly(t types.Type, m *types.Selection) bool {
	s, ok := t.Underlying().(*types.Struct)
	if !ok || len(m.Index()) == 1 {
		return false
	}
	embedded := s.Field(m.Index()[0])
	return !embedded.Exported() && m.Obj().Pkg() != embedded.Pkg()
}

// promotedFields returns the exported fields of t's unexported embedded structs.
func promotedFields(t types.Type) (names []string) {
	s, ok := t.Underlying().(*types.Struct)
	if !ok {
		return nil
	}
	for embedded := range s.Fields() {
		if !embedded.Embedded() || embedded.Exported() {
			continue
		}
		inner := embedded.Type()
		if pointer, ok := inner.(*types.Pointer); ok {
			inner = pointer.Elem()
		}
		if fields, ok := inner.Underlying().(*types.Struct); ok {
			for field := range fields.Fields() {
				if field.Exported() {
					names = append(names, field.Name())
				}
			}
		}
	}
	return names
}

// mentioned returns the named types in the exported parts of t.
func mentioned(t types.Type) (list []*types.Named) {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		list = append(list, t)
		for argument := range t.TypeArgs().Types() {
			list = append(list, mentioned(argument)...)
		}
	case *types.Map:
		list = append(mentioned(t.Key()), mentioned(t.Elem())...)
	case interface{ Elem() types.Type }: // a pointer, slice, array or channel
		list = mentioned(t.Elem())
	case *types.Signature:
		list = append(mentioned(t.Params()), mentioned(t.Results())...)
	case *types.Tuple:
		for v := range t.Variables() {
			list = append(list, mentioned(v.Type())...)
		}
	case *types.Struct:
		for field := range t.Fields() {
			if field.Exported() {
				list = append(list, mentioned(field.Type())...)
			}
		}
	}
	return list
}
