package forms

import (
	"time"

	"example.com/holdfast/internal/steplog"
)

// A Step describes a step that a checkpoint records, without its result.
type Step struct {
	Name       string     `json:"name"`
	Attempt    uint64     `json:"attempt" doc:"the attempt in which it finished"`
	FinishedAt time.Time  `json:"finished_at" doc:"by the worker's clock; for a sleep, when that began"`
	SleepUntil *time.Time `json:"sleep_until,omitempty" doc:"set if the step is a sleep: its planned end"`
}

// StepsOf returns the steps of a checkpoint, or nil if it holds something else.
func StepsOf(checkpoint []byte) (list []Step) {
	steps, err := steplog.Decode(checkpoint)
	if err != nil {
		return nil
	}
	for _, s := range steps {
		list = append(list, Step{s.Name, s.Attempt, time.UnixMilli(s.At).UTC(), nil})
		if s.IsSleep() {
			list[len(list)-1].SleepUntil = new(time.UnixMilli(s.Until).UTC())
		}
	}
	return list
}
