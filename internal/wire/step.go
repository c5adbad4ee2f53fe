package wire

import (
	"encoding/json"
	"time"

	"example.com/holdfast/internal/rules"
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
	steps, err := rules.DecodeSteps(checkpoint)
	if err != nil {
		return nil
	}
	for _, s := range steps {
		step := Step{Name: s.Name, Attempt: s.Attempt, FinishedAt: time.UnixMilli(s.At).UTC()}
		if s.IsSleep() {
			step.SleepUntil = new(time.UnixMilli(s.Until).UTC())
		}
		// Any client can write a checkpoint, and JSON has no form for some times.
		if _, err := json.Marshal(step); err != nil {
			return nil
		}
		list = append(list, step)
	}
	return list
}
