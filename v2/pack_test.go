//go:build unix

package holdfast

// jsonOf is a payload of exactly n bytes.
//PORT func (r *rig) jsonOf(n int) []byte {
//PORT 	return fmt.Appendf(nil, `"%s"`, bytes.Repeat([]byte{'x'}, n-2))
//PORT }

// packed is the objects of the open draft; they are checked and committed.
//PORT func (r *rig) packed() []object {
//PORT 	r.Helper()
//PORT 	var made []object
//PORT 	pack := r.calls.pack
//PORT 	r.calls.pack = func(d *draft, newToken func() (token, error)) (objects []object, err error) {
//PORT 		made, err = pack(d, newToken)
//PORT 		return made, err
//PORT 	}
//PORT 	r.commit()
//PORT 	r.calls.pack = pack
//PORT 	return made
//PORT }

// delivers checks that every live and failed reference reads as it should.
//PORT func (r *rig) delivers(want map[string]string) {
//PORT 	r.Helper()
//PORT 	got := 0
//PORT 	r.base.refs(func(_, id string, ref *ref) bool {
//PORT 		got++
//PORT 		payload, damage, err := r.read(ref)
//PORT 		if err != nil || damage != "" || string(payload) != want[id] {
//PORT 			r.Fatalf("%s reads as %.100q, %s, %v; want %.100q", id, payload, damage, err, want[id])
//PORT 		}
//PORT 		return true
//PORT 	})
//PORT 	if got != len(want) {
//PORT 		r.Fatalf("%d references, want %d", got, len(want))
//PORT 	}
//PORT }

// enqueueSizes enqueues a message of each size, in order, named by its index.
//PORT func (r *rig) enqueueSizes(sizes ...int) {
//PORT 	r.Helper()
//PORT 	for i, n := range sizes {
//PORT 		_, err := r.enqueue("mail", arrival{id: fmt.Sprintf("%02d", i), payload: r.jsonOf(n)})
//PORT 		r.is(err, nil)
//PORT 	}
//PORT }

//PORT func TestPackOneMessageVerbatim(t *testing.T) {
//PORT 	for _, payload := range []string{`1`, " {\"a\" : 1.0}\r\n\t", `"` + "\u2028" + `<&>"`, `{"b":9007199254740993,"b":1e400}`} {
//PORT 		r := newRig(t)
//PORT 		_, err := r.enqueue("mail", arrival{id: "m", payload: []byte(payload)})
//PORT 		r.is(err, nil)
//PORT 		objects := r.packed()
//PORT 		if len(objects) != 1 || string(objects[0].data) != payload {
//PORT 			t.Errorf("%q became %v", payload, objects)
//PORT 		}
//PORT 		if p := r.slot().pending; p.object != objects[0].name || p.off != 0 || p.size != int64(len(payload)) {
//PORT 			t.Errorf("%q: the reference is %+v", payload, *p)
//PORT 		}
//PORT 		r.delivers(map[string]string{"m": payload})
//PORT 	}
//PORT }

//PORT func TestPackSeveralShareAnArray(t *testing.T) {
//PORT 	r := newRig(t)
//PORT 	payloads := []string{" 1 ", `{"a":[1,2]}`, "\n\"<&>\"\n", "[]", "1e400", "1e400"}
//PORT 	want := map[string]string{}
//PORT 	for i, p := range payloads {
//PORT 		id := fmt.Sprint(9 - i) // not the order of the slots
//PORT 		want[id] = p
//PORT 		_, err := r.enqueue([]string{"mail", "news"}[i%2], arrival{id: id, payload: []byte(p)})
//PORT 		r.is(err, nil)
//PORT 	}
//PORT 	objects := r.packed()
//PORT 	if len(objects) != 1 {
//PORT 		t.Fatalf("%d objects, want one for all queues", len(objects))
//PORT 	}
//PORT 	const text = "[ 1 ,{\"a\":[1,2]},\n\"<&>\"\n,[],1e400,1e400]"
//PORT 	if string(objects[0].data) != text {
//PORT 		t.Errorf("got %q, want %q", objects[0].data, text)
//PORT 	}
//PORT 	var elements []json.RawMessage
//PORT 	if err := json.Unmarshal(objects[0].data, &elements); err != nil || len(elements) != len(payloads) {
//PORT 		t.Errorf("%d elements, %v; want %d", len(elements), err, len(payloads))
//PORT 	}
//PORT 	r.delivers(want)
//PORT }

