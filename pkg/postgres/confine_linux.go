package postgres

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// An instance mounts a directory that also holds the backups of others, and a superuser can read
// files and run programs as the server. Only the supervisor needs that directory, so PostgreSQL's
// programs run under Landlock, which closes it and the key of the backups to them and to all that they start.

// confinedCommand is the supervisor's command that runs a program in that way.
const confinedCommand = "confined"

// backupMounts returns the directories with backups that this container has.
func backupMounts() (dirs []string) {
	for variable, dir := range map[string]string{"DCOS_BACKUP": "/opt/dcos/backup", "DCOS_RESTORE": "/opt/dcos/restore"} {
		if dcos.PathWithin(folder(variable), []string{dir}) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// folder returns the address of backups in a variable, whether they are encrypted or not.
func folder(variable string) string {
	return strings.TrimPrefix(os.Getenv(variable), dcos.EncryptedPrefix)
}

// secretsDir shows a container all its secret files once more, if the agent may replace one of them.
const secretsDir = "/dev/secrets"

// confinement returns the paths that are closed to programs, and those in them that a restore needs.
func confinement() (closed, except []string) {
	closed, except = backupMounts(), []string{folder("DCOS_RESTORE")}
	if key := os.Getenv("DCOS_BACKUP_FOLDER_KEY_FILE"); key != "" {
		closed = append(closed, key, secretsDir)
	}
	if login, err := filepath.EvalSymlinks(os.Getenv("DCOS_RESTORE_KEY_FILE")); err == nil {
		except = append(except, login)
	}
	return closed, slices.DeleteFunc(except, func(name string) bool { return !filepath.IsAbs(name) })
}

// landlockRights returns the rights on files that the kernel can withhold, 0 without Landlock.
func landlockRights() uint64 {
	switch version, _, errno := unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET, 0, 0, unix.LANDLOCK_CREATE_RULESET_VERSION); {
	case errno != 0:
		return 0
	case version == 1:
		return unix.LANDLOCK_ACCESS_FS_REFER - 1
	case version == 2:
		return unix.LANDLOCK_ACCESS_FS_TRUNCATE - 1
	}
	return unix.LANDLOCK_ACCESS_FS_TRUNCATE<<1 - 1
}

// landlockGap says what stays open on a kernel that can withhold only some rights, or returns "".
func landlockGap(rights uint64) string {
	switch {
	case rights == 0:
		return "this kernel has no Landlock, so a superuser reaches other backups"
	case rights&unix.LANDLOCK_ACCESS_FS_TRUNCATE == 0:
		return "before Linux 6.2, Landlock lets a superuser empty the files of other backups"
	}
	return ""
}

// confined returns the command line that runs a program without the directories of backups.
func confined(name string, args []string) (string, []string) {
	if closed, _ := confinement(); closed == nil || landlockRights() == 0 {
		return name, args
	}
	return dcos.BinaryPath, append([]string{"keeper", confinedCommand, name}, args...)
}

// execConfined replaces the process by a program that reaches no backups but those being restored.
func execConfined(argv []string) error {
	program, err := exec.LookPath(argv[0])
	if err != nil {
		return err
	}
	runtime.LockOSThread() // the rules and the signal belong to the thread that becomes the program
	if err := errors.Join(confine(confinement()), unix.Prctl(unix.PR_SET_PDEATHSIG, uintptr(unix.SIGQUIT), 0, 0, 0)); err != nil {
		return fmt.Errorf("close the backups to %s: %w", argv[0], err)
	}
	return unix.Exec(program, argv, os.Environ())
}

// confine closes paths to the calling thread for good, with exceptions.
func confine(closed, except []string) error {
	attr := unix.LandlockRulesetAttr{Handled_access_fs: landlockRights()}
	fd, _, errno := unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET, uintptr(unsafe.Pointer(&attr)), unsafe.Sizeof(attr), 0) //nolint:gosec // unix has no wrapper
	if errno != 0 {
		return errno
	}
	rules := os.NewFile(fd, "landlock")
	defer rules.Close()
	open, err := allBut("/", closed)
	for _, name := range append(open, except...) {
		err = errors.Join(err, allow(fd, name, attr.Handled_access_fs))
	}
	if err := errors.Join(err, unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)); err != nil {
		return err
	}
	if _, _, errno := unix.Syscall(unix.SYS_LANDLOCK_RESTRICT_SELF, fd, 0, 0); errno != 0 {
		return errno
	}
	return nil
}

// allBut returns the paths that cover a directory without the closed ones, since Landlock only
// allows. It does not touch those, whose server may hang.
func allBut(dir string, closed []string) (paths []string, _ error) {
	if slices.Contains(closed, dir) {
		return nil, nil
	}
	if !slices.ContainsFunc(closed, func(c string) bool { return dcos.PathWithin(c, []string{dir}) }) {
		return []string{dir}, nil
	}
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		below, failed := allBut(filepath.Join(dir, e.Name()), closed)
		paths, err = append(paths, below...), errors.Join(err, failed)
	}
	return paths, err
}

// allow adds the rule for a path. One that cannot be opened needs none.
func allow(rules uintptr, name string, rights uint64) error {
	f, err := os.OpenFile(name, unix.O_PATH|unix.O_NOFOLLOW, 0)
	if err != nil {
		return nil
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || !info.IsDir() {
		rights &= unix.LANDLOCK_ACCESS_FS_EXECUTE | unix.LANDLOCK_ACCESS_FS_READ_FILE | unix.LANDLOCK_ACCESS_FS_WRITE_FILE | unix.LANDLOCK_ACCESS_FS_TRUNCATE
	}
	rule := unix.LandlockPathBeneathAttr{Allowed_access: rights, Parent_fd: int32(f.Fd())}
	if _, _, errno := unix.Syscall6(unix.SYS_LANDLOCK_ADD_RULE, rules, unix.LANDLOCK_RULE_PATH_BENEATH, uintptr(unsafe.Pointer(&rule)), 0, 0, 0); errno != 0 { //nolint:gosec // unix has no wrapper
		return fmt.Errorf("allow %s: %w", name, errno)
	}
	return nil
}
