//go:build unix

package cli

import (
	"slices"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
)

var (
	// These commands and flags need the file engine. A command in the list may
	// assert that its store is a session.FileStore.
	fileCommands = []string{"collect", "demo", "demo-worker", "doctor", "doctor-worker", "import-v1", "recover"}
	fileFlags    = []string{"orphans", "resume"}

	// Other engines ignore these flags, so a script can change engine by URL alone.
	ignoredFlags = []string{"allow-unsafe-root", "on-dead-owner", "recover"}

	// storelessCommands ignore the store that the environment names.
	storelessCommands = []string{"completion", "copy", "demo", "help", "salvage", "step", "tree", "version", cobra.ShellCompRequestCmd}
)

// selectStore locates the store for cmd and checks that its engine supports the
// command and the flags.
func selectStore(sess *session.Session, cmd *cobra.Command) error {
	name := commandName(cmd)
	given := cmd.Flags().Changed
	switch {
	case given("store") && sess.StoreFlag == "":
		return clierr.Usagef("--store is empty")
	case slices.Contains(storelessCommands, name) && sess.StoreFlag+sess.DirFlag == "":
		return nil
	}
	if err := sess.Locate(); err != nil {
		return err
	}
	if slices.Contains(fileCommands, name) {
		return sess.RequireFile(name)
	}
	if i := slices.IndexFunc(fileFlags, given); i >= 0 {
		return sess.RequireFile("--" + fileFlags[i])
	}
	return sess.RestoreCredentials(cmd.Context())
}

// markFileOnly labels the file engine's commands and flags in the help.
func markFileOnly(cmd *cobra.Command) {
	const label = " (file engine)"
	if slices.Contains(fileCommands, commandName(cmd)) {
		cmd.Short += label
		cmd.Long += "\n\nThis command is for the file engine only."
	}
	for _, name := range slices.Concat(fileFlags, ignoredFlags) {
		if f := cmd.LocalFlags().Lookup(name); f != nil {
			f.Usage += label
		}
	}
	for _, c := range cmd.Commands() {
		markFileOnly(c)
	}
}
