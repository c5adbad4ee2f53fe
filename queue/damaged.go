package queue

// A DamagedStore is a store that is open only as the source of transfer.Salvage.
// The OpenDamaged function of package storeurl or of an engine returns one. It
// serves one salvage, and must then be closed.
type DamagedStore interface {
	Close() error
}
