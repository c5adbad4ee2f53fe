//go:build unix

package browsertest

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"example.com/holdfast/internal/crashtest/testrun"
)

var screenshots = flag.String("screenshots", "", "save a screenshot of every view in this `directory`")

// A browser is a headless Chromium tab. Its methods fail the test on error.
type browser struct {
	t   *testing.T
	ctx context.Context

	mu      sync.Mutex
	console []string // console output and uncaught exceptions
}

// newBrowser starts Chromium with a temporary profile.
func newBrowser(t *testing.T) *browser {
	t.Helper()
	var exe string
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome"} {
		if path, err := exec.LookPath(name); err == nil {
			exe = path
			break
		}
	}
	if exe == "" {
		testrun.Skip(t, "needs Chromium: the Debian package chromium")
	}
	// Chromium's helpers can still write after it exits, which would fail t.TempDir's cleanup.
	home := must(os.MkdirTemp("", "chromium"))
	t.Cleanup(func() { _ = os.RemoveAll(home) })
	ctx, stopBrowser := chromedp.NewExecAllocator(context.Background(), append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.ExecPath(exe), chromedp.DisableGPU, chromedp.Flag("no-proxy-server", true),
		chromedp.Flag("host-resolver-rules", "MAP jobs.test 127.0.0.1"), // an origin that is not a secure context
		chromedp.Flag("no-sandbox", os.Geteuid() == 0),                  // Chromium cannot sandbox root
		chromedp.StartTimeout(2*time.Minute), chromedp.Env("HOME="+home, "XDG_CONFIG_HOME="+home, "XDG_CACHE_HOME="+home))...)
	t.Cleanup(stopBrowser)
	ctx, closeBrowser := chromedp.NewContext(ctx)
	t.Cleanup(closeBrowser)
	if _, err := chromedp.Run(ctx, chromedp.Evaluate[bool]("true")); err != nil {
		testrun.Skip(t, "Chromium does not start: "+err.Error())
	}
	return newTab(t, ctx)
}

// newTab opens a tab that fails the test on any script error or CSP violation.
func newTab(t *testing.T, parent context.Context) *browser {
	b := &browser{t: t}
	ctx, closeTab := chromedp.NewContext(parent, chromedp.WithListener(b.onEvent))
	b.ctx = ctx
	t.Cleanup(func() {
		closeTab()
		for _, line := range b.takeConsole() {
			t.Error("console:", line)
		}
	})
	b.call("Emulation.setFocusEmulationEnabled", map[string]any{"enabled": true}) // needed for typing
	b.screen(1366, "light")
	return b
}

func (b *browser) onEvent(event any) {
	switch event := event.(type) {
	case *runtime.EventExceptionThrown, *runtime.EventConsoleAPICalled:
	case *log.EventEntryAdded:
		if event.Entry.Source != "security" { // HTTP errors and performance hints are expected
			return
		}
	default:
		return
	}
	text, _ := json.Marshal(event)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.console = append(b.console, string(text))
}

// takeConsole returns and clears the console output.
func (b *browser) takeConsole() (lines []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	lines, b.console = b.console, nil
	return lines
}

func run[T any](b *browser, action chromedp.Action[T]) T {
	b.t.Helper()
	v, err := chromedp.Run(b.ctx, action)
	if err != nil {
		b.t.Fatal(err)
	}
	return v
}

// call invokes a DevTools method for which chromedp has no action.
func (b *browser) call(method string, params any) {
	b.t.Helper()
	run(b, chromedp.Func(func(ctx context.Context, tab *chromedp.Target) error {
		return tab.Call(ctx, method, params, nil)
	}))
}

// eval returns the value of a JavaScript expression, awaiting a promise.
func eval[T any](b *browser, format string, args ...any) (v T) {
	b.t.Helper()
	text := run(b, chromedp.Evaluate[[]byte](fmt.Sprintf(format, args...), chromedp.EvalAwaitPromise))
	if len(text) > 0 { // not undefined
		if err := json.Unmarshal(text, &v); err != nil {
			b.t.Fatalf("%v: %s", err, text)
		}
	}
	return v
}

// wait blocks until a JavaScript expression is true. It may use $ and $$, which
// return the first and all of the elements that match a selector.
func (b *browser) wait(format string, args ...any) {
	b.t.Helper()
	const script = `(($, $$) => !!(%s))((s) => document.querySelector(s), (s) => [...document.querySelectorAll(s)])`
	condition := fmt.Sprintf(format, args...)
	for start := time.Now(); ; time.Sleep(20 * time.Millisecond) {
		ok, err := chromedp.Run(b.ctx, chromedp.Evaluate[bool](fmt.Sprintf(script, condition)))
		if err == nil && ok {
			return
		}
		if time.Since(start) > 2*time.Minute {
			b.t.Fatalf("timed out waiting for %s (%v) on this page:\n%.2000s", condition, err, eval[string](b, "document.body.innerText"))
		}
	}
}

// see waits for an element that matches selector and contains all the texts.
func (b *browser) see(selector string, texts ...string) {
	b.t.Helper()
	list, _ := json.Marshal(append(texts, ""))
	b.wait(`$$(%q).some((e) => %s.every((text) => e.textContent.includes(text)))`, selector, list)
}

// click waits for a visible, enabled element that matches selector and contains
// text, and clicks it in the same step, so that a refresh cannot move it away.
func (b *browser) click(selector, text string) {
	b.t.Helper()
	b.wait(`$$(%q).some((e) => e.textContent.includes(%q) && e.checkVisibility() && e.ariaDisabled !== "true" &&
		(!$("dialog") || e.closest("dialog")) && (e.focus(), e.click(), true))`, selector, text)
}

// press sends key events. Unlike chromedp.KeyEvent, it types nothing if the page
// cancels the event. A key is a character, "Enter" or "Escape".
func (b *browser) press(keys ...string) {
	b.t.Helper()
	for _, key := range keys {
		text := strings.NewReplacer("Enter", "\r", "Escape", "").Replace(key)
		code := map[string]int{"Enter": 13, "Escape": 27}[key]
		b.call("Input.dispatchKeyEvent", map[string]any{"type": "keyDown", "key": key, "text": text, "windowsVirtualKeyCode": code})
	}
}

// fill replaces the text in a field and leaves the focus there.
func (b *browser) fill(selector, text string) {
	b.t.Helper()
	b.wait(`$(%q).focus(), document.activeElement.select(), true`, selector)
	b.call("Input.insertText", map[string]any{"text": text})
}

// screen sets the window's width and the system's colour scheme.
func (b *browser) screen(width int, scheme string) {
	b.t.Helper()
	b.call("Emulation.setDeviceMetricsOverride", map[string]any{"width": width, "height": 844, "deviceScaleFactor": 1, "mobile": width < 600})
	b.call("Emulation.setEmulatedMedia", map[string]any{"features": []any{map[string]any{"name": "prefers-color-scheme", "value": scheme}}})
}

func (b *browser) screenshot(name string) {
	b.t.Helper()
	if *screenshots != "" {
		check(os.WriteFile(filepath.Join(*screenshots, name+".png"), run(b, chromedp.CaptureScreenshot()), 0o600))
	}
}
