//go:build unix

package cli

import (
	"embed"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

const rootHelp = `A durable JSON queue on plain files, SQLite, or Redis and Valkey.

Quick start:
  export HOLDFAST_STORE=./jobs
  holdfast init
  holdfast enqueue mail '{"to":"ada@example.com"}'
  holdfast work mail --until-complete -- cat
  holdfast status`

const helpWidth = 80 // columns

// Each topic has a summary line, a blank line and its text.
//
//go:embed topics/*.txt
var topics embed.FS

// addHelp adds the help topics and wraps flag descriptions.
func addHelp(root *cobra.Command) {
	files, err := topics.ReadDir("topics")
	must(err)
	for _, file := range files {
		text, err := topics.ReadFile("topics/" + file.Name())
		must(err)
		short, long, _ := strings.Cut(string(text), "\n\n")
		root.AddCommand(&cobra.Command{Use: strings.TrimSuffix(file.Name(), ".txt"), Short: short, Long: long})
	}
	root.SetUsageFunc(printUsage)
}

// printUsage prints the part of a command's help that follows its description.
//
// Cobra's SetUsageTemplate and SetVersionTemplate would link text/template,
// which calls methods by name. The linker then keeps every method of every
// type, and the program grows by 14 MB.
func printUsage(cmd *cobra.Command) error {
	var sections []string
	add := func(title, body string) {
		if body != "" {
			sections = append(sections, title+"\n"+strings.TrimRight(body, " \n"))
		}
	}
	synopsis := ""
	if cmd.Runnable() {
		synopsis += "  " + cmd.UseLine() + "\n"
	}
	if cmd.HasAvailableSubCommands() {
		synopsis += "  " + cmd.CommandPath() + " [command]\n"
	}
	add("Usage:", synopsis)
	if len(cmd.Aliases) > 0 {
		add("Aliases:", "  "+cmd.NameAndAliases())
	}
	add("Examples:", cmd.Example)
	groups := cmd.Groups()
	if len(groups) == 0 {
		groups = []*cobra.Group{{Title: "Available Commands:"}}
	}
	for _, group := range groups {
		add(group.Title, listCommands(cmd, func(c *cobra.Command) bool {
			return c.GroupID == group.ID && (c.IsAvailableCommand() || c.Name() == "help")
		}))
	}
	add("Flags:", cmd.LocalFlags().FlagUsagesWrapped(helpWidth))
	add("Global Flags:", cmd.InheritedFlags().FlagUsagesWrapped(helpWidth))
	add(`Help topics ("holdfast help TOPIC"):`, listCommands(cmd, (*cobra.Command).IsAdditionalHelpTopicCommand))
	if cmd.HasAvailableSubCommands() {
		sections = append(sections, `Use "`+cmd.CommandPath()+` [command] --help" for more information about a command.`)
	}
	_, err := fmt.Fprintln(cmd.OutOrStderr(), strings.Join(sections, "\n\n"))
	return err
}

// listCommands returns a line for each subcommand of cmd that include accepts.
func listCommands(cmd *cobra.Command, include func(*cobra.Command) bool) string {
	var lines strings.Builder
	for _, c := range cmd.Commands() {
		if include(c) {
			fmt.Fprintf(&lines, "  %-*s %s\n", c.NamePadding(), c.Name(), c.Short)
		}
	}
	return lines.String()
}