//PORT func TestPackSizes(t *testing.T) {
//PORT 	const kib = 1 << 10
//PORT 	for _, c := range []struct {
//PORT 		name  string
//PORT 		sizes []int
//PORT 		want  []int // the objects' sizes
//PORT 	}{
//PORT 		{"64 KiB share", []int{64 * kib, 64 * kib}, []int{128*kib + 3}},
//PORT 		{"a byte more has its own", []int{10, 64*kib + 1, 20}, []int{64*kib + 1, 33}},
//PORT 		{"alone in the middle of large ones", []int{70 * kib, 10, 80 * kib}, []int{70 * kib, 80 * kib, 10}},
//PORT 		{"large ones never share", []int{64*kib + 1, 64*kib + 1, 3 << 20}, []int{64*kib + 1, 64*kib + 1, 3 << 20}},
//PORT 		{"exactly 1 MiB", append(repeated(15, 64*kib), 1<<20-1-15*(64*kib+1)-1), []int{1 << 20}},
//PORT 		{"a byte more than 1 MiB", append(repeated(15, 64*kib), 1<<20-15*(64*kib+1)-1), []int{15*(64*kib+1) + 1, 1<<20 - 15*(64*kib+1) - 1}},
//PORT 		{"40 of 64 KiB", repeated(40, 64*kib), []int{15*(64*kib+1) + 1, 15*(64*kib+1) + 1, 10*(64*kib+1) + 1}},
//PORT 	} {
//PORT 		t.Run(c.name, func(t *testing.T) {
//PORT 			r := newRig(t)
//PORT 			r.enqueueSizes(c.sizes...)
//PORT 			var got []int
//PORT 			for _, o := range r.packed() {
//PORT 				got = append(got, len(o.data))
//PORT 				if len(o.data) > maxBatchObject && o.data[0] == '[' {
//PORT 					t.Errorf("a shared object of %d bytes", len(o.data))
//PORT 				}
//PORT 			}
//PORT 			if fmt.Sprint(got) != fmt.Sprint(c.want) {
//PORT 				t.Errorf("objects of %v bytes, want %v", got, c.want)
//PORT 			}
//PORT 			want := map[string]string{}
//PORT 			for i, n := range c.sizes {
//PORT 				want[fmt.Sprintf("%02d", i)] = string(r.jsonOf(n))
//PORT 			}
//PORT 			r.delivers(want)
//PORT 		})
//PORT 	}
//PORT }

func repeated(n, size int) []int {
	sizes := make([]int, n)
	for i := range sizes {
		sizes[i] = size
	}
	return sizes
}

