//go:build unix

package holdfast

// Exported for the tests in package holdfast_test.
var (
	Roles          = roles
	LeaveDeadOwner = leaveDeadOwner
	NewSeed        = newSeed
)
