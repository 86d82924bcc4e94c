// The shim's logs, and helpers that both files of the shim use.
#ifndef SHIM_LOG_LINUX_H
#define SHIM_LOG_LINUX_H
#include <errno.h>
#include <stdint.h>
#include <time.h>
#include <unistd.h>

enum { MAX_SEGMENTS = 64 };

struct segment { unsigned number; uint64_t offset; int64_t at; };

// A stream is stdout or stderr: a pipe from the task and the log segments it goes
// to.
struct stream {
	const char *name;
	int pipe, file, times;
	int tty;          // the pipe is a terminal
	uint64_t size;    // bytes in the current segment
	uint64_t marks;   // number of timestamps of that segment
	int64_t marked;   // the last timestamp
	uint64_t dropped; // bytes lost to write errors in total
	uint64_t noted;   // how many of these the log mentions
	int cause;        // errno of the last loss
	int stale;        // the index is older than the newest segment
	int waits;        // the pipe is not read until a client has caught up
	int count;
	struct segment live[MAX_SEGMENTS]; // oldest first; the last is being written
};

// Set where the segments lie, how large they grow and how many are kept.
int shim_log_dir(const char *path);
int shim_log_bound(uint64_t bytes, int count);

// shim_log_pace says whether the task waits for clients that read its log. It is
// turned off for the last output.
void shim_log_pace(int on);

// shim_log_begin starts a stream or its next segment.
int shim_log_begin(struct stream *s);
void shim_log_pump(struct stream *s);

static inline int write_all(int fd, const char *p, size_t n) {
	for (ssize_t w; n > 0; p += w, n -= w)
		if ((w = write(fd, p, n)) < 0) {
			if (errno != EINTR) return -1;
			w = 0;
		}
	return 0;
}

static inline int64_t now_ms(void) {
	struct timespec t = {0, 0};
	clock_gettime(CLOCK_REALTIME, &t);
	return t.tv_sec * 1000LL + t.tv_nsec / 1000000;
}

#endif
