//go:build unix

package holdfast

import "example.com/holdfast/internal/fsguard"

// records lists and checks the retirement records.
func records(q fsguard.Dir) ([]Record, error) {
	root, err := openIn(q, retirementsDir)
	if root == nil || err != nil {
		return nil, err
	}
	defer root.Close()
	listed, err := root.ReadDir()
	if err != nil {
		return nil, err
	}
	var out []Record
	for _, name := range listed {
		r := Record{File: retirementsDir + "/" + name}
		id, ok := cutID(name, pendingSuffix)
		if !ok {
			r.Why = "its name is not an entry name"
		} else {
			r.ID = id
			r.Why, err = recordProblem(q, root, namesOf(id))
			if err != nil {
				return nil, err
			}
		}
		out = append(out, r)
	}
	return out, nil
}

// recordProblem returns the reason the record of n cannot be recovered, or "".
func recordProblem(q, root fsguard.Dir, n names) (string, error) {
	info, exists, err := lstat(root, n.pending)
	switch {
	case err != nil || !exists:
		return "", err
	case !info.Mode.IsDir():
		return "it is not a directory", nil
	}
	record, err := openIn(root, n.pending)
	if record == nil || err != nil {
		return "", err
	}
	defer record.Close()
	inside, err := record.ReadDir()
	switch {
	case err != nil || len(inside) == 0:
		return "", err
	case len(inside) != 1 || inside[0] != retiredEntry:
		return "it must contain exactly one entry", nil
	}
	for _, file := range []struct {
		dir       fsguard.Dir
		name, why string
	}{{record, retiredEntry, "its entry is not a regular file"}, {q, n.processing, "it has no matching claim"}} {
		info, exists, err := lstat(file.dir, file.name)
		if err != nil {
			return "", err
		}
		if !exists || !info.Mode.IsRegular() {
			return file.why, nil
		}
	}
	return "", nil
}
