//go:build unix

package session

import (
	"github.com/spf13/pflag"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
)

// NotEmpty refuses the named flags if they are given with an empty value, which
// usually comes from an unset shell variable.
func NotEmpty(flags *pflag.FlagSet, names ...string) error {
	for _, name := range names {
		if flags.Changed(name) && flags.Lookup(name).Value.String() == "" {
			return clierr.Usagef("--%s is empty: give a value or leave the flag out", name)
		}
	}
	return nil
}
