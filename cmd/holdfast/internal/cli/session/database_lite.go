//go:build unix && holdfast_lite

package session

import (
	"time"

	"example.com/holdfast/engine/storeurl"
)

// databaseOptions returns no options, because this build has only the file engine.
func databaseOptions(func(time.Duration) error) *storeurl.Options { return &storeurl.Options{} }

var readDatabaseOptions = databaseOptions

// withLog returns o, because the file engine has no log.
func (sess *Session) withLog(o *storeurl.Options) *storeurl.Options { return o }
