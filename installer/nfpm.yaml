# The package for Debian, Ubuntu, Fedora, RHEL and SUSE. `.ci/package` builds it and gives PACKAGE_ARCH,
# PACKAGE_VERSION, BINARY, and FILES: what `dcos install files` has written. A distributor sets PACKAGE_MAINTAINER.
name: dcos
arch: ${PACKAGE_ARCH}
platform: linux
version: ${PACKAGE_VERSION}
section: admin
priority: optional
maintainer: ${PACKAGE_MAINTAINER}
homepage: https://github.com/dcos-go/dcos
license: Apache-2.0
description: |
  Datacenter operating system in one binary
  Turns a set of Linux machines into one computer that runs services and containers.
  The package starts nothing: dcos install makes the machine a master or an agent.
recommends: [ca-certificates]
contents:
  - {src: '${BINARY}', dst: /usr/bin/dcos, expand: true, file_info: {mode: 0755}}
  - {src: '${FILES}/units/*.service', dst: /usr/lib/systemd/system/, expand: true, file_info: {mode: 0644}}
  - {src: '${FILES}/completions/dcos', dst: /usr/share/bash-completion/completions/dcos, expand: true, file_info: {mode: 0644}}
  - {src: '${FILES}/completions/dcos.fish', dst: /usr/share/fish/vendor_completions.d/dcos.fish, expand: true, file_info: {mode: 0644}}
  - {src: '${FILES}/completions/_dcos', dst: /usr/share/zsh/vendor-completions/_dcos, packager: deb, expand: true, file_info: {mode: 0644}}
  - {src: '${FILES}/completions/_dcos', dst: /usr/share/zsh/site-functions/_dcos, packager: rpm, expand: true, file_info: {mode: 0644}}
  - {src: '${FILES}/man/*.1.gz', dst: /usr/share/man/man1/, expand: true, file_info: {mode: 0644}}
  - {src: '*.md', dst: /usr/share/doc/dcos, file_info: {mode: 0644}}
  - {src: 'docs/**.md', dst: /usr/share/doc/dcos/docs, file_info: {mode: 0644}}
  - {src: LICENSE, dst: /usr/share/doc/dcos/copyright, packager: deb, file_info: {mode: 0644}}
  - {src: LICENSE, dst: /usr/share/licenses/dcos/LICENSE, packager: rpm, type: license, file_info: {mode: 0644}}
scripts:
  postinstall: installer/package/postinstall.sh
  preremove: installer/package/preremove.sh
  postremove: installer/package/postremove.sh
rpm: {summary: Datacenter operating system in one binary, buildhost: localhost, compression: zstd}
deb: {compression: xz}
