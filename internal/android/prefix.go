package android

import (
	"runtime"
	"strings"
)

const defaultPrefix = "/data/data/com.termux/files/usr"

// Prefix returns the directory that takes the place of /usr in Termux, or "" on
// another system. Other programs use $PREFIX too, so being set proves nothing.
func Prefix(getenv func(string) string) string {
	prefix := getenv("PREFIX")
	termux := runtime.GOOS == "android" || getenv("TERMUX_VERSION") != "" || strings.Contains(prefix, "com.termux")
	switch {
	case !termux:
		return ""
	case prefix == "": // as under a cron daemon, which clears the environment
		return defaultPrefix
	}
	return prefix
}
