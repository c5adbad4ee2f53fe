//go:build unix

package web

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"example.com/holdfast/internal/crashtest/testrun"
)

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
	home := t.TempDir()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute) // in case it hangs
	t.Cleanup(cancel)
	ctx, stopBrowser := chromedp.NewExecAllocator(ctx, append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.ExecPath(exe), chromedp.NoSandbox, chromedp.DisableGPU, chromedp.Flag("no-proxy-server", true),
		chromedp.StartTimeout(2*time.Minute), chromedp.Env("HOME="+home, "XDG_CONFIG_HOME="+home, "XDG_CACHE_HOME="+home))...)
	t.Cleanup(stopBrowser)
	b := &browser{t: t}
	ctx, closeTab := chromedp.NewContext(ctx, chromedp.WithListener(b.onEvent))
	t.Cleanup(closeTab)
	b.ctx = ctx
	b.call("Emulation.setFocusEmulationEnabled", map[string]any{"enabled": true}) // needed for typing
	run(b, chromedp.Evaluate[bool](`console.error("probe"), true`))
	if len(b.takeConsole()) == 0 {
		t.Fatal("console output is not being captured")
	}
	return b
}

func (b *browser) onEvent(event any) {
	switch event.(type) {
	case *runtime.EventExceptionThrown, *runtime.EventConsoleAPICalled, *log.EventEntryAdded:
		text, _ := json.Marshal(event)
		b.mu.Lock()
		defer b.mu.Unlock()
		b.console = append(b.console, string(text))
	}
}

// takeConsole returns and clears the console output.
func (b *browser) takeConsole() (lines []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	lines, b.console = b.console, nil
	return lines
}

// in reports failures to the subtest t until restore is called.
func (b *browser) in(t *testing.T) (restore func()) {
	parent := b.t
	b.t = t
	return func() { b.t = parent }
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

// until polls an expression and reports whether it became true in time.
func (b *browser) until(expression string) bool {
	b.t.Helper()
	return eval[bool](b, `new Promise((done) => {
		const end = performance.now() + 25000;
		(function look() {
			let is = false;
			try { is = Boolean(%s); } catch { /* not yet */ }
			if (is) done(true);
			else if (performance.now() > end) done(false);
			else setTimeout(look, 10);
		})();
	})`, expression)
}

func (b *browser) mustBecome(expression string) {
	b.t.Helper()
	if !b.until(expression) {
		b.t.Fatalf("it never holds: %s\nthe page says: %s", expression, eval[string](b, "document.body.innerText"))
	}
}

// screen sets the size of the window and whether it is dark.
func (b *browser) screen(width, height int, dark bool) {
	b.t.Helper()
	b.call("Emulation.setDeviceMetricsOverride", map[string]any{"width": width, "height": height, "deviceScaleFactor": 1, "mobile": width < 600})
	scheme := map[bool]string{true: "dark", false: "light"}[dark]
	b.call("Emulation.setEmulatedMedia", map[string]any{"features": []any{map[string]any{"name": "prefers-color-scheme", "value": scheme}}})
}

// click scrolls an element into view and clicks its center.
func (b *browser) click(selector string) {
	b.t.Helper()
	b.mustBecome(fmt.Sprintf("document.querySelector(%q)", selector))
	at := eval[struct{ X, Y float64 }](b, `(() => {
		const e = document.querySelector(%q);
		e.scrollIntoView({ block: "center", behavior: "instant" });
		const r = e.getBoundingClientRect();
		return { X: r.x + r.width / 2, Y: r.y + r.height / 2 };
	})()`, selector)
	run(b, chromedp.MouseClickXY(at.X, at.Y))
}

// screenshot saves a screenshot if HOLDFAST_PICTURES names a directory.
func (b *browser) screenshot(name string) {
	b.t.Helper()
	dir := os.Getenv("HOLDFAST_PICTURES")
	if dir == "" {
		return
	}
	png := run(b, chromedp.CaptureScreenshot())
	if err := os.WriteFile(filepath.Join(dir, name+".png"), png, 0o600); err != nil {
		b.t.Fatal(err)
	}
}
