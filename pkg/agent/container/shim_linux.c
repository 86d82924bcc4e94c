// The shim: one small process per task that outlives the agent.
//
// It is the same binary as the agent: if argv[1] is "shim", a constructor takes
// over before the Go runtime starts. The shim reads its plan (written by
// plan_linux.go), starts the task, copies the task's output to log segments
// (their layout: package sandbox), waits, and writes the exit to the run
// directory. It makes no decisions: the plan says what is mounted
// (shim_mounts_linux.c), masked, dropped and limited.
//
// Descriptors passed by the agent: 3 is the plan, 4 the report ("ok PID" or "err
// TEXT", then end of file), 5 a file whose flock shows that the shim is running.
#define _GNU_SOURCE
#include "shim_linux.h"
#include "shim_log_linux.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

// Missing from older headers; the numbers are the same on all architectures.
enum { NR_PIDFD_OPEN = 434, NR_CLOSE_RANGE = 436, RANGE_CLOEXEC = 4 };
enum { FD_PLAN = 3, FD_REPORT = 4, FD_LOCK = 5, FD_FIRST_FREE = 6 };
enum { SIG_ASKED = SIGUSR1, SIG_KILLED = SIGUSR2 }; // sent by kill_linux.go
enum { MAX_OPS = 8192, MAX_ARGS = 4096, EXIT_BYTES = 4096 };

// A plan is a sequence of operations: a name and a fixed number of arguments,
// each terminated by NUL. The table says which process carries out each of them.
// JOIN: by the task, before it enters the namespaces. LAST: by the shim, just before the program runs.
enum who { SHIM, INIT, JOIN, TASK, LAST };

struct kind { const char *name; int args; enum who who; };
static const struct kind kinds[] = {
	{"run", 1, SHIM}, {"sandbox", 1, SHIM}, {"log", 2, SHIM}, {"oom", 2, SHIM}, {"shimcg", 1, SHIM},
	{"ns", 1, SHIM}, {"filter", 1, SHIM}, {"helper", 1, SHIM}, {"lease", 1, SHIM}, {"keep", 1, SHIM}, {"tty", 0, SHIM},
	{"procs", 1, SHIM}, {"guard", 2, SHIM}, {"paced", 0, SHIM}, {"input", 0, SHIM}, {"score", 1, SHIM},
	{"mount", 5, INIT}, {"mkdir", 2, INIT}, {"mknod", 3, INIT}, {"file", 1, INIT}, {"symlink", 2, INIT}, {"chown", 3, INIT},
	{"hold", 1, INIT}, {"place", 1, INIT}, {"uncover", 1, INIT}, {"readonly", 1, INIT}, {"mask", 1, INIT}, {"attach", 3, INIT},
	{"cgroup", 1, JOIN}, {"cgroupns", 0, TASK}, {"chdir", 1, TASK}, {"group", 1, TASK}, {"gid", 1, TASK},
	{"uid", 1, TASK}, {"rlimit", 3, TASK}, {"bound", 1, TASK}, {"keepcaps", 0, TASK}, {"caps", 1, TASK}, {"ambient", 1, TASK},
	{"nice", 1, TASK}, {"nonewprivs", 0, TASK}, {"seccomp", 0, TASK}, {"env", 1, TASK}, {"arg", 1, TASK}, {"argv0", 1, TASK},
	{"profile", 2, JOIN}, {"limit", 2, LAST},
};

struct op { const struct kind *kind; char *a[5]; };
static struct {
	int run, signals, lease;
	const char *oom, *cpu, *helper, *procs; // procs: the file that lists the task's processes, or ""
	const char *group; // the file through which the shim has joined one of its control groups
	const char *score; // the task's oom_score_adj; NULL means 0
	int64_t oom_ago; // ms since the last OOM kill when the task's first process ended
	int ns, init_fd, kept; // kept: number of inherited mounts, from FD_FIRST_FREE on
	int mounting;          // the pipe on which init reports, until it has; otherwise 0
	int life, over;        // life: a pidfd of the task; over: it has ended, even if a tracer holds back its status
	int asked, killed;     // the agent has asked the task to end, or to be killed
	int dropped;           // a signal that should have ended an image's first process, see signal_linux.go
	int with_tty, tty, tty_socket; // the terminal's master side, and the socket that hands it out
	int with_input, input;         // our end of standard input, which the same socket hands out
	struct sock_fprog filter;
	pid_t init, task;
	struct stream out[2];
	char failure[1024];
	int count;
	struct op ops[MAX_OPS]; // last, so that the used ones share a page with the fields above
} S;

