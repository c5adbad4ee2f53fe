// Package monitor checks a store's health and gathers its metrics, for the HTTP
// handler and the Prometheus collector, and keeps recent counts and rates in
// memory for the dashboard's charts. It imports no engine.
//
// It does not import the Prometheus client either. That library adds 2.5 MB to a
// binary and imports expvar, which publishes the command line on
// http.DefaultServeMux.
package monitor
