//go:build unix

package simfs

import "testing"

func TestStateIncludesDependenciesOnLaterOperations(t *testing.T) {
	state := func(order ...int) string {
		d := NewDisk()
		d.MkdirAll("/store/objects/later")
		d.WriteRaw("/store/state", nil)
		early := d.root.names["store"]
		late, file := early.names["objects"].names["later"], early.names["state"]
		late.ops = []*nameOp{{kind: opArrive, name: "a", node: file}, {kind: opArrive, name: "b", node: file}}
		for i, name := range []string{"x", "y"} {
			early.ops = append(early.ops, &nameOp{kind: opLeave, name: name, node: file, deps: []*nameOp{late.ops[order[i]]}})
		}
		return string(d.AppendState(nil))
	}
	if state(0, 1) == state(1, 0) {
		t.Error("disks with different dependencies have the same state")
	}
}
