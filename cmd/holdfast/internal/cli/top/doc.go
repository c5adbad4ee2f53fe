//go:build unix

// Package top implements the interactive top command. It imports status for its
// data.
package top
