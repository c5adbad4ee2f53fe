package termux

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
	_ "time/tzdata" // newer Android keeps its zones where package time does not look
)

// getpropTimeout limits the wait for the phone's zone.
const getpropTimeout = 3 * time.Second

func useZone() error {
	name, set := os.LookupEnv("TZ")
	if !set {
		name = phoneZone()
	}
	zone, err := loadZone(strings.TrimPrefix(name, ":"))
	if err != nil {
		return fmt.Errorf("the local time is UTC; set TZ to a zone such as Asia/Kolkata: %w", err)
	}
	time.Local = zone
	return nil
}

// loadZone loads a zone by name or from an absolute path. An empty name is UTC.
func loadZone(name string) (*time.Location, error) {
	if !filepath.IsAbs(name) {
		return time.LoadLocation(name)
	}
	data, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	return time.LoadLocationFromTZData(name, data)
}

// phoneZone returns the zone in Android's settings, or "" if it is unreadable.
func phoneZone() string {
	ctx, cancel := context.WithTimeout(context.Background(), getpropTimeout)
	defer cancel()
	for _, getprop := range []string{"/system/bin/getprop", "getprop"} {
		cmd := exec.CommandContext(ctx, getprop, "persist.sys.timezone")
		cmd.WaitDelay = time.Second // in case a descendant keeps the output open
		if out, err := cmd.Output(); err == nil {
			return strings.TrimSpace(string(out))
		}
	}
	return ""
}
