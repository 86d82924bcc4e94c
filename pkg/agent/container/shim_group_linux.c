// How shims and tasks get into their control groups.
//
// Moving a process through cgroup.procs takes a lock of the whole kernel. After a pause, that waits 10 ms or more
// for an RCU grace period, which is longer than the rest of a start. So in version 1 a process moves as a single
// thread, and in version 2 it is created in its group.
#define _GNU_SOURCE
#include "shim_linux.h"
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

// Missing from older headers; the same on all architectures.
enum { NR_CLONE3 = 435 };
#define INTO_CGROUP 0x200000000ULL
struct clone_request { uint64_t flags, pidfd, child_tid, parent_tid, exit_signal, stack, stack_size, tls, set_tid, set_tid_size, cgroup; };

// open_beside opens another file of the group of a cgroup.procs.
static int open_beside(const char *procs, const char *name, int flags) {
	char path[PATH_MAX];
	snprintf(path, sizeof path, "%.*s/%s", (int)(strrchr(procs, '/') - procs), procs, name);
	return open(path, flags | O_CLOEXEC);
}

static int is_self(pid_t pid) { return pid == getpid(); }

int shim_join(const char *procs) {
	int fd = open_beside(procs, "tasks", O_WRONLY);
	if (fd < 0 && shim_count_listed(procs, is_self)) return 0;
	if (fd < 0 && (fd = open(procs, O_WRONLY | O_CLOEXEC)) < 0) return -1;
	int n = write(fd, "0", 1), e = errno;
	close(fd);
	return errno = e, n == 1 ? 0 : -1;
}

pid_t shim_fork_in(const char *procs) {
	int alive[2], group = open_beside(procs, ".", O_PATH);
	char c;
	if (group < 0) return -1;
	if (faccessat(group, "tasks", F_OK, 0) == 0 || pipe2(alive, O_CLOEXEC) < 0) return close(group), -1;
	struct clone_request r = {.flags = INTO_CGROUP, .exit_signal = SIGCHLD, .cgroup = group};
	pid_t pid = syscall(NR_CLONE3, &r, sizeof r);
	if (pid == 0 && write(alive[1], "", 1) != 1) _exit(127);
	close(group), close(alive[1]);
	// Some kernels kill the child at once if cgroup.kill was ever used on only one of the two groups.
	if (pid > 0 && read(alive[0], &c, 1) != 1) kill(pid, SIGKILL), waitpid(pid, NULL, 0), pid = -1;
	close(alive[0]);
	return pid;
}
