package worker

import "example.com/holdfast/queue"

// Store is the part of a queue.Store that a worker uses. It claims, renews and
// settles through Update.
type Store interface {
	queue.Updater
	queue.Reaper
	queue.Notifier
}
