//go:build unix

package cli

import (
	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/session"
)

func completionCommand(sess *session.Session) *cobra.Command {
	shells := []string{"bash", "zsh", "fish", "powershell"}
	return &cobra.Command{
		Use:   "completion bash|zsh|fish|powershell",
		Short: "Print a shell completion script",
		Long:  `Print a script that completes commands, flags, queue names and message IDs.`,
		Example: `  # Then add "source ~/.holdfast.bash" to ~/.bashrc. Zsh works the same way.
  holdfast completion bash > ~/.holdfast.bash
  holdfast completion fish > ~/.config/fish/completions/holdfast.fish`,
		ValidArgs: shells,
		Args:      cobra.MatchAll(cobra.ExactArgs(1), cobra.OnlyValidArgs),
		RunE: func(cmd *cobra.Command, args []string) error {
			root := cmd.Root()
			switch args[0] {
			case "bash":
				return root.GenBashCompletionV2(sess.Out, true)
			case "zsh":
				return root.GenZshCompletion(sess.Out)
			case "fish":
				return root.GenFishCompletion(sess.Out, true)
			}
			return root.GenPowerShellCompletionWithDesc(sess.Out)
		},
	}
}
