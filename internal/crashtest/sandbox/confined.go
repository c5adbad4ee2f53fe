//go:build unix

package sandbox

// A Confinement is a filter that a process is started under.
type Confinement string

const (
	// AsApp raises SIGSYS for calls that Android forbids, as Android does.
	AsApp Confinement = "as-app"
	// AsLaterApp is AsApp but also allows SinceAndroid9.
	AsLaterApp Confinement = "as-later-app"
	// AsAppWithoutLinks is AsApp but also forbids creating links.
	AsAppWithoutLinks Confinement = "as-app-without-links"
	// WithoutLinks kills the process if it creates a link.
	WithoutLinks Confinement = "without-links"
)
