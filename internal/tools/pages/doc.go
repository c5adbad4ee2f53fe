// Package pages tests the repository's Markdown. It has only tests.
//
// Links, images and the documentation paths named in Go source must exist. So
// must the holdfast commands and flags in shell blocks and inline code.
//
// So must the tests that the pages in docs/internals cite. A citation names a
// test function, TestConformance/GROUP, TestConformance/GROUP/CASE or
// TestScripts/file-NAME.txtar. Other subtests cannot be checked and are refused.
//
// # Go blocks
//
// Every Go block under docs is compiled. One with a package clause is a whole
// program. The others form a single test package with testdata/guides_test.go,
// so one page can use what another declares. They need no imports, and hold
// either declarations or statements. Tests among the declarations are run.
// Statements may use ctx and store and return an error.
//
// # Shell blocks
//
// The blocks of a page that open with "sh test" run as one script, which must
// succeed. HOLDFAST_STORE names an empty store, ./jobs, and the page's program,
// if it has one, runs in the background. A comment "# prints TEXT" asserts the
// output of its line.
package pages
