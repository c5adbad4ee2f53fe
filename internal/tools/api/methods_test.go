package api

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/format"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// The engines get most methods of queue.Store from package core, where go doc
// cannot see them. Each engine therefore has a generated file that declares
// those methods with the comments of queue.Store.
const methodsFile = "methods.go"

func TestEnginesDeclareTheirMethods(t *testing.T) {
	methods := storeMethods(t)
	for _, dir := range []string{"v2", "engine/memory", "engine/redis", "engine/sqlite"} {
		dir = filepath.Join("../../..", dir)
		generated := generateMethods(t, dir, methods)
		file := filepath.Join(dir, methodsFile)
		if *update {
			if err := os.WriteFile(file, generated, 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if current, err := os.ReadFile(file); err != nil || !bytes.Equal(current, generated) {
			t.Errorf("%s is out of date; run make api", file)
		}
	}
}

func parse(t *testing.T, file string) *ast.File {
	t.Helper()
	f, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.ParseComments)
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// storeMethods returns the methods of the interface queue.Store.
func storeMethods(t *testing.T) []*ast.Field {
	for node := range ast.Preorder(parse(t, "../../../queue/store.go")) {
		if spec, ok := node.(*ast.TypeSpec); ok && spec.Name.Name == "Store" {
			return spec.Type.(*ast.InterfaceType).Methods.List
		}
	}
	t.Fatal("queue/store.go does not declare Store")
	return nil
}

// ownMethods returns the methods of *Store that the other files of dir declare.
func ownMethods(t *testing.T, dir string) map[string]bool {
	own := map[string]bool{}
	files, _ := filepath.Glob(filepath.Join(dir, "*.go"))
	for _, file := range files {
		if filepath.Base(file) == methodsFile || strings.HasSuffix(file, "_test.go") {
			continue
		}
		for _, decl := range parse(t, file).Decls {
			f, ok := decl.(*ast.FuncDecl)
			if ok && f.Recv != nil && types.ExprString(f.Recv.List[0].Type) == "*Store" {
				own[f.Name.Name] = true
			}
		}
	}
	return own
}

var (
	docLink   = regexp.MustCompile(`\[([A-Z])`)
	queueType = regexp.MustCompile(`(^|[ *\]]|\.\.\.)([A-Z])`)
)

func generateMethods(t *testing.T, dir string, methods []*ast.Field) []byte {
	store := parse(t, filepath.Join(dir, "store.go"))
	var b bytes.Buffer
	b.WriteString("// Code generated from queue/store.go by \"make api\". DO NOT EDIT.\n\n")
	if len(store.Comments) > 0 && strings.HasPrefix(store.Comments[0].List[0].Text, "//go:build") {
		fmt.Fprintf(&b, "%s\n\n", store.Comments[0].List[0].Text)
	}
	fmt.Fprintf(&b, "package %s\n\n", store.Name.Name)
	fmt.Fprintf(&b, "import (\n\"context\"\n\"time\"\n\n%q\n)\n", module+"queue")

	own := ownMethods(t, dir)
	for _, m := range methods {
		name, signature := m.Names[0].Name, m.Type.(*ast.FuncType)
		if own[name] {
			continue
		}
		b.WriteString("\n")
		for _, line := range m.Doc.List {
			b.WriteString(docLink.ReplaceAllString(line.Text, "[queue.$1") + "\n")
		}
		params, args := fieldList(signature.Params)
		results, _ := fieldList(signature.Results)
		fmt.Fprintf(&b, "func (s *Store) %s(%s) (%s) {\n", name, params, results)
		fmt.Fprintf(&b, "return s.operations.%s(%s)\n}\n", name, args)
	}
	source, err := format.Source(b.Bytes())
	if err != nil {
		t.Fatal(err)
	}
	return source
}

// fieldList returns parameters as another package declares them, and as the
// arguments of a call.
func fieldList(list *ast.FieldList) (declaration, arguments string) {
	var declared, args []string
	for _, field := range list.List {
		var names []string
		for _, name := range field.Names {
			if name.Name == "queue" { // it would hide the package
				names = append(names, "queueName")
			} else {
				names = append(names, name.Name)
			}
		}
		typ := queueType.ReplaceAllString(types.ExprString(field.Type), "${1}queue.$2")
		declared = append(declared, strings.Join(names, ", ")+" "+typ)
		args = append(args, names...)
		if _, variadic := field.Type.(*ast.Ellipsis); variadic {
			args[len(args)-1] += "..."
		}
	}
	return strings.Join(declared, ", "), strings.Join(args, ", ")
}
