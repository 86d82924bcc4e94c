// Records when the memory limit last killed a process of the task. The kernel
// counts these kills but does not tell when they happened, so the shim listens
// for them.
#define _GNU_SOURCE
#include "shim_linux.h"
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

static struct {
	int counts, event; // the file with the counter, and the eventfd of cgroup version 1
	const char *cpu;   // the directory of the CPU controller
	long kills;
	long throttled; // periods, up to the last kill
	int64_t last; // in ms; 0 if there was none
	int rest;     // version 2 sends 100 events a second for a task at its limit: ignore them for up to 500 ms
} O = {.counts = -1, .event = -1};

static int64_t uptime_ms(void) {
	struct timespec t = {0, 0};
	clock_gettime(CLOCK_BOOTTIME, &t);
	return t.tv_sec * 1000LL + t.tv_nsec / 1000000;
}

// number_after returns the number behind a key in a file, or 0.
static long number_after(int fd, const char *key) {
	char text[1024];
	ssize_t n = pread(fd, text, sizeof text - 1, 0);
	text[n > 0 ? n : 0] = 0;
	char *p = strstr(text, key);
	return p ? atol(p + strlen(key)) : 0;
}

long shim_oom_kills(void) { return number_after(O.counts, "oom_kill "); }

static long cpu_number(const char *file, const char *key) {
	char path[4200];
	snprintf(path, sizeof path, "%s/%s", O.cpu, file);
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0) return 0;
	long n = number_after(fd, key);
	close(fd);
	return n;
}

static void note_kill(void) { O.last = uptime_ms(), O.throttled = cpu_number("cpu.stat", "nr_throttled "); }

// held_back_ms returns for how long the CPU limit has stopped the task since the last kill. The
// kernel's search for memory is charged to the task, which may pay for a minute before it can exit.
// The kernel's own figure would not do: it is a sum over all CPUs.
static int64_t held_back_ms(void) {
	const int64_t period = 100000; // cpuPeriod
	long quota = cpu_number("cpu.max", "") + cpu_number("cpu.cfs_quota_us", ""); // only one exists
	if (quota <= 0 || quota >= period) return 0;
	return (cpu_number("cpu.stat", "nr_throttled ") - O.throttled) * (period - quota) / 1000;
}

void shim_oom_open(const char *path, const char *cpu) {
	char at[4200], pair[32];
	O.cpu = cpu;
	if (path == NULL || (O.counts = open(path, O_RDONLY | O_CLOEXEC)) < 0) return;
	const char *file = strrchr(path, '/');
	if (file && strcmp(file, "/memory.oom_control") == 0) {
		O.event = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
		snprintf(at, sizeof at, "%.*s/cgroup.event_control", (int)(file - path), path);
		int control = open(at, O_WRONLY | O_CLOEXEC), n = snprintf(pair, sizeof pair, "%d %d", O.event, O.counts);
		if (control < 0 || write(control, pair, n) != n) close(O.event), O.event = -1;
		if (control >= 0) close(control);
	}
	shim_oom_look();
}

struct pollfd shim_oom_poll(int *timeout) {
	struct pollfd p = {O.event >= 0 ? O.event : O.counts, O.event >= 0 ? POLLIN : POLLPRI, 0};
	if (O.rest) {
		p.fd = -1;
		if (*timeout < 0 || *timeout > 500) *timeout = 500;
	}
	O.rest = 0;
	return p;
}

void shim_oom_look(void) {
	uint64_t n;
	long kills = shim_oom_kills();
	// The event arrives before the kill is counted.
	if (kills > O.kills && (O.event < 0 || O.last == 0)) note_kill();
	if (O.event >= 0 && read(O.event, &n, sizeof n) > 0) note_kill();
	O.kills = kills;
	O.rest = O.event < 0;
}

int64_t shim_oom_ago(void) {
	shim_oom_look();
	if (O.last == 0) return -1;
	int64_t ago = uptime_ms() - O.last - held_back_ms();
	return ago > 0 ? ago : 0;
}
