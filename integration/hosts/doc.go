// Package hosts provides Linux hosts for tests. A host runs systemd as PID 1 in
// its own namespaces. It has an IP address, ssh, and a disk that survives a
// power cut, and tests can inject faults.
//
// The package owns the cached root file system, one network per Net, and each
// Host's disk, cgroups and namespaces. Nets are isolated from each other, also
// across processes. Cleanup leaves nothing behind, and the next run removes what
// a killed run left. The package must not touch links, cgroups or namespaces
// that it did not create, and restores the machine's sysctls.
//
// Hosts differ from real machines: a power cut loses no writes unless a test
// calls ForgetUnsynced. Hosts share the machine's kernel and clock. An ssh
// session starts with a limit of 1,024 open files. Where that matters, tests use
// a Server: a slow virtual machine with a stock system, on the same kind of Net.
//
// Nothing is mounted in the machine's own mount namespace, and network
// namespaces have no names, so that the kernel removes both with the last
// process. A killed run can leave only cgroups and directories. Each Net has a
// locked file in /run/dcos-test by which the next run finds them.
package hosts