static int failed(const char *format, ...) {
	va_list list;
	va_start(list, format);
	int error = errno, n = vsnprintf(S.failure, sizeof S.failure - 128, format, list);
	va_end(list);
	if (n > (int)sizeof S.failure - 129) n = sizeof S.failure - 129;
	if (error) snprintf(S.failure + n, 128, ": %s", strerror(error));
	return -1;
}

static int write_file(const char *path, const char *text) {
	int fd = open(path, O_WRONLY | O_CLOEXEC);
	if (fd < 0) return -1;
	int r = write_all(fd, text, strlen(text)), e = errno;
	close(fd);
	errno = e;
	return r;
}

// read_file reads to the end and appends a NUL.
static char *read_file(int fd, size_t *size) {
	char *text = NULL;
	size_t room = 0;
	for (*size = 0;;) {
		if (*size == room && (text = realloc(text, (room += 16384) + 1)) == NULL) return NULL;
		ssize_t n = read(fd, text + *size, room - *size);
		if (n < 0 && errno != EINTR) return NULL;
		if (n == 0) break;
		if (n > 0) *size += n;
	}
	text[*size] = 0;
	return text;
}

// draft writes a file of the run directory, which publish then puts in its place
// atomically. An existing draft is reused, with the space that it has on the disk.
static int draft(const char *name, const char *text, size_t n) {
	int fd = openat(S.run, name, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	int ok = fd >= 0 && write_all(fd, text, n) == 0;
	if (fd >= 0) close(fd);
	return ok ? 0 : failed("write %s", name);
}

static int publish(const char *from, const char *to) { return renameat(S.run, from, S.run, to) < 0 ? failed("write %s", to) : 0; }

// reserve_exit creates "tmp" with the space that write_exit needs, so that a full
// disk cannot hide the end of the task. JSON ignores the blanks after the exit.
static int reserve_exit(void) {
	char blank[EXIT_BYTES];
	memset(blank, ' ', sizeof blank);
	return draft("tmp", blank, sizeof blank);
}

// ---- the plan

static int parse(char *p, size_t size) {
	char *end = p + size;
	while (p < end) {
		const struct kind *k = NULL;
		for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
			if (strcmp(kinds[i].name, p) == 0) k = &kinds[i];
		errno = 0;
		if (k == NULL) return failed("plan: unknown operation %s", p);
		if (S.count == MAX_OPS) return failed("plan: more than %d operations", MAX_OPS);
		struct op *o = &S.ops[S.count++];
		o->kind = k;
		for (int i = 0; i < k->args; i++) {
			p += strlen(p) + 1;
			if (p >= end) return failed("plan: %s lacks an argument", k->name);
			o->a[i] = p;
		}
		p += strlen(p) + 1;
	}
	return 0;
}

static int load_filter(const char *path) {
	size_t size = 0;
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0) return -1;
	char *code = read_file(fd, &size);
	close(fd);
	if (code == NULL) return -1;
	S.filter = (struct sock_fprog){size / sizeof(struct sock_filter), (struct sock_filter *)code};
	return 0;
}

static int do_shim(const struct op *o) {
	const char *name = o->kind->name, *a = o->a[0];
	if (strcmp(name, "run") == 0) return S.run = open(a, O_DIRECTORY | O_RDONLY | O_CLOEXEC);
	if (strcmp(name, "sandbox") == 0) return shim_log_dir(a);
	if (strcmp(name, "lease") == 0) return S.lease = open(a, O_RDONLY | O_CLOEXEC);
	if (strcmp(name, "shimcg") == 0) return shim_join(S.group = a);
	if (strcmp(name, "filter") == 0) return load_filter(a);
	if (strcmp(name, "tty") == 0) return S.with_tty = 1;
	if (strcmp(name, "input") == 0) return S.with_input = 1;
	if (strcmp(name, "paced") == 0) return shim_log_pace(1), 0;
	if (strcmp(name, "guard") == 0) return shim_names_guard(a, o->a[1]);
	if (strcmp(name, "oom") == 0) S.oom = a, S.cpu = o->a[1];
	if (strcmp(name, "score") == 0) S.score = a;
	if (strcmp(name, "procs") == 0) S.procs = a;
	if (strcmp(name, "ns") == 0) S.ns = atoi(a);
	if (strcmp(name, "helper") == 0) S.helper = a;
	if (strcmp(name, "log") == 0) return shim_log_bound(strtoull(a, NULL, 10), atoi(o->a[1]));
	return 0;
}

static int do_init(const struct op *o) { return shim_mounts(o->kind->name, o->a); }

