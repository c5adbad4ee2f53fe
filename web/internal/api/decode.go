//go:build unix

package api

import (
	"errors"
	"io"
	"mime"
	"net/http"
	"net/url"
	"reflect"
	"strconv"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/internal/wire"
	"example.com/holdfast/queue"
)

// decodeBody decodes a request's JSON object into v, a pointer to a struct.
func decodeBody(w http.ResponseWriter, r *http.Request, limit int64, v any) error {
	kind, _, err := mime.ParseMediaType(r.Header.Get("Content-Type"))
	if err != nil || kind != "application/json" {
		return &serverError{"media_type", "the body must be JSON: send Content-Type: application/json"}
	}
	if r.URL.RawQuery != "" {
		return badf("a POST takes its arguments in the body, not in the query")
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, limit))
	var long *http.MaxBytesError
	switch {
	case errors.As(err, &long):
		return rules.Subclass("the request body is larger than "+strconv.FormatInt(limit, 10)+" bytes", queue.ErrTooLarge)
	case err != nil:
		return badf("the request body is incomplete")
	}
	return wire.Decode(body, v)
}

// decodeQuery is like decodeBody for query parameters.
func decodeQuery(query string, v any) error {
	given, err := url.ParseQuery(query)
	if err != nil {
		return badf("the query string is malformed")
	}
	to := reflect.ValueOf(v).Elem()
	fields := wire.Fields(to.Type())
	for name, values := range given {
		i, err := wire.FindField(fields, "parameter", name)
		if err != nil {
			return err
		}
		at := to.FieldByIndex(fields[i].Index)
		if err := setParameter(at, name, values); err != nil {
			return err
		}
		if err := fields[i].CheckGiven(at); err != nil {
			return err
		}
	}
	for _, f := range fields {
		if f.Required && !given.Has(f.JSON) {
			return badf("the parameter %s is missing", f.JSON)
		}
	}
	return nil
}

// setParameter parses the values of the named parameter into at.
func setParameter(at reflect.Value, name string, values []string) error {
	if at.Kind() == reflect.Slice {
		at.Set(reflect.ValueOf(values))
		return nil
	}
	if len(values) > 1 {
		return badf("the parameter %s occurs twice", name)
	}
	if at.Kind() == reflect.Pointer {
		at.Set(reflect.New(at.Type().Elem()))
		at = at.Elem()
	}
	if t, ok := at.Addr().Interface().(*time.Time); ok {
		if t.UnmarshalText([]byte(values[0])) != nil {
			return badf("%s must be an RFC 3339 time, such as 2030-01-31T08:00:00Z", name)
		}
		return nil
	}
	switch at.Kind() {
	case reflect.String:
		at.SetString(values[0])
	case reflect.Int:
		n, err := strconv.Atoi(values[0])
		if err != nil {
			return badf("%s must be an integer", name)
		}
		at.SetInt(int64(n))
	case reflect.Bool:
		b, err := strconv.ParseBool(values[0])
		if err != nil {
			return badf("%s must be true or false", name)
		}
		at.SetBool(b)
	default:
		panic("unsupported type for the query parameter " + name)
	}
	return nil
}

// checkRange returns an error if the named argument is outside [low, high].
func checkRange[T int | int64](name string, value, low, high T) error {
	if value < low || value > high {
		return badf("%s is %d, must be from %d to %d", name, value, low, high)
	}
	return nil
}
