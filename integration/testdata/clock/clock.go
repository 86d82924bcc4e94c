// This file is added to cmd/dcos to build a dcos whose wall clock a test sets: it is ahead
// by the days in $CLOCK_AHEAD or, from moment to moment, in /etc/clock-ahead. Test hosts
// share the machine's clock, and no namespace shifts it.
package main

/*
#include <stdint.h>
#include <time.h>

static long ahead;
static int (*kernel)(clockid_t, struct timespec *);

static int shifted(clockid_t id, struct timespec *t) {
	int result = kernel(id, t);
	if (id == CLOCK_REALTIME)
		t->tv_sec += __atomic_load_n(&ahead, __ATOMIC_RELAXED);
	return result;
}

static uintptr_t wrap(uintptr_t original) {
	kernel = (void *)original;
	return (uintptr_t)shifted;
}

static void set(long seconds) { __atomic_store_n(&ahead, seconds, __ATOMIC_RELAXED); }
*/
import "C"

import (
	"cmp"
	"os"
	"strconv"
	"strings"
	"time"
	_ "unsafe" // for linkname
)

// clockGettime is the C function by which the runtime reads all clocks.
//
//go:linkname clockGettime runtime.vdsoClockgettimeSym
var clockGettime uintptr

func init() {
	read := func() {
		text, _ := os.ReadFile("/etc/clock-ahead")
		if days, err := strconv.Atoi(cmp.Or(os.Getenv("CLOCK_AHEAD"), strings.TrimSpace(string(text)))); err == nil {
			C.set(C.long(days * 24 * 3600))
		}
	}
	read()
	clockGettime = uintptr(C.wrap(C.uintptr_t(clockGettime)))
	go func() {
		for range time.Tick(500 * time.Millisecond) {
			read()
		}
	}()
}