// set_user gives the user the terminal or the pipes too: opening /dev/stdout needs
// the right to.
static int set_user(uid_t uid) {
	struct stat st;
	for (int fd = 0; fd < 3; fd++)
		if ((S.with_tty || (fstat(fd, &st) == 0 && S_ISFIFO(st.st_mode))) && fchown(fd, uid, -1) < 0) return -1;
	return setuid(uid);
}

static gid_t groups[64];
static char *task_argv[MAX_ARGS + 1], *task_env[MAX_ARGS + 1], *task_argv0;
static int group_count, arg_count, env_count;

static int do_task(const struct op *o) {
	const char *name = o->kind->name, *a = o->a[0];
	errno = E2BIG;
	if (strcmp(name, "arg") == 0) return arg_count == MAX_ARGS ? -1 : (task_argv[arg_count++] = o->a[0], 0);
	if (strcmp(name, "argv0") == 0) return task_argv0 = o->a[0], 0;
	if (strcmp(name, "env") == 0) return env_count == MAX_ARGS ? -1 : (task_env[env_count++] = o->a[0], 0);
	if (strcmp(name, "group") == 0) return group_count == 64 ? -1 : (groups[group_count++] = strtoul(a, NULL, 10), 0);
	if (strcmp(name, "gid") == 0) return !(S.ns & CLONE_NEWUSER) && setgroups(group_count, groups) < 0 ? -1 : setgid(strtoul(a, NULL, 10));
	if (strcmp(name, "uid") == 0) return set_user(strtoul(a, NULL, 10));
	if (strcmp(name, "rlimit") == 0) return shim_set_rlimit(o->a);
	if (strcmp(name, "nice") == 0) return setpriority(PRIO_PROCESS, 0, atoi(a));
	if (strcmp(name, "keepcaps") == 0) return prctl(PR_SET_KEEPCAPS, 1, 0, 0, 0);
	if (strcmp(name, "ambient") == 0) return shim_set_ambient(strtoull(a, NULL, 16));
	if (strcmp(name, "cgroupns") == 0) return unshare(CLONE_NEWCGROUP) < 0 && errno != EINVAL ? -1 : 0;
	if (strcmp(name, "chdir") == 0) return shim_chdir(a);
	if (strcmp(name, "bound") == 0) return shim_bound_caps(strtoull(a, NULL, 16));
	if (strcmp(name, "caps") == 0) return shim_set_caps(strtoull(a, NULL, 16));
	if (strcmp(name, "nonewprivs") == 0) return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
	if (strcmp(name, "seccomp") == 0) return prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &S.filter, 0, 0);
	return -1;
}

static int do_join(const struct op *o) { return o->kind->args > 1 ? write_file(o->a[0], o->a[1]) : shim_join(o->a[0]); }
static int do_last(const struct op *o) { return write_file(o->a[0], o->a[1]); }
static int each(enum who who, int (*act)(const struct op *)) {
	for (int i = 0; i < S.count; i++) {
		const struct op *o = &S.ops[i];
		if (o->kind->who == who && act(o) < 0) // environment variables may be secret: leave them out
			return failed("%s %s %s", o->kind->name, o->kind->args && strcmp(o->kind->name, "env") ? o->a[0] : "", o->kind->args > 1 ? o->a[1] : "");
	}
	return 0;
}

// ---- the task's processes

static void default_signals(void) {
	sigset_t none;
	sigemptyset(&none), sigprocmask(SIG_SETMASK, &none, NULL);
	unsigned long def[4] = {0}; // by system call, because libc reserves two signals
	for (int s = 1; s <= 64; s++) syscall(SYS_rt_sigaction, s, def, NULL, 8);
}

// fork_task creates a child, if it can in the task's control group of version 2.
static pid_t fork_task(void) {
	pid_t pid = -1;
	for (int i = S.count - 1; i >= 0 && pid < 0; i--)
		if (strcmp(S.ops[i].kind->name, "cgroup") == 0) pid = shim_fork_in(S.ops[i].a[0]);
	return pid < 0 ? fork() : pid;
}

// fork_into creates a child that dies with the shim: in new namespaces if flags
// asks for them, or else for the task.
static pid_t fork_into(int flags) {
	pid_t parent = getpid();
	pid_t pid = flags ? (pid_t)syscall(SYS_clone, flags | SIGCHLD, 0, 0, 0, 0) : fork_task();
	if (pid != 0) return pid;
	if (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || (flags == 0 && S.init == 0 && getppid() != parent)) _exit(127);
	return 0;
}

