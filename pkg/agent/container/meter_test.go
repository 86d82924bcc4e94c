package container

import (
	"testing"
	"time"
)

func TestWindowKeepsTheNewestSamples(t *testing.T) {
	t.Parallel()
	m := &meter{at: time.Unix(1000, 0)}
	for i := range window + 5 {
		p := point{ago: 5000, cpu: uint32(i)}
		if len(m.ring) < window {
			m.ring = append(m.ring, p)
			continue
		}
		m.ring[m.next] = p
		m.next = (m.next + 1) % window
	}
	got := m.samples()
	if len(got) != window || got[0].CPUMilli != 5 || got[window-1].CPUMilli != window+4 || !got[0].At.Equal(time.Unix(1000-5*(window-1), 0)) {
		t.Errorf("%d samples from %+v to %+v", len(got), got[0], got[len(got)-1])
	}
}

func TestPressureIsReadFromTheKernelsText(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]uint16{
		"some avg10=12.34 avg60=0.00 avg300=0.00 total=5\nfull avg10=99.00 avg60=0.00 avg300=0.00 total=0\n": 1234,
		"some avg10=100.00 avg60=0.00": 10000, "": 0, "some avg10=x ": 0, "some avg10=-1 ": 0, "full avg10=1.00 ": 0,
	} {
		if got := pressure([]byte(text)); got != want {
			t.Errorf("%q: %d, want %d", text, got, want)
		}
	}
}
