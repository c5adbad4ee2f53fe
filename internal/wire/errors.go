package wire

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"example.com/holdfast/queue"
)

// An Error describes malformed JSON input. It wraps queue.ErrInvalid.
type Error string

func (e Error) Error() string { return string(e) }
func (Error) Unwrap() error   { return queue.ErrInvalid }

func errorf(format string, args ...any) error { return Error(fmt.Sprintf(format, args...)) }

// jsonNames maps the Go fields that a queue.FieldError can mention.
var jsonNames = map[string]string{
	"Children": "children", "Concurrency": "concurrency", "Cron": "cron", "Delay": "delay_ms", "Every": "every_ms",
	"Group": "group", "GroupConcurrency": "group_concurrency", "GroupRate.Count": "group_rate", "GroupRate.Per": "group_per_ms",
	"Headers": "headers", "IfExists": "if_exists", "Kind": "kind", "Message": "message", "Name": "name",
	"NotBefore": "not_before", "Priority": "priority", "Progress": "progress", "Rate.Count": "rate", "Rate.Per": "per_ms",
	"Result": "result", "Retention": "retention_ms", "Unique": "unique", "UniqueFor": "unique_for_ms", "Zone": "zone",
	"For": "for_ms", "MaxPending": "max_pending", "NotAfter": "not_after", "TTL": "ttl_ms",
}

// words matches quoted input as a whole, so that it is not reworded.
var words = regexp.MustCompile(`"[^"]*"|\w+(\.\w+)?`)

// Reword returns the text of err with JSON names in place of Go names, and the
// JSON name of the invalid field if err wraps a *queue.FieldError.
func Reword(err error) (text, field string) {
	e, ok := errors.AsType[*queue.FieldError](err)
	if !ok {
		return err.Error(), ""
	}
	reworded := words.ReplaceAllStringFunc(e.Error(), func(word string) string {
		if name, ok := jsonNames[word]; ok {
			return name
		}
		return word
	})
	return strings.Replace(err.Error(), e.Error(), reworded, 1), jsonNames[e.Field]
}
