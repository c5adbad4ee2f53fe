// Package rules defines the limits and defaults of stores and workers, and the
// rules for names and payloads. Package queue documents them for users and
// imports this package. The checks of queue's types are in package validate.
package rules
