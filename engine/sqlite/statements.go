package sqlite

import (
	"context"
	"database/sql"
)

// statementCache keeps the writer's prepared statements between transactions.
// Only a statement of the pool outlives a loan, and preparing one needs a free
// connection. So a transaction notes the statements that it missed, and they are
// prepared before the next one borrows its connection.
type statementCache struct {
	prepared map[string]*sql.Stmt
	missed   []string
}

const maxStatements = 256

// get returns a statement for use in tx.
func (c *statementCache) get(tx *sql.Tx, query string) (*sql.Stmt, error) {
	if s := c.prepared[query]; s != nil {
		return tx.Stmt(s), nil
	}
	c.missed = append(c.missed, query)
	return tx.Prepare(query)
}

// prepareMissed waits for connections until ctx ends.
func (c *statementCache) prepareMissed(ctx context.Context, pool *sql.DB) {
	if c.prepared == nil || len(c.prepared)+len(c.missed) > maxStatements {
		c.close()
		c.prepared = map[string]*sql.Stmt{}
	}
	for _, query := range c.missed {
		s, err := pool.PrepareContext(ctx, query)
		if err != nil {
			break // the transaction that needs it reports the error
		}
		c.prepared[query] = s
	}
	c.missed = nil
}

func (c *statementCache) close() {
	for _, s := range c.prepared {
		_ = s.Close() // it only repeats the error of the last run
	}
	c.prepared = nil
}
