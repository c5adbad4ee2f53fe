//go:build unix

package cli

import (
	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/admin"
	"example.com/holdfast/cmd/holdfast/internal/cli/consume"
	"example.com/holdfast/cmd/holdfast/internal/cli/copycmd"
	"example.com/holdfast/cmd/holdfast/internal/cli/deadletter"
	"example.com/holdfast/cmd/holdfast/internal/cli/demo"
	"example.com/holdfast/cmd/holdfast/internal/cli/doctor"
	"example.com/holdfast/cmd/holdfast/internal/cli/enqueue"
	"example.com/holdfast/cmd/holdfast/internal/cli/inspect"
	"example.com/holdfast/cmd/holdfast/internal/cli/serve"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/cmd/holdfast/internal/cli/status"
	"example.com/holdfast/cmd/holdfast/internal/cli/top"
	"example.com/holdfast/cmd/holdfast/internal/cli/work"
)

// The help lists commands in the order in which they are added.
func init() { cobra.EnableCommandSorting = false }

func addCommands(sess *session.Session, root *cobra.Command) {
	group := func(title string, commands ...func(*session.Session) *cobra.Command) {
		root.AddGroup(&cobra.Group{ID: title, Title: title + ":"})
		root.SetHelpCommandGroupID(title) // ends up in the last group
		for _, build := range commands {
			cmd := build(sess)
			cmd.GroupID, cmd.SuggestFor = title, synonyms[cmd.Name()]
			root.AddCommand(cmd)
		}
	}
	group("Send and process messages",
		enqueue.Command, work.Command, work.StepCommand, status.WaitCommand, enqueue.PeriodicCommand,
		inspect.CancelCommand, inspect.RunNowCommand)
	group("Inspect queues",
		status.Command, status.HealthCommand, serve.Command, serve.LoginCommand, top.Command,
		inspect.LsCommand, inspect.ShowCommand, inspect.PeekCommand, inspect.GroupsCommand,
		inspect.OutcomeCommand, inspect.ChildrenCommand)
	group("Handle failures",
		deadletter.FailuresCommand, deadletter.ReprocessCommand, deadletter.PurgeCommand)
	group("Process messages by hand",
		consume.ClaimCommand, consume.LoadCommand, consume.AckCommand, consume.RetryCommand,
		consume.ReleaseCommand, consume.FailCommand, consume.ExtendCommand, consume.CheckpointCommand,
		consume.ReapCommand)
	group("Manage queues",
		admin.SetCommand, admin.PauseCommand, admin.ResumeCommand, admin.ClearCommand,
		inspect.ForgetCommand, enqueue.FreeUniqueCommand, admin.DeleteQueueCommand, admin.CursorCommand)
	group("Manage stores",
		admin.InitCommand, admin.VerifyCommand, copycmd.SalvageCommand, copycmd.CopyCommand, copycmd.BackupCommand,
		copycmd.RestoreCommand, admin.CollectCommand, admin.RecoverCommand, doctor.Command,
		copycmd.ImportV1Command)
	group("Other commands",
		demo.Command, completionCommand, versionCommand, treeCommand, demo.WorkerCommand,
		doctor.WorkerCommand)
	for _, cmd := range allCommands(root) {
		cmd.Flags().VisitAll(session.AcceptDays)
	}
}

// synonyms lists words that users may try in place of a command's name.
var synonyms = map[string][]string{
	"enqueue":   {"add", "push", "put", "send", "publish"},
	"claim":     {"dequeue", "pop", "receive"},
	"status":    {"queues", "info"},
	"health":    {"healthz", "why"},
	"ls":        {"list"},
	"set":       {"limit", "configure", "config"},
	"show":      {"history", "attempts"},
	"serve":     {"dashboard", "ui", "web"},
	"failures":  {"dlq"},
	"reprocess": {"requeue", "replay", "redrive"},
	"periodic":  {"cron", "schedule"},
	"collect":   {"gc"},
	"copy":      {"migrate", "move"},
	"salvage":   {"repair", "rescue", "fsck"},
}

// allCommands returns all descendants of cmd.
func allCommands(cmd *cobra.Command) (all []*cobra.Command) {
	for _, c := range cmd.Commands() {
		all = append(append(all, c), allCommands(c)...)
	}
	return all
}
