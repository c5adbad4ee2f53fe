// Package browsertest has only tests. They drive the dashboard in Chromium, and
// are not beside it so that chromedp stays out of the go.sum of every user.
package browsertest
