package enginetest

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"example.com/holdfast/queue"
)

// transcript writes calls and their results as text that is the same on every
// engine. It uses reflection so that new fields are compared too.
type transcript struct {
	lines       []string
	generations map[string]int // numbered in order of appearance

	// Collected from results, for use in later calls.
	receipts          []queue.Receipt
	failedNames       []string
	enqueued, parents []queue.Ref
	failures          []queue.Ref
}

// engineFields lists the fields whose values an engine may choose.
var engineFields = []string{"Store", "Nonce", "Revision", "Location"}

var sentinels = []error{
	queue.ErrInvalid, queue.ErrInvalidPayload, queue.ErrInvalidReceipt,
	queue.ErrDuplicate, queue.ErrNotFound, queue.ErrLeased, queue.ErrLost, queue.ErrStale, queue.ErrGone,
	queue.ErrFailedExists, queue.ErrNotFailed, queue.ErrInFlight, queue.ErrUncertain, queue.ErrNeedsOperator,
	queue.ErrWaiting, queue.ErrTooLarge, queue.ErrFlowFailed, queue.ErrChildLost, queue.ErrDoubtful, queue.ErrQueueFull,
	queue.ErrMigrated,
}

// engineFindings lists the findings that do not follow from a store's records.
var engineFindings = []queue.FindingCode{
	queue.FindingLowSpace, queue.FindingStuckLock, queue.FindingLongReader, queue.FindingNeedsRecovery, queue.FindingReplicas,
	queue.FindingAsyncReplicas, queue.FindingNoSentinel, queue.FindingWriteDenied,
}

// generationInName matches the second part of the failed name ID~GENERATION.
var generationInName = regexp.MustCompile(`~[\w.-]+`)

// record calls a method of s and adds a line.
func (t *transcript) record(ctx context.Context, s queue.Store, method string, args ...any) (result any, err error) {
	in := []reflect.Value{reflect.ValueOf(ctx)}
	for _, arg := range args {
		in = append(in, reflect.ValueOf(arg))
	}
	out := reflect.ValueOf(&s).Elem().MethodByName(method).Call(in)
	err, _ = out[len(out)-1].Interface().(error)
	if len(out) == 2 {
		result = out[0].Interface()
	}
	if health, ok := result.(queue.Health); ok {
		result = slices.DeleteFunc(health.Findings, func(f queue.Finding) bool { return slices.Contains(engineFindings, f.Code) })
	}
	t.lines = append(t.lines, method+t.format(args)+" = "+t.format(result)+t.formatError(err))
	applied, _ := result.([]queue.Applied)
	for _, a := range applied {
		if len(a.Flow) > 0 {
			t.parents = append(t.parents, a.Flow[0].Ref())
		}
	}
	if name, _ := result.(string); method == "Fail" && name != "" {
		t.failedNames = append(t.failedNames, name)
		t.failures = append(t.failures, args[0].(queue.Receipt).Ref())
	}
	return result, err
}

func (t *transcript) formatError(err error) string {
	switch {
	case err == nil:
		return ""
	case errors.Is(err, context.Canceled):
		return " blocks"
	}
	text := " error " + t.format(err.Error())
	for _, sentinel := range sentinels {
		if errors.Is(err, sentinel) {
			text += " is:" + sentinel.Error()
		}
	}
	lost, _ := errors.AsType[*queue.LostError](err)
	batch, _ := errors.AsType[*queue.BatchError](err)
	update, _ := errors.AsType[*queue.UpdateError](err)
	flow, _ := errors.AsType[*queue.FailedFlowError](err)
	return text + t.format([]any{lost, batch, update, flow})
}

func (t *transcript) format(v any) string {
	var b strings.Builder
	t.write(&b, reflect.ValueOf(v))
	return b.String()
}

func (t *transcript) write(b *strings.Builder, v reflect.Value) {
	switch v.Kind() {
	case reflect.Invalid, reflect.Func:
	case reflect.Interface, reflect.Pointer:
		if err, ok := v.Interface().(error); ok && v.Type() == reflect.TypeFor[error]() {
			b.WriteString(t.formatError(err))
		} else {
			t.write(b, v.Elem())
		}
	case reflect.String:
		b.WriteString(generationInName.ReplaceAllStringFunc(v.String(), func(s string) string { return t.generation(s[1:]) }))
	case reflect.Struct:
		t.writeStruct(b, v)
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			b.Write(v.Bytes())
			return
		}
		b.WriteString("[")
		for i := range v.Len() {
			t.write(b, v.Index(i))
			b.WriteString(",")
		}
		b.WriteString("]")
	default:
		fmt.Fprintf(b, "%+v", v)
	}
}

func (t *transcript) writeStruct(b *strings.Builder, v reflect.Value) {
	switch x := v.Interface().(type) {
	case time.Time:
		b.WriteString(x.UTC().Format(time.RFC3339Nano))
		return
	case queue.Delivery:
		if x.Receipt.ID != "" {
			t.receipts = append(t.receipts, x.Receipt)
		}
	case queue.Enqueued:
		if x.ID != "" {
			t.enqueued = append(t.enqueued, x.Ref())
		}
	case queue.Returned:
		if x.FailedName != "" {
			t.failedNames = append(t.failedNames, x.FailedName)
			t.failures = append(t.failures, queue.Ref{Queue: x.Queue, ID: x.ID})
		}
	}
	b.WriteString(v.Type().Name() + "{")
	for field, value := range v.Fields() {
		switch {
		case value.IsZero(), (value.Kind() == reflect.Slice || value.Kind() == reflect.Map) && value.Len() == 0:
		case !field.IsExported(), slices.Contains(engineFields, field.Name):
		case field.Name == "Generation":
			b.WriteString(t.generation(value.String()) + " ")
		default:
			b.WriteString(field.Name + ":")
			t.write(b, value)
			b.WriteString(" ")
		}
	}
	b.WriteString("}")
}

func (t *transcript) generation(text string) string {
	if t.generations[text] == 0 {
		t.generations[text] = len(t.generations) + 1
	}
	return fmt.Sprint("#", t.generations[text])
}
