package history

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"
)

// Payload returns the test payload for an ID. Enqueue uses version 0, and
// Migrate later ones.
func Payload(id string, version int) []byte {
	v := ""
	if version != 0 {
		v = `"v":` + strconv.Itoa(version) + `, `
	}
	return []byte(`{ ` + v + `"id":"` + id + `", "n":9007199254740993, "s":"😀 <&> \u2028" }`)
}

// Content identifies a message's payload and checkpoint.
type Content struct {
	Version int `json:"version,omitempty"`

	// Source is the ID or schedule name that the payload was made for, if the
	// store gave the message another ID.
	Source string `json:"source,omitempty"`

	Checkpoint string `json:"checkpoint,omitempty"`
}

// contentOf identifies the payload of message id, or returns an error if any
// byte is wrong.
func contentOf(id string, payload, checkpoint []byte) (c Content, _ error) {
	var fields struct {
		V  int
		ID string
	}
	err := json.Unmarshal(payload, &fields)
	if err != nil || !bytes.Equal(payload, Payload(fields.ID, fields.V)) {
		return c, fmt.Errorf("the payload of %s is %q", id, payload)
	}
	c.Version = fields.V
	c.Checkpoint = string(checkpoint)
	if fields.ID != id {
		c.Source = fields.ID
	}
	return c, nil
}

// ackResult returns the result of an ack step, which is empty for version 0.
func ackResult(st Step) string {
	if st.Version == 0 {
		return ""
	}
	return strconv.Itoa(st.Version)
}

// checkpointOf returns the checkpoint that a step saves.
func checkpointOf(st Step) string { return "[ " + strconv.Itoa(st.Version) + " ]" }
