// Package alerttest tests the alerting rules of docs/guides/progress.md.
// It scrapes a server before and during a real fault, and lets promtool evaluate
// the rules on those samples. It has only tests.
package alerttest