// hold waits forever, without privileges or open files, and cannot be traced. Its
// namespaces live as long as it does.
static void hold(void) {
	shim_set_caps(0);
	prctl(PR_SET_DUMPABLE, 0, 0, 0, 0);
	syscall(NR_CLOSE_RANGE, 0, ~0U, 0);
	for (;;) pause();
}

static void run_init(int result) {
	umask(0); // use the plan's modes unchanged
	if (setsid() < 0 || each(INIT, do_init) < 0) {
		write_all(result, S.failure, strlen(S.failure));
		_exit(127);
	}
	// From here on it only reaps.
	default_signals();
	signal(SIGCHLD, SIG_IGN);
	hold();
}

// await_mounts returns once init has carried out its part. If init has failed, its
// error replaces any other, which is only a consequence.
static int await_mounts(void) {
	if (!S.mounting) return 0;
	ssize_t n = read(S.mounting, S.failure, sizeof S.failure - 1);
	close(S.mounting), S.mounting = 0;
	return n > 0 ? (S.failure[n] = 0, -1) : 0;
}

// start_init creates the namespaces and their first process, which sets up the
// mounts while the shim goes on, and then reaps orphans.
static int start_init(void) {
	int result[2];
	if (S.ns == 0 || S.helper != NULL) return 0;
	if (pipe2(result, O_CLOEXEC) < 0) return failed("pipe");
	S.init = fork_into(S.ns);
	if (S.init < 0) return failed("create namespaces");
	if (S.init == 0) {
		close(FD_REPORT);
		run_init(result[1]);
	}
	close(result[1]);
	S.mounting = result[0];
	S.init_fd = syscall(NR_PIDFD_OPEN, S.init, 0);
	if (S.init_fd < 0 || setns(S.init_fd, CLONE_NEWPID) < 0) return failed("enter the pid namespace");
	return 0;
}

static void exec_helper(int result, int go) {
	char fd[64];
	int plan = dup(FD_PLAN); // without close-on-exec; contains the helper's part
	fcntl(result, F_SETFD, 0), fcntl(go, F_SETFD, 0);
	for (int i = 0; i < S.kept; i++) fcntl(FD_FIRST_FREE + i, F_SETFD, 0);
	snprintf(fd, sizeof fd, "%d,%d,%d", plan, result, go);
	char *argv[] = {"dcos", "shim-image", fd, NULL};
	char *env[] = {"GOGC=off", "GOMEMLIMIT=64MiB", NULL}; // it rarely lives long enough to need a collection
	execve("/proc/self/exe", argv, env);
	failed("start the helper");
}

// prepare_move makes the kernel ready for the helper, which will move the container
// into its control groups by pid. The first such move after a pause waits 10 ms or more
// for an RCU grace period. This one changes nothing, and waits while the helper starts.
static void prepare_move(pid_t helper) {
	char pid[16];
	snprintf(pid, sizeof pid, "%d", helper);
	if (S.group != NULL) write_file(S.group, pid);
}

static int enter_task(void) {
	if (S.init > 0 && setns(S.init_fd, S.ns & ~(CLONE_NEWPID | CLONE_NEWUSER)) < 0) return failed("enter the namespaces");
	if (each(TASK, do_task) < 0) return -1;
	prctl(PR_SET_PDEATHSIG, SIGKILL); // changing the user cleared it
	return 0;
}

static void exec_program(int result) {
	environ = task_env;
	if (arg_count == 0) hold();
	const char *program = task_argv[0];
	if (task_argv0) task_argv[0] = task_argv0;
	execvp(program, task_argv);
	int missing = errno == ENOENT || errno == ENOTDIR;
	failed("command %s", program);
	write_all(result, S.failure, strlen(S.failure));
	_exit(missing ? 127 : 126);
}

static void await_shim(int go) {
	char c;
	if (read(go, &c, 1) != 1) _exit(127); // the shim has exited
}

static void run_task(int result, int go, int in, int out, int err) {
	setsid(), umask(022), default_signals();
	write_file("/proc/self/oom_score_adj", S.score ? S.score : "0");
	if (dup2(in, 0) < 0 || dup2(out, 1) < 0 || dup2(err, 2) < 0) _exit(127);
	if (S.tty >= 0 && ioctl(0, TIOCSCTTY, 0) < 0) _exit(127);
	syscall(NR_CLOSE_RANGE, FD_PLAN, ~0U, RANGE_CLOEXEC);
	if (S.helper != NULL) exec_helper(result, go);
	else if (each(JOIN, do_join) == 0) {
		await_shim(go); // for the mounts
		if (enter_task() == 0 && write_all(result, "", 1) == 0) await_shim(go), exec_program(result);
	}
	write_all(result, S.failure, strlen(S.failure));
	_exit(127);
}

