package otelholdfast_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/migrate"
	"example.com/holdfast/otelholdfast"
	"example.com/holdfast/queue"
	"example.com/holdfast/transfer"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/web"
	"example.com/holdfast/web/prom"
	"example.com/holdfast/worker"
)

// embedding is a wrapper that knows nothing of Unwrap. Its slice makes == panic.
type embedding struct {
	queue.Store
	_ []string
}

// oneLayer has an Unwrap in the style of package errors.
type oneLayer struct{ queue.Store }

func (w oneLayer) Unwrap() queue.Store { return w.Store }

func traced(s queue.Store) queue.Store { return otelholdfast.Wrap(s, otelholdfast.Options{}) }

var wrappers = map[string]func(queue.Store) queue.Store{
	"embedding": func(s queue.Store) queue.Store { return embedding{Store: s} },
	"Wrap":      traced,
	"nested":    func(s queue.Store) queue.Store { return oneLayer{traced(embedding{Store: traced(s)})} },
}

// Every public function that takes a store does through a wrapper what it does
// without one.
func TestWrappersLoseNothing(t *testing.T) {
	want := useEveryEntryPoint(t, func(s queue.Store) queue.Store { return s })
	for _, name := range []string{"GET /metrics", "prom.NewCollector"} {
		if !strings.Contains(want[name], "uncertain_total") {
			t.Errorf("%s lacks the file engine's series: %s", name, want[name])
		}
	}
	for name, wrap := range wrappers {
		t.Run(name, func(t *testing.T) {
			got := useEveryEntryPoint(t, wrap)
			for entry := range want {
				if got[entry] != want[entry] {
					t.Errorf("%s: got %s\nwant %s", entry, got[entry], want[entry])
				}
			}
		})
	}
}

var (
	seriesName = regexp.MustCompile(`(?m)^\w+`)
	fieldName  = regexp.MustCompile(`"\w+":`)
)

// useEveryEntryPoint returns what each entry point does with wrapped file stores.
func useEveryEntryPoint(t *testing.T, wrap func(queue.Store) queue.Store) map[string]string {
	ctx := t.Context()
	create := func(dir string) queue.Store {
		s := must(holdfast.Create(ctx, dir, nil))
		t.Cleanup(func() { s.Close() })
		return wrap(s)
	}
	another := func() queue.Store { return wrap(memory.New(nil)) }
	dir := filepath.Join(t.TempDir(), "store")
	store := create(dir)
	did := map[string]string{}

	mail := queue.New[int](store, "mail")
	must(mail.Enqueue(ctx, 1, queue.EnqueueOptions{}))
	handled := 0
	handle := func(context.Context, *worker.Job[int]) error {
		handled++
		return nil
	}
	_, err := worker.RunUntilIdle(ctx, mail, handle, worker.Options{})
	did["worker.RunUntilIdle"] = fmt.Sprint(handled, err)
	pool := worker.NewPool(store.Unwrap(), worker.Options{})
	worker.Add(pool, mail, handle, worker.Options{})
	_, err = pool.RunUntilIdle(ctx)
	did["a Pool on the engine"] = fmt.Sprint(err)
	did["CollectGarbage"] = fmt.Sprint(must(store.CollectGarbage(ctx)) > 0)
	must(mail.Enqueue(ctx, 2, queue.EnqueueOptions{}))

	h := must(web.New(store, web.Options{Authorize: web.Allow(web.ReadOnly)}))
	defer h.Close()
	for path, names := range map[string]*regexp.Regexp{"/metrics": seriesName, "/v1/stats": fieldName, "/v1/status": fieldName} {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest("GET", path, nil))
		did["GET "+path] = fmt.Sprint(w.Code, names.FindAllString(w.Body.String(), -1))
	}
	registry := prometheus.NewRegistry()
	registry.MustRegister(must(prom.NewCollector(store, prom.Options{})))
	for _, family := range must(registry.Gather()) {
		did["prom.NewCollector"] += fmt.Sprintln(family.GetName(), len(family.GetMetric()))
	}

	var backup bytes.Buffer
	var o transfer.Options
	did["Backup"] = fmt.Sprint(must(transfer.Backup(ctx, store, &backup, o)).Totals)
	did["Restore"] = fmt.Sprint(must(transfer.Restore(ctx, &backup, another(), o)).Totals)
	did["BackupFile"] = fmt.Sprint(must(transfer.BackupFile(ctx, store, dir+".backup", o)).Totals)
	_, err = transfer.BackupFile(ctx, store, filepath.Join(dir, "backup"), o)
	did["BackupFile into the store"] = fmt.Sprint(err != nil)
	did["Copy"] = fmt.Sprint(must(transfer.Copy(ctx, store, another(), o)).Totals)
	damaged := must(holdfast.OpenDamaged(ctx, dir, nil))
	did["Salvage"] = fmt.Sprint(must(transfer.Salvage(ctx, damaged, another(), dir+".found", o)).Proven)
	damaged.Close()

	old := migrate.Options{From: dir + ".v1", Queue: "old", SourceStopped: true}
	err = errors.Join(os.Mkdir(old.From, 0o700), os.WriteFile(filepath.Join(old.From, "a.json"), []byte("1"), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := migrate.Import(ctx, another(), old); !errors.Is(err, queue.ErrInvalid) {
		t.Errorf("import into a memory store: got %v, want ErrInvalid", err)
	}
	_, err = migrate.Abandon(ctx, store, old)
	did["migrate.Abandon"] = fmt.Sprint(errors.Is(err, migrate.ErrNoImport))
	did["migrate.Import"] = fmt.Sprint(must(migrate.Import(ctx, store, old)).Added)
	_, err = migrate.RemoveSource(ctx, store, old)
	did["migrate.RemoveSource"] = fmt.Sprint(err)
	return did
}
