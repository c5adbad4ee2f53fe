//go:build unix

// Package measure samples elapsed time, CPU time and disk traffic, and computes
// medians, ranges and ratios.
package measure

import "time"

// A Sample holds one trial's measurements. Unavailable values are negative.
type Sample struct {
	Messages  int
	Elapsed   time.Duration
	CPU       time.Duration // user and system time of all processes involved
	ServerCPU time.Duration // the Redis server's part of CPU; zero without one
	Written   float64       // bytes written to the device, minus idle traffic
	Flushes   float64       // device flushes, minus idle traffic

	Latencies []time.Duration // from arrival to start, if measured
}

// PerMessage returns seconds per message.
func (s Sample) PerMessage() float64 { return s.Elapsed.Seconds() / float64(s.Messages) }

// Rate returns messages per second.
func (s Sample) Rate() float64 { return float64(s.Messages) / s.Elapsed.Seconds() }

// A Meter measures one trial.
type Meter struct {
	Device *Device // optional
	Idle   Traffic // background traffic per second
	Pids   []int   // other processes whose CPU time counts

	// ServerCPU, if set, reads the CPU time of the Redis server.
	ServerCPU func() (time.Duration, error)

	server time.Duration
	began  time.Time
	cpu    time.Duration
	before Traffic
}

// Start begins a trial.
func (m *Meter) Start() error {
	var err error
	m.cpu, err = cpuTime(m.Pids)
	if err != nil {
		return err
	}
	if m.Device != nil {
		m.before, err = m.Device.Traffic()
		if err != nil {
			return err
		}
	}
	if m.ServerCPU != nil {
		m.server, err = m.ServerCPU()
		if err != nil {
			return err
		}
	}
	m.began = time.Now()
	return nil
}

// Stop ends the trial and returns its measurements.
func (m *Meter) Stop(messages int) (Sample, error) {
	s := Sample{Messages: messages, Elapsed: time.Since(m.began), Written: -1, Flushes: -1}
	cpu, err := cpuTime(m.Pids)
	if err != nil {
		return s, err
	}
	s.CPU = cpu - m.cpu
	if m.ServerCPU != nil {
		cpu, err = m.ServerCPU()
		if err != nil {
			return s, err
		}
		s.ServerCPU = cpu - m.server
	}
	if m.Device == nil {
		return s, nil
	}
	after, err := m.Device.Traffic()
	if err != nil {
		return s, err
	}
	t := after.sub(m.before).sub(m.Idle.scale(s.Elapsed.Seconds()))
	// The idle estimate may exceed the actual traffic.
	s.Written = max(t.Bytes, 0)
	s.Flushes = max(t.Flushes, 0)
	return s, nil
}
