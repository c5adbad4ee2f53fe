//go:build unix

package holdfast

import (
	"example.com/holdfast/internal/filestore"
)

// admin adds the methods of filestore.Store to a Store.
type admin struct{ *Store }

// Maintenance gives the holdfast command and the packages migrate, transfer and
// web access to detailed reports, settings and imports. Applications use those
// instead.
func (s *Store) Maintenance() filestore.Store { return admin{s} }
