// Runs another program in a running task: in its control groups and namespaces,
// under its limits. The constructor below takes over when argv[1] is EXEC_WORD;
// the functions of the shim read the plan (exec_linux.go) and carry it out.
//
// This process stays above the program. When the program or the task ends,
// or the starter closes its end of the pipe, it kills the program and everything
// that it started. So neither a lost client nor a killed agent leaves processes
// behind.
#define _GNU_SOURCE
#include "shim_linux.h"
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

// Descriptors passed by the agent: 0 to 2 are the program's own, 3 is the plan, 4
// the report (an error from before the program ran, then end of file), 5 the pipe
// whose other end the starter holds, 6 a pidfd of the task.
enum { FD_TELL = 4, FD_STARTER = 5, FD_TASK = 6, NR_PIDFD = 434, NR_CLOSE_RANGE = 436 };

static int fail(const char *text) {
	ssize_t n = write(FD_TELL, text, strlen(text));
	return n < 0 ? 126 : 127;
}

// kill_rest kills what remains of the program: the processes in its own control
// group ("" if it has none) and this process's children. Like the shim, it gives
// up after about 10 s on processes that do not die. It returns the program's
// status. A program that a process of the task traces stays a zombie and counts
// as killed.
static int kill_rest(const char *group, pid_t child, struct pollfd *end) {
	char procs[4200];
	int status = SIGKILL, held = 1, st;
	snprintf(procs, sizeof procs, "%s/cgroup.procs", group);
	for (int n = 0; n < 200; n++) {
		// Asked first: only a program that has ended has handed its children to this process.
		int ended = poll(end, 1, 0) > 0;
		for (pid_t pid; (pid = waitpid(-1, &st, WNOHANG)) > 0;)
			if (pid == child) status = st, held = 0;
		int remaining = shim_kill_children() + (*group ? shim_kill_listed(procs) : 0);
		if (held && ended && remaining == 1) remaining = 0;
		if (remaining == 0 && (!*group || rmdir(group) == 0 || errno != EBUSY)) break;
		usleep(n < 20 ? 1000 : 50000);
	}
	return status;
}

// become_reaper returns in a child, while this process stays in the task to collect
// the program's orphans. They would otherwise go to the first process of the image,
// which may leave them as zombies for ever. It has no more rights than the program,
// and writes the program's status to a pipe. In a task at its limit of processes, the
// program runs without it.
static void become_reaper(int told, char *title) {
	prctl(PR_SET_DUMPABLE, 0, 0, 0, 0); // changing the user has reset it
	prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0);
	memset(title, 0, strlen(title)); // a check with pgrep -f must not find the task's id here
	pid_t program = fork();
	if (program == 0) prctl(PR_SET_PDEATHSIG, SIGKILL);
	if (program <= 0) return;
	syscall(NR_CLOSE_RANGE, 0, told - 1, 0), syscall(NR_CLOSE_RANGE, told + 1, ~0U, 0);
	int status;
	for (pid_t pid; (pid = wait(&status)) > 0 || errno == EINTR;)
		if (pid == program && write(told, &status, sizeof status) < 0) break;
	_exit(0);
}

// starve kills the children of a reaper until it has collected them all and ends, for
// about 5 s at most.
static void starve(pid_t reaper, struct pollfd *end) {
	char children[64];
	snprintf(children, sizeof children, "/proc/%d/task/%d/children", reaper, reaper);
	for (int n = 0; n < 600; n++) {
		shim_kill_listed(children);
		if (poll(end, 1, n < 100 ? 1 : 10) > 0) return;
	}
}

static int exec_main(char *group, int with_reaper) {
	// Ignore signals: this process ends by itself after the agent has ended.
	for (int s = 1; s <= SIGTERM; s++)
		if (s != SIGCHLD && s != SIGKILL) signal(s, SIG_IGN);
	// Processes of the task must not trace this one or reach the binary through it.
	prctl(PR_SET_DUMPABLE, 0, 0, 0, 0);
	prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0);
	if (shim_load_exec(FD_TASK) < 0) return fail(shim_failure());
	int told[2] = {-1, -1};
	if (with_reaper && pipe2(told, O_CLOEXEC | O_NONBLOCK) < 0) return fail("pipe");
	pid_t child = fork();
	if (child < 0) return fail("fork");
	if (child == 0) {
		prctl(PR_SET_PDEATHSIG, SIGKILL);
		prctl(PR_SET_DUMPABLE, 0, 0, 0, 0);
		if (shim_enter() == 0) {
			if (with_reaper) become_reaper(told[1], group);
			shim_exec(FD_TELL);
		}
		_exit(fail(shim_failure()));
	}
	// This process keeps both ends of the pipe open, so only a status wakes it.
	struct pollfd p[4] = {{syscall(NR_PIDFD, child, 0), POLLIN, 0}, {FD_STARTER, 0, 0}, {FD_TASK, POLLIN, 0}, {told[0], POLLIN, 0}};
	for (int fd = 0; fd < FD_STARTER; fd++) close(fd);
	while (poll(p, 4, -1) < 0 && errno == EINTR) {}
	if (with_reaper) starve(child, p);
	if (!p[0].revents) kill(child, SIGKILL);
	int status = kill_rest(group, child, p), reaped;
	if (with_reaper && read(told[0], &reaped, sizeof reaped) == sizeof reaped) status = reaped;
	return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

// The arguments are the program's control group and, if it needs a reaper, any word.
__attribute__((constructor)) static void take_over(int argc, char **argv) {
	if (argc > 2 && strcmp(argv[1], EXEC_WORD) == 0) _exit(exec_main(argv[2], argc > 3));
}
