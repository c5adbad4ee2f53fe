//go:build unix

package session

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
)

// Suggest returns a command that a shell can run as printed:
//
//	sess.Suggest("holdfast show %s %s --generation %s {store}", name, id, generation)
//
// Each %s takes a string or a []string and is quoted. After a long flag it is
// that flag's value, and the flag is dropped if the value is empty. Any other %s
// is an operand. If an operand starts with a dash, all of them move behind "--".
// {store} expands to the flags that select the session's store.
func (sess *Session) Suggest(template string, values ...any) string {
	var inOrder, options, operands []string
	add := func(to *[]string, words ...string) {
		inOrder = append(inOrder, words...)
		*to = append(*to, words...)
	}
	next := func() []string {
		v := values[0]
		values = values[1:]
		if s, ok := v.(string); ok {
			return slices.DeleteFunc([]string{s}, func(s string) bool { return s == "" })
		}
		return v.([]string)
	}
	dashed := false
	for words := strings.Fields(template); len(words) > 0; words = words[1:] {
		switch word := words[0]; {
		case word == "{store}":
			add(&options, sess.StoreFlags())
		case strings.HasPrefix(word, "--") && len(words) > 1 && strings.Contains(words[1], "%s"):
			words = words[1:]
			for _, v := range next() {
				add(&options, word, display.ShellQuote(strings.Replace(words[0], "%s", v, 1)))
			}
		case strings.Contains(word, "%s"):
			for _, v := range next() {
				v = strings.Replace(word, "%s", v, 1)
				dashed = dashed || strings.HasPrefix(v, "-")
				add(&operands, display.ShellQuote(v))
			}
		default:
			add(&options, word)
		}
	}
	if dashed {
		inOrder = slices.Concat(options, []string{"--"}, operands)
	}
	return strings.Join(inOrder, " ")
}

// Repeat suggests the running command again, with its flags and the given
// operands. set lists the names and values of flags to change.
func (sess *Session) Repeat(operands []string, set ...string) string {
	template := sess.Command + " %s"
	values := []any{operands}
	add := func(name string, value ...string) {
		template += " --" + name + " %s"
		values = append(values, value)
	}
	skip := []string{"store", "dir", "allow-unsafe-root"}
	for pair := range slices.Chunk(set, 2) {
		add(pair[0], pair[1])
		skip = append(skip, pair[0])
	}
	sess.Flags.Visit(func(f *pflag.Flag) {
		switch list, isList := f.Value.(pflag.SliceValue); {
		case slices.Contains(skip, f.Name):
		case isList:
			add(f.Name, list.GetSlice()...)
		case f.Value.Type() != "bool":
			add(f.Name, f.Value.String())
		case f.Value.String() == "true":
			template += " --" + f.Name
		}
	})
	return sess.Suggest(template+" {store}", values...)
}

// StoreFlags returns the flags that select the store, without any password.
func (sess *Session) StoreFlags() string {
	flag := "--store "
	where := display.ShellQuote(sess.Location())
	switch raw := sess.URL.Raw(); {
	case sess.IsFile() && (sess.DirFlag != "" || sess.StoreFlag+sess.Env("HOLDFAST_STORE") == ""):
		flag = "--dir "
		where = display.ShellQuote(cmp.Or(sess.Dir, "."))
	case !sess.IsFile() && raw != sess.Location() && raw == sess.Env("HOLDFAST_STORE"):
		where = `"$HOLDFAST_STORE"`
	}
	if sess.AllowUnsafeRoot && sess.IsFile() {
		where += " --allow-unsafe-root"
	}
	return flag + where
}

var detailName = regexp.MustCompile(`\{(dir|queue|id|generation|name|namespace)\}`)

// NextCommand returns the command to suggest for an error, or "".
func (sess *Session) NextCommand(k clierr.Kind, f clierr.Details) string {
	switch {
	case f.External:
		return ""
	case f.Run != "":
		return f.Run
	case sess.Command == "holdfast verify" && strings.HasPrefix(k.Next, sess.Command),
		!sess.IsFile() && k.FileOnly():
		return ""
	}
	details := map[string]string{
		"{dir}": cmp.Or(sess.Dir, "."), "{queue}": f.Queue, "{id}": f.ID, "{generation}": f.Generation,
		"{name}": f.FailedName, "{namespace}": f.Namespace,
	}
	var values []any
	for _, name := range detailName.FindAllString(k.Next, -1) {
		if details[name] == "" && name != "{namespace}" && name != "{generation}" {
			return sess.Suggest(clierr.FallbackCommand)
		}
		values = append(values, details[name])
	}
	template := strings.Replace(k.Next, "{command}", cmp.Or(sess.Command, "holdfast"), 1)
	return sess.Suggest(detailName.ReplaceAllString(template, "%s"), values...)
}
