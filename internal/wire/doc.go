// Package wire defines the JSON types and the error codes that the command and
// the HTTP server share. It imports packages queue, rules and ops, and no
// engine.
//
// The doc tags of the types appear in the OpenAPI document. Callers embed the
// types to add fields such as the payload. [ErrorCode] maps the errors of an
// open store to the codes and HTTP statuses of docs/reference/errors.md. A test
// of the command checks that both use the same codes.
package wire
