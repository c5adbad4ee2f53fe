//go:build unix && !holdfast_lite

package main

import "example.com/holdfast/cmd/holdfast/internal/sqlitedriver"

func init() { sqlitedriver.DelaySuspend() }
