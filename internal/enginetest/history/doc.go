// Package history is the reference model of the queue contract, and the checks
// built on it. It shares no code with any engine. Only tests import it.
//
// A [Step] describes a call and a [Result] its outcome. Both are plain data, so
// they can pass between processes. A [Mix] generates random steps, [Perform]
// runs one on a store, and a [Model] computes the expected result.
// [CheckSequence] compares the two for one caller. [Record.Check] checks that
// concurrent calls are linearizable.
//
// # Short histories
//
// A history cannot be partitioned, because Update, Status, failed names and the
// fence span queues. To keep the search small, tests record many short
// histories: a few callers, about ten calls each, two queues and three IDs. The
// model therefore does not cover the rules for large backlogs.
//
// A [Mix] uses a few [Features] at a time, so that its calls collide. Each rule
// of those features is named in a call of Model.reach, and a test requires short
// histories to reach all of them.
//
// # Calls of several commits
//
// Reap fires ticks and cancels descendants after its first commit, Cancel does
// the latter, and Claim fires ticks before it claims. The checker treats each
// commit as an operation within the interval of its call.
//
// # Crashes and time
//
// If a process is killed during a call, the checker tries both outcomes. The
// model learns values that the store chooses, such as generations, from the
// first result that contains them.
//
// A process's death is the step [Die], which takes effect between the signal
// and the kernel's report of the exit. The step [Advance] moves the clock
// forward. The model does not cover a clock that goes back, because the result
// then depends on when an engine has noticed what was due.
package history
