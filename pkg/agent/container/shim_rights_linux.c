// Sets the capabilities and limits of a task's processes.
#define _GNU_SOURCE
#include "shim_linux.h"
#include <errno.h>
#include <linux/capability.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

int shim_bound_caps(uint64_t caps) {
	for (int c = 0; c < 64; c++)
		if (!(caps >> c & 1) && prctl(PR_CAPBSET_DROP, c, 0, 0, 0) < 0 && errno != EINVAL) return -1;
	return 0;
}

int shim_set_caps(uint64_t caps) {
	if (geteuid() != 0) caps = 0; // only root keeps any; whoever enters a user namespace has them all
	struct __user_cap_header_struct head = {_LINUX_CAPABILITY_VERSION_3, 0};
	struct __user_cap_data_struct data[2] = {{caps, caps, 0}, {caps >> 32, caps >> 32, 0}};
	prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0);
	return syscall(SYS_capset, &head, data);
}

// Programs that the task executes keep these capabilities.
int shim_set_ambient(uint64_t caps) {
	struct __user_cap_header_struct head = {_LINUX_CAPABILITY_VERSION_3, 0};
	struct __user_cap_data_struct data[2] = {{caps, caps, caps}, {caps >> 32, caps >> 32, caps >> 32}};
	prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0);
	if (syscall(SYS_capset, &head, data) < 0) return -1;
	for (int c = 0; c < 64; c++)
		if ((caps >> c & 1) && prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE, c, 0, 0) < 0) return -1;
	return 0;
}

int shim_set_rlimit(char *const *args) {
	struct rlimit r = {strtoull(args[1], NULL, 10), strtoull(args[2], NULL, 10)};
	return setrlimit(atoi(args[0]), &r);
}
