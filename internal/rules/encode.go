package rules

import (
	"bytes"
	"encoding/json"
	"reflect"
)

// EncodeValue encodes a payload, a result or a progress value as JSON, without
// HTML escaping. It returns a json.RawMessage as it is, unchecked.
func EncodeValue(value any) ([]byte, error) {
	if raw, ok := value.(json.RawMessage); ok {
		return raw, nil
	}
	// encoding/json ignores a MarshalJSON method with a pointer receiver unless
	// the value is addressable. It would encode a big.Int field as {}.
	if v := reflect.ValueOf(value); v.IsValid() {
		addressable := reflect.New(v.Type())
		addressable.Elem().Set(v)
		value = addressable.Interface()
	}
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(value); err != nil {
		return nil, err
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), nil
}
