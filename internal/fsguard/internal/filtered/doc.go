// Package filtered tests package fsguard in child processes that run under a
// seccomp filter or an unusual umask. The tests are not beside fsguard, because
// the seccomp module would then appear in the go.sum of every user.
package filtered
