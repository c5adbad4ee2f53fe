//go:build unix

package cli

import (
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/session"
)

// versionLine is the JSON output of version.
type versionLine struct {
	Version  string `json:"version"`
	Commit   string `json:"commit,omitempty"`
	Time     string `json:"commit_time,omitempty"`
	Modified bool   `json:"modified,omitempty"` // built from a changed checkout
	Go       string `json:"go"`
	OS       string `json:"os"`
	Arch     string `json:"arch"`
	Tags     string `json:"tags,omitempty"` // build tags, such as holdfast_lite
	Cgo      bool   `json:"cgo"`
	Trimmed  bool   `json:"trimpath"` // built with -trimpath
}

func versionCommand(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:     "version",
		Short:   "Print the version",
		Long:    `Print the version, commit, Go release and platform. Include this in bug reports.`,
		Example: `  holdfast version`,
		Args:    cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			v := versionOf(debug.ReadBuildInfo())
			if sess.JSON {
				sess.PrintJSON(v)
				return nil
			}
			sess.Printf("holdfast version %s\n", v) // as cobra prints --version
			return nil
		},
	}
}

// String returns the text output of version, without the name of the program.
func (v versionLine) String() string {
	s := v.Version
	if v.Commit != "" {
		s += " (commit " + v.Commit
		if v.Time != "" {
			s += ", " + v.Time
		}
		if v.Modified {
			s += ", modified"
		}
		s += ")"
	}
	s += ", " + v.Go + ", " + v.OS + "/" + v.Arch
	if v.Tags != "" {
		s += ", -tags " + v.Tags
	}
	return s
}

func versionOf(info *debug.BuildInfo, known bool) versionLine {
	v := versionLine{Version: "unknown", Go: runtime.Version(), OS: runtime.GOOS, Arch: runtime.GOARCH}
	if !known {
		return v
	}
	v.Version = info.Main.Version
	if v.Version == "" {
		v.Version = "(devel)"
	}
	for _, s := range info.Settings {
		switch s.Key {
		case "vcs.revision":
			v.Commit = s.Value
		case "vcs.time":
			v.Time = s.Value
		case "vcs.modified":
			v.Modified = s.Value == "true"
		case "CGO_ENABLED":
			v.Cgo = s.Value == "1"
		case "-tags":
			v.Tags = s.Value
		case "-trimpath":
			v.Trimmed = s.Value == "true"
		}
	}
	return v
}
