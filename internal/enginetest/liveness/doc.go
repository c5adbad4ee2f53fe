// Package liveness simulates workers and producers under faults.
package liveness
