//go:build unix

// Spool uploads each new or changed file of a folder once, and exits when it has
// nothing to do. Run it from cron. See README.md.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"net/http"
	"net/url"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/worker"
)

// A File is one version of a file.
type File struct {
	Path     string `json:"path"` // percent-encoded, because JSON cannot hold every name
	Size     int64  `json:"size"`
	Modified int64  `json:"modified"` // in Unix nanoseconds
}

func main() {
	dir := flag.String("dir", "spool-store", "the store's directory")
	flag.Parse()
	if flag.NArg() != 2 {
		log.Fatal("usage: spool [-dir STORE] FOLDER URL")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	store, err := holdfast.OpenOrCreate(ctx, *dir, &holdfast.Options{OnDeadOwner: holdfast.AutoRecover})
	if err != nil {
		log.Fatal(err)
	}
	err = run(ctx, store, flag.Arg(0), NewUploader(flag.Arg(1), http.DefaultTransport))
	if err := errors.Join(err, store.Close()); err != nil {
		log.Fatal(err)
	}
}

// run scans the folder and uploads for up to eight minutes.
func run(ctx context.Context, store queue.Store, folder string, u *Uploader) error {
	ctx, cancel := context.WithTimeout(ctx, 8*time.Minute)
	defer cancel()
	uploads := queue.New[File](store, "uploads")
	scanErr := scan(ctx, uploads, folder) // one bad file must not hold up the others
	if err := u.checkServer(ctx); err != nil {
		log.Print(err)
		return scanErr
	}
	_, err := worker.RunUntilIdle(ctx, uploads, u.Upload, worker.Options{CollectEvery: time.Hour})
	return errors.Join(scanErr, err)
}

// scan enqueues the files that are new or have changed.
func scan(ctx context.Context, uploads queue.Queue[File], folder string) error {
	folder, err := filepath.Abs(folder)
	if err != nil {
		return err
	}
	entries, err := os.ReadDir(folder)
	errs := []error{err}
	for _, entry := range entries {
		errs = append(errs, add(ctx, uploads, filepath.Join(folder, entry.Name())))
	}
	return errors.Join(errs...)
}

func add(ctx context.Context, uploads queue.Queue[File], path string) error {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() {
		return err
	}
	file := File{url.PathEscape(path), info.Size(), info.ModTime().UnixNano()}
	_, err = uploads.Enqueue(ctx, file, queue.EnqueueOptions{
		Unique:    fmt.Sprint(file),
		UniqueFor: queue.UniqueForever,
		IfExists:  queue.Keep,
	})
	return err
}