// lease_over reports whether the lease has ended. The agent writes its end to a
// file, in ns of CLOCK_BOOTTIME.
static int lease_over(void) {
	struct timespec t;
	int64_t end;
	if (S.lease < 0) return 0; // not fenced
	return clock_gettime(CLOCK_BOOTTIME, &t) < 0 || pread(S.lease, &end, sizeof end, 0) != sizeof end || t.tv_sec * 1000000000LL + t.tv_nsec >= end;
}

// open_streams creates the task's standard streams. Our ends go to the shim's
// streams, far holds the child's. A terminal is opened in the task's own
// /dev/pts; for an image, the helper sends it.
static int open_streams(int far[3]) {
	int in[2], out[2], err[2], unlock = 0;
	char path[64] = "/dev/ptmx";
	if ((far[0] = open("/dev/null", (S.with_tty ? O_RDWR : O_RDONLY) | O_CLOEXEC)) < 0) return failed("open /dev/null");
	if (S.with_tty && S.helper != NULL) return far[1] = dup(far[0]), far[2] = dup(far[0]), 0;
	if (S.with_tty) {
		if (await_mounts() < 0) return -1;
		if (S.init > 0) snprintf(path, sizeof path, "/proc/%d/root/dev/pts/ptmx", S.init);
		close(far[0]);
		if ((S.tty = open(path, O_RDWR | O_NOCTTY | O_CLOEXEC)) < 0 || ioctl(S.tty, TIOCSPTLCK, &unlock) < 0) return failed("create a terminal");
		if ((far[0] = ioctl(S.tty, TIOCGPTPEER, O_RDWR | O_NOCTTY | O_CLOEXEC)) < 0) return failed("open the terminal");
		far[1] = dup(far[0]), far[2] = dup(far[0]);
		return 0;
	}
	if (pipe2(out, O_CLOEXEC) < 0 || pipe2(err, O_CLOEXEC) < 0) return failed("pipe");
	// A program that gives up root may still open /dev/stdout. Only the task can reach the pipes.
	if (fchmod(out[1], 0622) < 0 || fchmod(err[1], 0622) < 0) return failed("pipe");
	S.out[0].pipe = out[0], S.out[1].pipe = err[0], far[1] = out[1], far[2] = err[1];
	if (!S.with_input) return 0;
	if (pipe2(in, O_CLOEXEC) < 0 || fchmod(in[0], 0644) < 0 || fcntl(in[1], F_SETFL, O_NONBLOCK) < 0) return failed("pipe");
	close(far[0]), far[0] = in[0], S.input = in[1];
	return 0;
}

// take_terminal reads the first byte from the helper. If a pid follows, the
// terminal's master side comes with it.
static ssize_t take_terminal(int from, char *c) {
	union { struct cmsghdr head; char room[CMSG_SPACE(sizeof(int))]; } with;
	struct iovec text = {c, 1};
	struct msghdr m = {.msg_iov = &text, .msg_iovlen = 1, .msg_control = with.room, .msg_controllen = sizeof with.room};
	ssize_t n = recvmsg(from, &m, MSG_CMSG_CLOEXEC);
	struct cmsghdr *h = n > 0 ? CMSG_FIRSTHDR(&m) : NULL;
	if (h != NULL && h->cmsg_type == SCM_RIGHTS) memcpy(&S.tty, CMSG_DATA(h), sizeof(int));
	return n;
}

