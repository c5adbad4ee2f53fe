// Package ops has the operations that the command and the HTTP server share. It
// searches a store's messages, counts failures by error, reprocesses or purges
// them in bulk, chooses the delay of a retry, and resolves commits whose
// outcome is unknown.
//
// It works on every engine, because it uses only the interfaces of package
// queue. It imports no engine, and engines and package worker must not import
// it, because it links net/http.
package ops