// Several calls meet in one commit. Only what the committed state names is written,
// and what it names is what the last call said.
//PORT func TestPackWhatTheCommitEndsWith(t *testing.T) {
//PORT 	const mine = `{"id":"m"}` // as arrivalOf and put say
//PORT 	claim := func(r *rig) queue.Receipt {
//PORT 		d, err := r.load("mail", "m", oneMinute)
//PORT 		r.is(err, nil)
//PORT 		return d.Receipt
//PORT 	}
//PORT 	enqueue := func(r *rig, how queue.IfExists, payload string) {
//PORT 		_, err := r.enqueue("mail", arrival{id: "m", payload: []byte(payload), ifExists: how})
//PORT 		r.is(err, nil)
//PORT 	}
//PORT 	refusedAfter := func(r *rig, f func(d *draft)) {
//PORT 		no := errors.New("no")
//PORT 		r.is(r.apply("a refused update", func(d *draft) error {
//PORT 			return d.atomically(func() error { f(d); return no })
//PORT 		}), no)
//PORT 	}
//PORT 	for _, c := range []struct {
//PORT 		name     string
//PORT 		standing string
//PORT 		calls    func(r *rig, last queue.Receipt)
//PORT 		written  string            // all objects of the commit
//PORT 		want     map[string]string // beside the bystander
//PORT 	}{
//PORT 		{"superseded", "absent", func(r *rig, _ queue.Receipt) {
//PORT 			enqueue(r, queue.Refuse, "1")
//PORT 			enqueue(r, queue.Replace, "2")
//PORT 		}, "2", map[string]string{"m": "2"}},
//PORT 		{"superseded, among others", "absent", func(r *rig, _ queue.Receipt) {
//PORT 			enqueue(r, queue.Refuse, "1")
//PORT 			_, err := r.enqueue("mail", arrivalOf("n", queue.Refuse))
//PORT 			r.is(err, nil)
//PORT 			enqueue(r, queue.Replace, "2")
//PORT 		}, `[{"id":"n"},2]`, map[string]string{"m": "2", "n": `{"id":"n"}`}},
//PORT 		{"cleared", "absent", func(r *rig, _ queue.Receipt) {
//PORT 			enqueue(r, queue.Refuse, "1")
//PORT 			r.clear("mail", false)
//PORT 		}, "", nil},
//PORT 		{"cleared and enqueued again", "absent", func(r *rig, _ queue.Receipt) {
//PORT 			enqueue(r, queue.Refuse, "1")
//PORT 			r.clear("mail", false)
//PORT 			enqueue(r, queue.Refuse, "2")
//PORT 		}, "2", map[string]string{"m": "2"}},
//PORT 		{"kept", "absent", func(r *rig, _ queue.Receipt) {
//PORT 			enqueue(r, queue.Refuse, "1")
//PORT 			enqueue(r, queue.Keep, "2")
//PORT 		}, "1", map[string]string{"m": "1"}},
//PORT 		{"refused batch", "absent", func(r *rig, _ queue.Receipt) {
//PORT 			_, err := r.enqueueAll("mail", arrivalOf("x", queue.Refuse), arrivalOf("x", queue.Refuse))
//PORT 			r.is(err, queue.ErrDuplicate)
//PORT 			enqueue(r, queue.Refuse, "1")
//PORT 		}, "1", map[string]string{"m": "1"}},
//PORT 		{"claimed", "absent", func(r *rig, _ queue.Receipt) {
//PORT 			enqueue(r, queue.Refuse, "1")
//PORT 			claim(r)
//PORT 		}, "1", map[string]string{"m": "1"}},
//PORT 		{"claimed and acked", "absent", func(r *rig, _ queue.Receipt) {
//PORT 			enqueue(r, queue.Refuse, "1")
//PORT 			r.is(r.ack(claim(r)), nil)
//PORT 		}, "", map[string]string{}},
//PORT 		{"claimed and released", "absent", func(r *rig, _ queue.Receipt) {
//PORT 			enqueue(r, queue.Refuse, "1")
//PORT 			r.is(r.release(claim(r)), nil)
//PORT 		}, "1", map[string]string{"m": "1"}},
//PORT 		{"claimed and failed", "absent", func(r *rig, _ queue.Receipt) {
//PORT 			enqueue(r, queue.Refuse, "1")
//PORT 			_, err := r.fail(claim(r), "no", "elsewhere")
//PORT 			r.is(err, nil)
//PORT 		}, "1", map[string]string{"m": "1"}},
//PORT 		{"claimed, failed and purged", "absent", func(r *rig, _ queue.Receipt) {
//PORT 			enqueue(r, queue.Refuse, "1")
//PORT 			_, err := r.fail(claim(r), "no", "")
//PORT 			r.is(err, nil)
//PORT 			r.is(r.purge("", "m"), nil)
//PORT 		}, "", map[string]string{}},
//PORT 		{"failed and purged, and its name taken again", "absent", func(r *rig, _ queue.Receipt) {
//PORT 			enqueue(r, queue.Refuse, "1")
//PORT 			_, err := r.fail(claim(r), "no", "")
//PORT 			r.is(err, nil)
//PORT 			r.is(r.purge("", "m"), nil)
//PORT 			enqueue(r, queue.Refuse, "2")
//PORT 			_, err = r.fail(claim(r), "no", "")
//PORT 			r.is(err, nil)
//PORT 		}, "2", map[string]string{"m": "2"}},
//PORT 		{"payload replaced", "leased", func(r *rig, x queue.Receipt) {
//PORT 			r.is(r.replacePayload(x, " 2"), nil)
//PORT 		}, " 2", map[string]string{"m": " 2"}},
//PORT 		{"payload replaced twice", "leased", func(r *rig, x queue.Receipt) {
//PORT 			r.is(r.replacePayload(x, "2"), nil)
//PORT 			r.is(r.replacePayload(x, "33"), nil)
//PORT 		}, "33", map[string]string{"m": "33"}},
//PORT 		{"payload of a reaped claim replaced", "reaped", func(r *rig, x queue.Receipt) {
//PORT 			r.is(r.replacePayload(x, "2"), nil)
//PORT 		}, "2", map[string]string{"m": "2"}},
//PORT 		{"payload replaced and released", "leased", func(r *rig, x queue.Receipt) {
//PORT 			r.is(r.replacePayload(x, "2"), nil)
//PORT 			r.is(r.release(x), nil)
//PORT 		}, "2", map[string]string{"m": "2"}},
//PORT 		{"payload replaced and acked", "leased", func(r *rig, x queue.Receipt) {
//PORT 			r.is(r.replacePayload(x, "2"), nil)
//PORT 			r.is(r.ack(x), nil)
//PORT 		}, "", map[string]string{}},
//PORT 		{"payload replaced and failed", "leased", func(r *rig, x queue.Receipt) {
//PORT 			r.is(r.replacePayload(x, `"longer than the one before"`), nil)
//PORT 			_, err := r.fail(x, "no", "")
//PORT 			r.is(err, nil)
//PORT 		}, `"longer than the one before"`, map[string]string{"m": `"longer than the one before"`}},
//PORT 		{"payload replaced and the replacement refused", "leased", func(r *rig, x queue.Receipt) {
//PORT 			refusedAfter(r, func(d *draft) { r.is(d.replacePayload(x, []byte("2")), nil) })
//PORT 			r.is(r.release(x), nil)
//PORT 		}, "", map[string]string{"m": mine}},
//PORT 		{"payload replaced and a second replacement refused", "leased", func(r *rig, x queue.Receipt) {
//PORT 			r.is(r.replacePayload(x, "2"), nil)
//PORT 			refusedAfter(r, func(d *draft) { r.is(d.replacePayload(x, []byte("3")), nil) })
//PORT 		}, "2", map[string]string{"m": "2"}},
//PORT 		{"payload replaced and a failure refused", "leased", func(r *rig, x queue.Receipt) {
//PORT 			r.is(r.replacePayload(x, "2"), nil)
//PORT 			refusedAfter(r, func(d *draft) {
//PORT 				_, err := d.fail(x, "no", "")
//PORT 				r.is(err, nil)
//PORT 			})
//PORT 		}, "2", map[string]string{"m": "2"}},
//PORT 	} {
//PORT 		t.Run(c.name, func(t *testing.T) {
//PORT 			r := newRig(t)
//PORT 			last := r.stand(c.standing)
//PORT 			c.calls(r, last)
//PORT 			var written []byte
//PORT 			for _, o := range r.packed() {
//PORT 				written = append(written, o.data...)
//PORT 			}
//PORT 			if string(written) != c.written {
//PORT 				t.Errorf("written %q, want %q", written, c.written)
//PORT 			}
//PORT 			if c.want != nil {
//PORT 				c.want["bystander"] = `{"id":"bystander"}`
//PORT 			}
//PORT 			if c.name == "cleared and enqueued again" {
//PORT 				delete(c.want, "bystander")
//PORT 			}
//PORT 			r.delivers(c.want)
//PORT 		})
//PORT 	}
//PORT }

