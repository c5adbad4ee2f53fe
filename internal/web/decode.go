//go:build unix

package web

import (
	"errors"
	"io"
	"mime"
	"net/http"
	"net/url"
	"reflect"
	"strconv"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"example.com/holdfast/queue"
)

// decodeBody decodes a request's JSON object into v, a pointer to a struct. It
// is strict, because ignoring a misspelled option would change the call.
func decodeBody(w http.ResponseWriter, r *http.Request, limit int64, v any) error {
	kind, _, err := mime.ParseMediaType(r.Header.Get("Content-Type"))
	if err != nil || kind != "application/json" {
		return &serverError{"media_type", "the body must be JSON: send Content-Type: application/json"}
	}
	if r.URL.RawQuery != "" {
		return badf("this request takes its arguments in the body, and none in the query")
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, limit))
	var long *http.MaxBytesError
	switch {
	case errors.As(err, &long):
		return &serverError{"body_too_large", "the body of this request may have at most " + strconv.FormatInt(limit, 10) + " bytes"}
	case err != nil:
		return badf("the body did not arrive whole")
	}
	return decodeJSON(body, v)
}

// opaquePayloads leaves the validation of payloads to the store, which accepts
// duplicate names and unpaired surrogates inside them.
var opaquePayloads = json.JoinOptions(jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))

// decodeJSON decodes a request body. It checks each message of a batch as it
// goes, so that an oversized batch is rejected before it is allocated.
func decodeJSON(body []byte, v any) error {
	n := 0
	return decodeObject(body, v, json.UnmarshalFunc(func(text []byte, m *messageIn) error {
		if n == queue.MaxUpdate {
			return badf("messages has more than %d elements", queue.MaxUpdate)
		}
		if err := decodeObject(text, m, nil); err != nil {
			return badf("messages[%d]: %v", n, err)
		}
		n++
		return nil
	}))
}

// A presence records that a field occurred, and rejects a second occurrence.
type presence bool

func (p *presence) UnmarshalJSON([]byte) error {
	if *p {
		return jsontext.ErrDuplicateName
	}
	*p = true
	return nil
}

// decodeObject decodes an object into v, a pointer to a struct. It rejects
// unknown, duplicate and missing fields.
func decodeObject(text []byte, v any, nested *json.Unmarshalers) error {
	if jsontext.Value(text).Kind() != '{' {
		return badf("the body is not one JSON object")
	}
	t := reflect.TypeOf(v).Elem()
	var present map[string]presence
	err := json.Unmarshal(text, v, opaquePayloads, json.RejectUnknownMembers(true), json.WithUnmarshalers(nested))
	if err == nil {
		err = json.Unmarshal(text, &present, opaquePayloads)
	}
	if err != nil {
		return decodeError(err, t)
	}
	for _, f := range reflect.VisibleFields(t) {
		if required(f) && !bool(present[nameOf(f)]) {
			return badf("the field %s is missing", nameOf(f))
		}
	}
	return nil
}

// decodeError rewords an error from decoding into t without Go type names.
func decodeError(err error, t reflect.Type) error {
	if own, ok := errors.AsType[*serverError](err); ok {
		return own
	}
	if e, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		return badf("the body is not JSON: at byte %d: %v", e.ByteOffset, e.Err)
	}
	e, ok := errors.AsType[*json.SemanticError](err)
	switch {
	case !ok:
		return badf("the body is not JSON: %v", err)
	case errors.Is(err, json.ErrUnknownName):
		return badf("there is no field %s; the fields: %s", quoted(e.JSONPointer.LastToken()), strings.Join(namesOf(t), ", "))
	case errors.Is(err, jsontext.ErrDuplicateName):
		return badf("the field %s stands there twice", e.JSONPointer.LastToken())
	}
	want := "a 64-bit integer"
	switch e.GoType.Kind() {
	case reflect.Uint64:
		want = "an unsigned 64-bit integer"
	case reflect.String:
		want = "a string"
	case reflect.Bool:
		want = "true or false"
	case reflect.Slice:
		want = "an array"
	case reflect.Struct:
		want = "an RFC 3339 time"
	}
	return badf("%s must be %s", strings.TrimPrefix(string(e.JSONPointer), "/"), want)
}

// quoted truncates and quotes a client-supplied name for an error message.
func quoted(name string) string {
	const limit = 64
	if len(name) > limit {
		return strconv.QuoteToASCII(name[:limit]) + "…"
	}
	return strconv.QuoteToASCII(name)
}

// decodeQuery is like decodeBody for query parameters.
func decodeQuery(query string, v any) error {
	given, err := url.ParseQuery(query)
	if err != nil {
		return badf("the query is not as it must be")
	}
	to := reflect.ValueOf(v).Elem()
	for name, values := range given {
		field, known := fieldOf(to.Type(), name)
		if !known {
			return badf("there is no parameter %s; the parameters: %s", quoted(name), strings.Join(namesOf(to.Type()), ", "))
		}
		at := to.FieldByIndex(field.Index)
		if at.Kind() == reflect.Slice {
			at.Set(reflect.ValueOf(values))
			continue
		}
		if len(values) > 1 {
			return badf("the parameter %s stands there twice", name)
		}
		switch at.Kind() {
		case reflect.String:
			at.SetString(values[0])
		case reflect.Int:
			n, err := strconv.Atoi(values[0])
			if err != nil {
				return badf("%s is not a number", name)
			}
			at.SetInt(int64(n))
		case reflect.Bool:
			b, err := strconv.ParseBool(values[0])
			if err != nil {
				return badf("%s is not true or false", name)
			}
			at.SetBool(b)
		default:
			panic("a parameter of a type that no query has: " + name)
		}
	}
	for _, f := range reflect.VisibleFields(to.Type()) {
		if required(f) && !given.Has(nameOf(f)) {
			return badf("the parameter %s is missing", nameOf(f))
		}
	}
	return nil
}

func required(f reflect.StructField) bool { return f.Tag.Get("required") == "true" }

// fieldOf finds a field by its exact JSON name.
func fieldOf(t reflect.Type, name string) (reflect.StructField, bool) {
	for _, f := range reflect.VisibleFields(t) {
		if !f.Anonymous && nameOf(f) == name {
			return f, true
		}
	}
	return reflect.StructField{}, false
}

func nameOf(f reflect.StructField) string {
	name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
	return name
}

func namesOf(t reflect.Type) (names []string) {
	for _, f := range reflect.VisibleFields(t) {
		if !f.Anonymous {
			names = append(names, nameOf(f))
		}
	}
	return names
}
