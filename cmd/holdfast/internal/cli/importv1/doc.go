//go:build unix

// Package importv1 implements the import-v1 command on top of package migrate.
// It imports no other command package.
package importv1
