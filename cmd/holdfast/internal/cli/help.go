//go:build unix

package cli

import (
	"embed"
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
	root.SetUsageTemplate(strings.NewReplacer(
		".FlagUsages ", ".FlagUsagesWrapped 80 ",
		"Additional help topics:", `Help topics ("holdfast help TOPIC"):`,
		"rpad .CommandPath .CommandPathPadding", "rpad .Name .NamePadding",
	).Replace(root.UsageTemplate()))
}
