// The word in argv[1] that makes this binary a shim, and the shim's entry point.
#define SHIM_WORD "shim"

#include <stdint.h>
#include <sys/types.h>

int shim_main(void);

// The word in argv[1] that makes this binary run a program in a task, and the
// parts of the shim used for it. shim_load_exec reads the plan and moves future
// children into the pid namespace of the process behind the descriptor.
// In a child, shim_enter takes on the task's namespaces, limits and rights, and
// shim_exec then becomes the program. shim_failure returns the error of any.
#define EXEC_WORD "shim-exec"

int shim_load_exec(int target);
int shim_enter(void);
void shim_exec(int report);
const char *shim_failure(void);

// Both take the cgroup.procs of a control group. shim_join moves this process there, which must have one
// thread. shim_fork_in is fork with the child in that group; it returns -1 unless the kernel can do that.
int shim_join(const char *procs);
pid_t shim_fork_in(const char *procs);

// The socket through which the agent gets a task's terminal. shim_listen_tty
// creates it in the run directory and returns -1 on errors; shim_send_tty answers
// one connection.
int shim_listen_tty(int run);
void shim_send_tty(int listener, int terminal);

// Counts the processes in a file of pids for which a function is true.
int shim_count_listed(const char *path, int (*counts)(pid_t));

// Kill this process's children, or the processes whose pids are in a file. Both
// return the number of processes.
int shim_kill_children(void);
int shim_kill_listed(const char *path);

// OOM kills in a task's control group: how many there were, and how many ms ago
// the last one was (-1 if there was none), without the time for which the CPU limit in
// the directory cpu has held the task back. shim_oom_poll returns what to poll
// and may shorten the timeout; call shim_oom_look when it is ready.
struct pollfd;
void shim_oom_open(const char *path, const char *cpu);
struct pollfd shim_oom_poll(int *timeout);
void shim_oom_look(void);
long shim_oom_kills(void);
int64_t shim_oom_ago(void);

// Carries out one operation of a task's first process; returns -1 and sets errno
// on errors.
int shim_mounts(const char *name, char *const *args);
int shim_chdir(const char *path);

// shim_clone_mount returns a detached, private mount of a path. shim_place_mount
// attaches it at another; if that is a symbolic link, it covers the link itself.
int shim_clone_mount(const char *path);
int shim_place_mount(int mount, const char *path);

// shim_names_guard notes that a task's own file belongs at a path in /etc. From then
// on, SIGIO or SIGALRM tell when to call shim_names_restore, with the pid and a pidfd
// of the first process of the task's namespaces.
int shim_names_guard(const char *own, const char *at);
void shim_names_restore(int init, int init_fd);

// Set the rights of a task's processes; each returns -1 and sets errno on errors.
// In order: the capabilities that it and its programs can ever have; those it has
// as root; those it has as any user.
int shim_bound_caps(uint64_t caps);
int shim_set_caps(uint64_t caps);
int shim_set_ambient(uint64_t caps);
int shim_set_rlimit(char *const *args); // kind, soft, hard

// In the first process of an image, starts the thread that loads its seccomp filter.
void shim_await_filter(void);