// start_task returns once the task's program runs. The pids are written first, so
// that a new agent can find every program that runs.
static int start_task(void) {
	int result[2], go[2], far[3] = {-1, -1, -1};
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, result) < 0 || pipe2(go, O_CLOEXEC) < 0) return failed("pipe");
	if (open_streams(far) < 0) return -1;
	pid_t child = S.task = fork_into(0);
	if (child < 0) return failed("fork");
	if (child == 0) {
		close(go[1]);
		run_task(result[1], go[0], far[0], far[1], far[2]);
	}
	close(result[1]); close(go[0]); close(far[0]); close(far[1]); close(far[2]);
	char text[sizeof S.failure];
	ssize_t n = 0, r;
	if (S.helper != NULL) { // its first line is "P" and the pid of the container's first process, or an error
		prepare_move(child);
		while (n < 15 && (n > 0 ? read(result[0], text + n, 1) : take_terminal(result[0], text)) == 1 && text[n] != '\n') n++;
		text[n] = 0;
		if (*text == 'P') S.task = atoi(text + 1);
	}
	if (S.tty >= 0) S.out[0].pipe = S.tty, S.out[0].tty = 1;
	for (int i = 0; i < 2; i++) fcntl(S.out[i].pipe, F_SETFL, fcntl(S.out[i].pipe, F_GETFL) | O_NONBLOCK);
	int ready = S.helper == NULL || *text == 'P';
	if (ready) {
		n = snprintf(text, sizeof text, "%d %d %d\n", getpid(), S.init, S.task);
		if (draft("pids.tmp", text, n) < 0 || reserve_exit() < 0) return -1;
	}
	if (S.helper == NULL) { // the task answers with a NUL or an error; if it was killed, watch finds out why
		if (await_mounts() < 0) return -1;
		write_all(go[1], "m", 1);
		n = read(result[0], text, 1);
		ready = n < 1 || *text == 0;
	}
	if (ready) {
		if (each(LAST, do_last) < 0 || publish("pids.tmp", "pids") < 0) return -1;
		if (lease_over()) return errno = 0, failed("its lease has ended");
		write_all(go[1], "g", 1);
		n = 0;
	}
	while (n < (ssize_t)sizeof text - 1 && ((r = read(result[0], text + n, sizeof text - 1 - n)) > 0 || (r < 0 && errno == EINTR))) n += r > 0 ? r : 0;
	close(result[0]); close(go[1]);
	text[n] = 0;
	if (n > 0) return memcpy(S.failure, text, n + 1), -1;
	int status = 0;
	errno = 0;
	if (S.helper != NULL && (waitpid(child, &status, 0) != child || status != 0 || S.task == child)) return failed("the helper ended, see helper.log (status %d)", status);
	return 0;
}

// ---- the task's end

int shim_count_listed(const char *path, int (*counts)(pid_t)) {
	char *next, *p;
	size_t size;
	int fd = open(path, O_RDONLY | O_CLOEXEC), count = 0;
	if (fd < 0) return 0;
	char *text = p = read_file(fd, &size);
	close(fd);
	for (long pid; p && (pid = strtol(p, &next, 10)) > 0; p = next) count += counts(pid);
	free(text);
	return count;
}

static int kill_one(pid_t pid) { return kill(pid, SIGKILL), 1; }
static int follows_task(pid_t pid) { return pid != S.task && getsid(pid) == S.task; }

// followers counts the other processes in the task's session, except zombies, which
// have no root directory. Without a control group, it searches the whole machine.
static int followers(void) {
	if (S.procs != NULL && *S.procs) return shim_count_listed(S.procs, follows_task);
	char path[64], c;
	int count = 0;
	DIR *all = opendir("/proc");
	if (all == NULL) return 1;
	for (struct dirent *e; (e = readdir(all)) != NULL;) {
		pid_t pid = atoi(e->d_name);
		snprintf(path, sizeof path, "/proc/%d/root", pid);
		count += pid > 0 && follows_task(pid) && (readlink(path, &c, 1) > 0 || errno != ENOENT);
	}
	closedir(all);
	return count;
}

int shim_kill_listed(const char *path) { return shim_count_listed(path, kill_one); }

// shim_kill_children kills what the task left behind: as subreaper, the shim
// adopts all orphans.
int shim_kill_children(void) {
	char path[64];
	snprintf(path, sizeof path, "/proc/self/task/%d/children", getpid());
	return shim_kill_listed(path);
}

static void write_exit(int status, const char *failure) {
	char text[EXIT_BYTES], clean[2048];
	size_t n = 0;
	for (const char *p = failure; *p && n < sizeof clean - 2; p++) {
		if (*p == '"' || *p == '\\') clean[n++] = '\\';
		clean[n++] = (unsigned char)*p < ' ' ? ' ' : *p;
	}
	clean[n] = 0;
	int code = WIFEXITED(status) ? WEXITSTATUS(status) : -1, sig = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
	int size = snprintf(text, sizeof text, "{\"code\":%d,\"signal\":%d,\"oom_kills\":%ld,\"oom_ago_ms\":%lld,\"at_ms\":%lld,\"dropped\":[%llu,%llu],\"failure\":\"%s\"}\n",
		code, sig, shim_oom_kills(), (long long)S.oom_ago, (long long)now_ms(), (unsigned long long)S.out[0].dropped, (unsigned long long)S.out[1].dropped, clean);
	// The space is reserved, but a disk may fail for a while. Give up if the
	// directory was removed (ENOENT), and after a failed start, which is
	// reported.
	for (int try = 0; try < 600 && (draft("tmp", text, size) < 0 || publish("tmp", "exit.json") < 0) && errno != ENOENT && !*failure; try++) sleep(1);
}

