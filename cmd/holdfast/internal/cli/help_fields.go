//go:build unix

package cli

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/wire"
)

// expandFields replaces the placeholders in a help topic with the JSON fields of
// the types that the commands read and print.
func expandFields(topic string) string {
	message := reflect.TypeFor[wire.Message]()
	for placeholder, list := range map[string]func() string{
		"{message fields}": func() string { return listFields(message, nil) },
		"{flow fields}":    func() string { return listFields(reflect.TypeFor[wire.Flow](), wire.Fields(message)) },
		"{error fields}":   func() string { return listFields(reflect.TypeFor[session.ErrorLine](), nil) },
		"{note fields}":    func() string { return listFields(reflect.TypeFor[session.NoteLine](), nil) },
	} {
		if before, after, found := strings.Cut(topic, placeholder); found {
			topic = before + list() + after
		}
	}
	return topic
}

// listFields returns a table of the JSON fields of t and their doc tags. It
// leaves out the fields in except.
func listFields(t reflect.Type, except []wire.Field) string {
	var b strings.Builder
	for _, f := range wire.Fields(t) {
		if slices.ContainsFunc(except, func(other wire.Field) bool { return other.JSON == f.JSON }) {
			continue
		}
		doc := f.Tag.Get("doc")
		if f.Required {
			doc += "; required"
		}
		b.WriteString(display.Paragraph(fmt.Sprintf("  %-14s ", f.JSON), doc, helpWidth))
	}
	return strings.TrimSuffix(b.String(), "\n")
}
