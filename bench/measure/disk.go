//go:build unix

package measure

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// A Device is a block device. Its counters include other programs' writes.
type Device struct {
	stat string // path of the sysfs stat file
	Kind string // "rotating", "not rotating" or empty
}

// Traffic counts a device's written bytes and flushes.
type Traffic struct{ Bytes, Flushes float64 }

func (t Traffic) sub(u Traffic) Traffic { return Traffic{t.Bytes - u.Bytes, t.Flushes - u.Flushes} }

func (t Traffic) scale(x float64) Traffic { return Traffic{t.Bytes * x, t.Flushes * x} }

// sysBlock lists block devices by major:minor number.
const sysBlock = "/sys/dev/block"

// FindDevice returns the device that holds dir, or nil if there is none with
// usable counters, as on tmpfs.
func FindDevice(dir string) (*Device, error) {
	major, minor, err := deviceNumber(dir)
	if errors.Is(err, errors.ErrUnsupported) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return findDevice(filepath.Join(sysBlock, fmt.Sprintf("%d:%d", major, minor)))
}

func findDevice(entry string) (*Device, error) {
	real, err := filepath.EvalSymlinks(entry)
	if os.IsNotExist(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if _, err := os.Stat(filepath.Join(real, "partition")); err == nil {
		real = filepath.Dir(real) // flushes are counted for the whole disk only
	}
	d := &Device{stat: filepath.Join(real, "stat")}
	if text, err := os.ReadFile(filepath.Join(real, "queue", "rotational")); err == nil {
		d.Kind = map[string]string{"0": "not rotating", "1": "rotating"}[strings.TrimSpace(string(text))]
	}
	if _, err := d.Traffic(); err != nil {
		return nil, nil // old kernels do not count flushes
	}
	return d, nil
}

// Traffic reads the counters.
func (d *Device) Traffic() (Traffic, error) {
	text, err := os.ReadFile(d.stat)
	if err != nil {
		return Traffic{}, err
	}
	return parseTraffic(string(text))
}

// parseTraffic parses field 7 (512-byte sectors written) and field 16
// (flushes). See Documentation/block/stat.rst in the Linux source.
func parseTraffic(text string) (Traffic, error) {
	fields := strings.Fields(text)
	if len(fields) < 17 {
		return Traffic{}, fmt.Errorf("unexpected counters: %q", text)
	}
	sectors, err := strconv.ParseFloat(fields[6], 64)
	if err != nil {
		return Traffic{}, err
	}
	flushes, err := strconv.ParseFloat(fields[15], 64)
	return Traffic{Bytes: sectors * 512, Flushes: flushes}, err
}

// IdleTraffic sleeps for d and returns the traffic per second in that time.
func (dev *Device) IdleTraffic(d time.Duration) (Traffic, error) {
	before, err := dev.Traffic()
	if err != nil {
		return Traffic{}, err
	}
	began := time.Now()
	time.Sleep(d)
	after, err := dev.Traffic()
	return after.sub(before).scale(1 / time.Since(began).Seconds()), err
}
