// Package triage searches a store's messages, groups failures by error, and
// reprocesses or purges them in bulk. The HTTP server and the command share it.
// It works on every engine, because it uses only the interfaces of package queue.
package triage
