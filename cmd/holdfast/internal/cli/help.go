//go:build unix

package cli

import (
	"embed"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

const quickStart = `  export HOLDFAST_STORE=./jobs && holdfast init
  holdfast enqueue mail '{"to":"ada@example.com"}'
  holdfast work mail --until-complete -- cat`

// everyday lists the commands of the main help, each with the tasks for which a
// new user needs it. The main help must fit on a screen of 24 lines.
var everyday = []struct{ command, task string }{
	{"init", "Create a store"},
	{"enqueue", "Add a message to a queue, to run now or after a --delay"},
	{"work", "Run a command for each message"},
	{"status", "Count the messages in each queue"},
	{"ls", "List messages; the failed ones with --state failed"},
	{"show", "Show a message and why it waits or failed"},
	{"reprocess", "Retry failed messages"},
	{"cancel", "Cancel pending or processing messages"},
	{"periodic", "Enqueue messages on a schedule"},
	{"set", "Limit a queue's rate, concurrency or size, or set its retention"},
	{"pause", `Stop delivering a queue's messages until "holdfast resume"`},
	{"backup", `Back up a running store, for "holdfast restore"`},
}

const moreHelp = `"holdfast COMMAND --help" explains a command. "holdfast help commands" lists the
rest: the dashboard, health checks, repairs, and settling messages by hand.`

const helpWidth = 80 // columns

// Each topic has a summary line, a blank line and its text. The text may have
// the placeholders of expandFields.
//
//go:embed topics/*.txt
var topics embed.FS

// addHelp adds the help topics and wraps flag descriptions.
func addHelp(root *cobra.Command) {
	commands := &cobra.Command{Use: "commands", Short: "All commands and help topics"}
	commands.SetHelpFunc(func(cmd *cobra.Command, _ []string) { fmt.Fprintln(cmd.OutOrStdout(), usage(root)) })
	root.AddCommand(commands)
	files, err := topics.ReadDir("topics")
	must(err)
	for _, file := range files {
		text, err := topics.ReadFile("topics/" + file.Name())
		must(err)
		short, long, _ := strings.Cut(string(text), "\n\n")
		root.AddCommand(&cobra.Command{Use: strings.TrimSuffix(file.Name(), ".txt"), Short: short, Long: expandFields(long)})
	}
	root.SetUsageFunc(printUsage)
}

// printUsage prints the part of a command's help that follows its description.
//
// Cobra's SetUsageTemplate and SetVersionTemplate would link text/template,
// which calls methods by name. The linker then keeps every method of every
// type, and the program grows by 14 MB.
func printUsage(cmd *cobra.Command) error {
	text := mainUsage
	if cmd.HasParent() {
		text = usage
	}
	_, err := fmt.Fprintln(cmd.OutOrStderr(), text(cmd))
	return err
}

// mainUsage describes the everyday commands.
func mainUsage(root *cobra.Command) string {
	var b strings.Builder
	b.WriteString("Usage: holdfast COMMAND [ARG...] [--store DIRECTORY|URL] [--json]\n\n")
	for _, e := range everyday {
		fmt.Fprintf(&b, "  %-10s %s\n", e.command, e.task)
	}
	fmt.Fprintf(&b, "\nQuick start:\n%s\n\n%s", root.Example, moreHelp)
	return b.String()
}

// usage describes all the flags and subcommands of cmd.
func usage(cmd *cobra.Command) string {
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
	return strings.Join(sections, "\n\n")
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
