package api

import (
	"flag"
	"fmt"
	"go/types"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/tools/go/packages"
	"golang.org/x/tools/go/types/typeutil"
)

var update = flag.Bool("update", false, "rewrite the listings")

const module = "example.com/holdfast/"

func TestExportedAPI(t *testing.T) {
	unused, _ := filepath.Glob("../../../api/*.txt")
	for _, p := range publicPackages(t) {
		file := "../../../api/" + strings.ReplaceAll(strings.TrimPrefix(p.PkgPath, module), "/", "-") + ".txt"
		unused = slices.DeleteFunc(unused, func(f string) bool { return f == file })
		got := list(p.Types)
		if *update {
			if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		want, err := os.ReadFile(file)
		if err != nil {
			t.Error(err)
		} else if diff := cmp.Diff(string(want), got); diff != "" {
			t.Errorf("%s changed; if intended, run make api and update CHANGELOG.md:\n%s", p.PkgPath, diff)
		}
	}
	if len(unused) > 0 {
		t.Errorf("listings without a package: %q", unused)
	}
}

var loaded []*packages.Package

// publicPackages returns the packages that other modules can import.
func publicPackages(t *testing.T) []*packages.Package {
	if loaded != nil {
		return loaded
	}
	var public []string
	for _, p := range load(t, packages.NeedFiles, module+"...") {
		if p.Name == "main" || strings.Contains(p.PkgPath, "/internal/") || strings.Contains(p.PkgPath, "/examples/") {
			continue
		}
		public = append(public, p.PkgPath)
	}
	loaded = load(t, packages.NeedTypes, public...)
	return loaded
}

func load(t *testing.T, mode packages.LoadMode, patterns ...string) []*packages.Package {
	t.Helper()
	pkgs, err := packages.Load(&packages.Config{
		Mode: mode | packages.NeedName,
		Dir:  "../../..",
		Env:  append(os.Environ(), "GOOS=linux", "GOARCH=amd64"),
	}, patterns...)
	if err != nil || packages.PrintErrors(pkgs) > 0 {
		t.Fatalf("loading %q: %v", patterns, err)
	}
	// The test cache tracks only the files that this process accesses.
	for _, p := range pkgs {
		if len(p.GoFiles) > 0 {
			os.ReadDir(filepath.Dir(p.GoFiles[0]))
		}
	}
	return pkgs
}

// list returns one sorted line for each exported name, field and method of p.
func list(p *types.Package) string {
	qualify := func(other *types.Package) string {
		if other == p {
			return ""
		}
		return other.Name()
	}
	var lines []string
	add := func(format string, args ...any) {
		lines = append(lines, strings.TrimSpace(fmt.Sprintf(format, args...))+"\n")
	}
	for _, name := range p.Scope().Names() {
		obj := p.Scope().Lookup(name)
		if !obj.Exported() {
			continue
		}
		decl := types.ObjectString(obj, qualify)
		switch obj := obj.(type) {
		case *types.Const:
			decl += " = " + obj.Val().ExactString()
		case *types.TypeName:
			decl, _, _ = strings.Cut(decl, "{")
			if s, ok := obj.Type().Underlying().(*types.Struct); ok {
				for i := range s.NumFields() {
					if s.Field(i).Exported() {
						add("type %s, %s %s", name, types.ObjectString(s.Field(i), qualify), s.Tag(i))
					}
				}
			}
			for _, m := range typeutil.IntuitiveMethodSet(obj.Type(), nil) {
				// An unexported method prevents others from implementing an interface.
				if m.Obj().Exported() || types.IsInterface(obj.Type()) {
					add("%s", types.SelectionString(m, qualify))
				}
			}
		}
		add("%s", decl)
	}
	slices.Sort(lines)
	return strings.Join(lines, "")
}
