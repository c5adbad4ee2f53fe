//go:build unix

package cli

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"example.com/holdfast/cmd/holdfast/internal/cli/session"
)

// A treeLine describes a command and its subcommands.
type treeLine struct {
	Name     string     `json:"name"`
	Use      string     `json:"use"`
	Short    string     `json:"short"`
	Long     string     `json:"long,omitempty"`
	Example  string     `json:"example,omitempty"`
	Runs     bool       `json:"runs"` // not just a group of subcommands
	Flags    []flagLine `json:"flags"`
	Commands []treeLine `json:"commands"`
}

type flagLine struct {
	Name       string `json:"name"`
	Short      string `json:"short,omitempty"`
	Usage      string `json:"usage"`
	Type       string `json:"type"`
	Default    string `json:"default"`
	Persistent bool   `json:"persistent,omitempty"` // inherited by subcommands
}

// treeCommand prints the input for internal/tools/mandoc, which writes the manual
// pages. That is a separate module to keep its dependencies out of this one.
func treeCommand(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:    "tree",
		Short:  "Print all commands and their flags as JSON",
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			sess.PrintJSON(treeOfCommands(cmd.Root()))
			return nil
		},
	}
}

func treeOfCommands(c *cobra.Command) treeLine {
	l := treeLine{Name: c.Name(), Use: c.Use, Short: c.Short, Long: c.Long, Example: c.Example, Runs: c.Runnable(), Flags: []flagLine{}, Commands: []treeLine{}}
	add := func(persistent bool) func(*pflag.Flag) {
		return func(f *pflag.Flag) {
			if !f.Hidden && f.Name != "help" {
				l.Flags = append(l.Flags, flagLine{f.Name, f.Shorthand, f.Usage, f.Value.Type(), f.DefValue, persistent})
			}
		}
	}
	c.LocalNonPersistentFlags().VisitAll(add(false))
	c.PersistentFlags().VisitAll(add(true))
	for _, below := range c.Commands() {
		if below.IsAvailableCommand() {
			l.Commands = append(l.Commands, treeOfCommands(below))
		}
	}
	return l
}