// In a batch object the bytes behind a message belong to the next one: a reference
// that keeps its place and takes another size would name them.
//PORT func TestPackReplacedAndFailedBesideNeighbours(t *testing.T) {
//PORT 	r := newRig(t)
//PORT 	_, err := r.enqueueAll("mail", arrivalOf("m", queue.Refuse), arrivalOf("n", queue.Refuse))
//PORT 	r.settled(err)
//PORT 	x := r.take("m").Receipt
//PORT 	r.is(r.replacePayload(x, `"longer than what it replaces"`), nil)
//PORT 	_, err = r.fail(x, "no", "")
//PORT 	r.settled(err)
//PORT 	r.delivers(map[string]string{"m": `"longer than what it replaces"`, "n": `{"id":"n"}`})
//PORT }

//PORT func TestPackWithoutRandomness(t *testing.T) {
//PORT 	none := errors.New("no randomness")
//PORT 	for _, sizes := range [][]int{{10}, {10, 10}, {1 << 17}, {1 << 17, 10}, repeated(20, 1<<16)} {
//PORT 		r := newRig(t)
//PORT 		r.enqueueSizes(sizes...)
//PORT 		for left := range len(sizes) {
//PORT 			objects, err := r.d.pack(func() (token, error) {
//PORT 				if left--; left < 0 {
//PORT 					return token{}, none
//PORT 				}
//PORT 				return r.token(), nil
//PORT 			})
//PORT 			if err == nil {
//PORT 				break
//PORT 			}
//PORT 			if !errors.Is(err, none) || objects != nil {
//PORT 				t.Errorf("%v: got %d objects and %v", sizes, len(objects), err)
//PORT 			}
//PORT 		}
//PORT 		r.drop()
//PORT 	}
//PORT }
