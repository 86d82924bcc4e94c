// Package integration contains the black-box tests of the built binary, and
// levels.txt, which defines the packages that each package may import.
//
// The tests start bin/dcos and use it like a user, on real hosts and with real
// software. They must leave nothing behind: no process, mount, interface or file.
// They must not import any package of this module other than pkg/client and the
// test packages, so that they test only what users can see.
//
// parts.txt gives each test to a part of `make proof`; `make test` runs the part
// "short". Tests that take minutes, or need PyPI or conda-forge, have the build
// tag proof.
package integration
