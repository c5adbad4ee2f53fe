// Package rules defines the limits and defaults of stores and workers, the
// rules for names, JSON payloads and retry delays, and the format of a
// checkpoint of steps. Its errors never quote a payload, which may be secret.
//
// Package queue documents the rules for users and imports this package, so it
// imports no other package of this module. The checks of queue's types are in
// package validate.
package rules
