package fulldisk

import (
	"context"
	"fmt"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/mount"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/storetest"
	"example.com/holdfast/worker"
)

// A worker that collects once an hour keeps a small disk usable for a producer
// that enqueues many times its capacity.
func TestWorkerCollectsUnderPressure(t *testing.T) {
	bytes, inodes := mount.Tmpfs, mount.Tmpfs
	bytes.Name, bytes.Options = "bytes", "size=32m,mode=755"
	inodes.Name, inodes.Options = "inodes", "size=32m,nr_inodes=128,mode=755"
	sizes := map[string]int{"bytes": 500_000, "inodes": 10}
	storetest.OnFilesystems(t, []mount.Kind{bytes, inodes}, func(t *testing.T, k mount.Kind) {
		if k.Name == "bytes" {
			testrun.NeedFull(t, "writes 100 MB")
		}
		dir := filepath.Join(mount.NewWorkspace(t).Mount(k).Dir, "store")
		producer, err := holdfast.Create(t.Context(), dir, nil)
		mustDo(t, err)
		defer producer.Close()
		consumer, exit := storetest.OpenAsProcess(t, dir)
		defer exit()

		var running sync.WaitGroup
		defer running.Wait()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		running.Go(func() {
			handle := func(context.Context, *worker.Job[string]) error { return nil }
			if err := worker.Run(ctx, queue.New[string](consumer, "mail"), handle, worker.Options{CollectEvery: time.Hour}); err != nil {
				t.Error(err)
				cancel()
			}
		})
		for i := range 200 {
			if _, err := producer.Enqueue(ctx, "mail", storetest.SizedMessage(fmt.Sprint(i), sizes[k.Name])); err != nil {
				t.Fatalf("enqueue %d: %v", i, err)
			}
			mustDo(t, second(producer.Wait(ctx, queue.WaitOptions{})))
		}
	})
}
