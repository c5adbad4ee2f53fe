//go:build unix

package explore

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"testing"

	"example.com/holdfast/internal/crashtest/inject"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/fsguard"
)

// A register is a minimal version of the store's commit protocol: a counter in
// /store/state that names an object directory and is replaced atomically.
type register struct {
	fs    fsguard.FS
	store fsguard.Dir
	value int
}

// Faults in the register's recovery. They exercise the parts of the explorer
// that crash the recovering process.
const (
	recoveryNotDurable inject.FSFault = "recovery trusts unsynced state"
	recoveryOnlySyncs  inject.FSFault = "recovery syncs without rewriting"
)

const base = 5 // the initial value

func state(value int, object string) string {
	return fmt.Sprintf("value=%04d object=%s.\n", value, object)
}

func payload(value int) string { return fmt.Sprintf("payload of %04d", value) }

func setUpRegister(t testing.TB, d *simfs.Disk) {
	d.MkdirAll("/store/objects/o5.0")
	d.WriteRaw("/store/objects/o5.0/payload", []byte(payload(base)))
	d.WriteRaw("/store/state", []byte(state(base, "o5.0")))
}

// openRegister locks and reads the register, then rewrites it to make it
// durable.
func openRegister(fs_ fsguard.FS, fault inject.FSFault) (*register, error) {
	fs_ = fault.Wrap(fs_)
	store, err := fs_.OpenRoot("/store")
	if err != nil {
		return nil, err
	}
	r := &register{fs: fs_, store: store}
	if err := store.Lock(fsguard.Exclusive); err != nil {
		return nil, err
	}
	text, err := r.read("state")
	if err != nil {
		return nil, err
	}
	var object string
	if r.value, object, err = parseState(text); err != nil {
		return nil, err
	}
	if object != "none" {
		if err := r.checkObject(object); err != nil {
			return nil, err
		}
	}
	switch fault {
	case recoveryNotDurable:
		return r, nil
	case recoveryOnlySyncs:
		return r, store.Sync()
	}
	return r, r.publish(text)
}

func parseState(text string) (value int, object string, err error) {
	text, ok := strings.CutSuffix(text, ".\n")
	if ok {
		_, err = fmt.Sscanf(text, "value=%04d object=%s", &value, &object)
	}
	if !ok || err != nil {
		return 0, "", fmt.Errorf("state is damaged: %q", text)
	}
	return value, object, nil
}

func (r *register) checkObject(name string) error {
	objects, err := r.store.OpenDir("objects")
	if err != nil {
		return err
	}
	defer objects.Close()
	dir, err := objects.OpenDir(name)
	if err != nil {
		return err
	}
	defer dir.Close()
	text, err := (&register{store: dir}).read("payload")
	if err == nil && text != payload(r.value) {
		err = fmt.Errorf("payload is %q", text)
	}
	return err
}

func (r *register) read(name string) (string, error) {
	f, err := r.store.Open(name)
	if err != nil {
		return "", err
	}
	defer f.Close()
	data, err := fsguard.ReadAll(f, 1000)
	return string(data), err
}

// increment adds one and returns the new value.
func (r *register) increment() (int, error) {
	next := r.value + 1
	object, err := r.writeObject(next)
	if err != nil {
		return 0, err
	}
	if err := r.publish(state(next, object)); err != nil {
		return 0, err
	}
	r.value = next
	return next, nil
}

func (r *register) writeObject(value int) (string, error) {
	objects, err := r.store.OpenDir("objects")
	if err != nil {
		return "", err
	}
	defer objects.Close()
	name := ""
	for i := 0; ; i++ {
		name = fmt.Sprintf("o%d.%d", value, i)
		if err = objects.Mkdir(name); !errors.Is(err, fs.ErrExist) {
			break
		}
	}
	if err != nil {
		return "", err
	}
	dir, err := objects.OpenDir(name)
	if err != nil {
		return "", err
	}
	defer dir.Close()
	f, err := dir.Create("payload")
	if err != nil {
		return "", err
	}
	defer f.Close()
	if _, err := f.WriteAt([]byte(payload(value)), 0); err != nil {
		return "", err
	}
	return name, r.fs.SyncAll(f, dir, objects)
}

// publish replaces the state with text.
func (r *register) publish(text string) error {
	f, err := r.store.Create("state.tmp")
	if errors.Is(err, fs.ErrExist) { // left by a crash
		if err := r.store.Remove("state.tmp"); err != nil {
			return err
		}
		f, err = r.store.Create("state.tmp")
	}
	if err != nil {
		return err
	}
	defer f.Close()
	if _, err := f.WriteAt([]byte(text), 0); err != nil {
		return err
	}
	if err := f.Sync(); err != nil {
		return err
	}
	if err := r.store.Rename("state.tmp", "state"); err != nil {
		return err
	}
	return r.store.Sync()
}

// readerScenario is registerScenario with a Check that only recovers and reads.
func readerScenario(fault inject.FSFault) Scenario { return scenario(fault, false) }

// registerScenario increments twice. The journal has the values that were
// acknowledged; a begun increment may have added one.
func registerScenario(fault inject.FSFault) Scenario { return scenario(fault, true) }

func scenario(fault inject.FSFault, goOn bool) Scenario {
	increment := func(r *register, j *Journal) (int, error) {
		j.Begin("add", 1)
		v, err := r.increment()
		if err != nil {
			j.Fail("add", err)
			return 0, err
		}
		j.Ack("value", v)
		return v, nil
	}
	return Scenario{
		Name:  "register",
		Setup: setUpRegister,
		Run: func(fs fsguard.FS, j *Journal) {
			r, err := openRegister(fs, fault)
			for i := 0; i < 2 && err == nil; i++ {
				_, err = increment(r, j)
			}
		},
		Check: func(t testing.TB, fs fsguard.FS, j *Journal) error {
			low, high := base, base
			for _, e := range j.Entries() {
				switch e.State {
				case Acked:
					v := e.Value.(int)
					if v < low || v > high {
						return fmt.Errorf("value %d was returned, want %d to %d", v, low, high)
					}
					low, high = v, v
				case Begun:
					high++
				}
			}
			r, err := openRegister(fs, fault)
			if err != nil {
				return err
			}
			if r.value < low || r.value > high {
				return fmt.Errorf("value is %d, want %d to %d", r.value, low, high)
			}
			j.Ack("value", r.value)
			if !goOn {
				return nil
			}
			v, err := increment(r, j)
			if err == nil && v != r.value {
				t.Fatalf("increment returned %d, register holds %d", v, r.value)
			}
			return err
		},
	}
}