// reap collects children that have ended. It returns 0 if no children are left.
static int reap(int *status, int *ended) {
	for (;;) {
		int st;
		pid_t pid = waitpid(-1, &st, WNOHANG);
		if (pid < 0) return errno != ECHILD;
		if (pid == 0) return 1;
		if (pid == S.task) *status = st, *ended = 1;
	}
}

// read_signals reads the agent's requests and the news of /etc. SIGCHLD only has to
// wake up poll.
static void read_signals(void) {
	struct signalfd_siginfo info;
	while (read(S.signals, &info, sizeof info) > 0) {
		if (info.ssi_signo == SIG_ASKED) S.asked = 1;
		if (info.ssi_signo == SIG_ASKED && info.ssi_code == SI_QUEUE) S.dropped = info.ssi_errno;
		if (info.ssi_signo == SIG_KILLED) S.killed = 1;
		if (info.ssi_signo == SIGIO || info.ssi_signo == SIGALRM) shim_names_restore(S.init, S.init_fd);
	}
}

// hand_out answers the agent with the terminal or with standard input. The input
// ends only when the agent says so, by a file: an agent or a client that fails
// must not make half of it look like the whole.
static void hand_out(void) {
	shim_send_tty(S.tty_socket, S.tty >= 0 ? S.tty : S.input);
	if (S.input >= 0 && faccessat(S.run, "input-ended", F_OK, 0) == 0) close(S.input), S.input = -1;
}

static void poll_once(int timeout) {
	struct pollfd p[6] = {{S.signals, POLLIN, 0}, {S.out[0].pipe, POLLIN, 0}, {S.out[1].pipe, POLLIN, 0}, {S.tty_socket, POLLIN, 0}, {S.life, POLLIN, 0}, shim_oom_poll(&timeout)};
	for (int i = 0; i < 2; i++)
		if (S.out[i].waits) p[i + 1].fd = -1, timeout = timeout < 0 || timeout > 10 ? 10 : timeout;
	poll(p, 6, timeout);
	read_signals();
	for (int i = 0; i < 2; i++)
		if (p[i + 1].revents || S.out[i].waits) shim_log_pump(&S.out[i]);
	if (p[3].revents) hand_out();
	if (p[4].revents) close(S.life), S.life = -1, S.over = 1;
	if (p[5].revents) shim_oom_look();
}

// orphans counts the processes of the task's session that have lost their parent.
static int orphans(void) {
	char path[64];
	pid_t reaper = S.init > 0 ? S.init : getpid();
	snprintf(path, sizeof path, "/proc/%d/task/%d/children", reaper, reaper);
	return shim_count_listed(path, follows_task);
}

// finishing reports whether to keep waiting: the task was asked to end and its
// first process, such as a shell, has ended, but others in its session have
// not.
static int finishing(void) {
	read_signals();
	return S.asked && !S.killed && !*S.failure && !lease_over() && (kill(-S.task, 0) == 0 || errno == EPERM || orphans() > 0);
}

static int watch(void) {
	int status = 127 << 8, ended = 0, left, ended_by = 0;
	S.life = syscall(NR_PIDFD_OPEN, S.task, 0); // poll ignores the -1 of old kernels
	shim_oom_open(S.oom, S.cpu);
	while ((left = reap(&status, &ended)) && !ended && !S.over && !*S.failure && !lease_over()) {
		poll_once(S.dropped ? 20 : S.lease < 0 ? -1 : 500);
		if (S.dropped && !ended_by && followers() == 0 && kill(S.task, SIGKILL) == 0) ended_by = S.dropped;
	}
	S.oom_ago = shim_oom_ago();
	for (int n = 0; left && finishing(); n++) { // poll, because SIGCHLD only tells of children
		poll_once(n < 50 ? 10 : 100);
		left = reap(&status, &ended);
	}
	for (int n = 0; left && n < 200; n++) { // give up after about 10 s on processes that do not die
		if (S.init > 0) kill(S.init, SIGKILL);
		else shim_kill_children();
		poll_once(n < 20 ? 1 : 50);
		left = reap(&status, &ended);
	}
	shim_log_pace(0);
	for (int i = 0; i < 2; i++) shim_log_pump(&S.out[i]);
	return ended_by && status == SIGKILL ? ended_by : status;
}

