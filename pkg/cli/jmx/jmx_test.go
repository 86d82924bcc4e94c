package jmx

import (
	"testing"
)

func FuzzAnswers(f *testing.F) {
	const head = "\x51" + streamStart + "\x77\x0f\x0112345678901234"
	f.Add([]byte(head + "sr\x00\x0ejava.lang.Long12345678"))
	f.Add([]byte(head + "\x00\x0aUnicastRef\x00\x01h12341234567890123456789012"))
	f.Fuzz(func(_ *testing.T, answer []byte) {
		for end := range min(len(answer), 200) + 1 {
			value, err := resultIn(answer[:end])
			_, _ = remoteIn(value, err)
			_, _ = numberIn(value)
		}
	})
}