static int prepare(void) {
	size_t size = 0;
	sigset_t heard;
	static const int ignored[] = {SIGTERM, SIGINT, SIGHUP, SIGQUIT, SIGPIPE, SIGXFSZ, SIGALRM};
	for (size_t i = 0; i < sizeof ignored / sizeof *ignored; i++) signal(ignored[i], SIG_IGN);
	S.out[0] = (struct stream){.name = "stdout", .pipe = -1, .file = -1, .times = -1}, S.out[1] = (struct stream){.name = "stderr", .pipe = -1, .file = -1, .times = -1};
	S.run = S.lease = S.tty = S.tty_socket = S.input = -1;
	sigemptyset(&heard), sigaddset(&heard, SIGCHLD), sigaddset(&heard, SIG_ASKED), sigaddset(&heard, SIG_KILLED);
	sigaddset(&heard, SIGIO), sigaddset(&heard, SIGALRM);
	sigprocmask(SIG_BLOCK, &heard, NULL);
	char *text = read_file(FD_PLAN, &size);
	if (text == NULL) return failed("read plan");
	if (parse(text, size) < 0) return -1;
	for (int i = 0; i < S.count; i++)
		if (strcmp(S.ops[i].kind->name, "keep") == 0) S.kept = atoi(S.ops[i].a[0]);
	syscall(NR_CLOSE_RANGE, FD_FIRST_FREE + S.kept, ~0U, 0);
	for (int fd = FD_PLAN; fd < FD_FIRST_FREE + S.kept; fd++) fcntl(fd, F_SETFD, FD_CLOEXEC);
	if (prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) < 0) return failed("become subreaper");
	if ((S.signals = signalfd(-1, &heard, SFD_CLOEXEC | SFD_NONBLOCK)) < 0) return failed("signalfd");
	if (each(SHIM, do_shim) < 0) return -1;
	write_file("/proc/self/oom_score_adj", "-999"); // best effort; the task resets it
	for (int i = 0; i < 2; i++)
		if (shim_log_begin(&S.out[i]) < 0) return failed("create %s in the sandbox", S.out[i].name);
	// The helper's mounts stay private and live as long as the shim.
	if (S.helper != NULL && (unshare(CLONE_NEWNS) < 0 || mount("", "/", NULL, MS_REC | MS_SLAVE, NULL) < 0)) return failed("create a mount namespace");
	return chdir("/");
}

int shim_main(void) {
	if (prepare() < 0 || start_init() < 0 || start_task() < 0) {
		char failure[sizeof S.failure];
		await_mounts();
		memcpy(failure, S.failure, sizeof failure);
		if (S.task > 0) kill(S.task, SIGKILL);
		int status = S.task > 0 ? watch() : 127 << 8;
		if (S.run >= 0) write_exit(WIFEXITED(status) && WEXITSTATUS(status) ? status : 127 << 8, failure);
		dprintf(FD_REPORT, "err %s\n", failure);
		return 1;
	}
	if (S.tty >= 0 || S.input >= 0) S.tty_socket = shim_listen_tty(S.run);
	dprintf(FD_REPORT, "ok %d\n", S.task);
	close(FD_REPORT);
	if (S.kept > 0) syscall(NR_CLOSE_RANGE, FD_FIRST_FREE, FD_FIRST_FREE + S.kept - 1, 0); // open mounts keep disks busy
	write_exit(watch(), "");
	return 0;
}

// ---- programs run in a task, see exec_linux.c

int shim_load_exec(int target) {
	size_t size = 0;
	S.run = S.lease = S.tty = -1;
	syscall(NR_CLOSE_RANGE, target + 1, ~0U, 0);
	for (int fd = FD_PLAN; fd <= target; fd++) fcntl(fd, F_SETFD, FD_CLOEXEC);
	char *text = read_file(FD_PLAN, &size);
	if (text == NULL) return failed("read plan");
	if (parse(text, size) < 0 || each(SHIM, do_shim) < 0) return -1;
	if (S.ns == 0) return 0;
	S.init = 1, S.init_fd = target; // the namespaces exist: enter_task enters them
	return setns(target, CLONE_NEWPID | (S.ns & CLONE_NEWUSER)) < 0 ? failed("enter the pid namespace") : 0;
}

int shim_enter(void) {
	write_file("/proc/self/oom_score_adj", S.score ? S.score : "0"); // the agent's is lower
	return each(JOIN, do_join) < 0 ? -1 : enter_task();
}

void shim_exec(int report) {
	setsid(), umask(022), default_signals();
	if (S.with_tty && ioctl(0, TIOCSCTTY, 0) < 0) return (void)failed("take the terminal");
	exec_program(report);
}

const char *shim_failure(void) { return S.failure; }

// glibc passes the arguments of main to constructors.
__attribute__((constructor)) static void take_over(int argc, char **argv) {
	if (argc > 1 && strcmp(argv[1], SHIM_WORD) == 0) _exit(shim_main());
}
