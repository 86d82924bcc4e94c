# Runs a command as root on Debian, whose packages the tests make their hosts and images from.
name: debian
on:
  workflow_call:
    inputs:
      command: {type: string, required: true}
permissions: {contents: read}
jobs:
  run:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      image: golang:1.27-bookworm
      # Test hosts need namespaces, control groups, loop devices and the kernel's modules.
      options: --privileged --cgroupns=host --init
      # They also mount overlays, which cannot write to the container's own.
      env: {XDG_CACHE_HOME: /cache}
      volumes: [/tmp, /cache, '/dev:/dev', '/lib/modules:/lib/modules:ro']
    steps:
      - uses: actions/checkout@v5
        with: {fetch-depth: 0, persist-credentials: false} # tests of upgrades build earlier releases
      - uses: actions/setup-node@v5
        with: {node-version: 26}
      - uses: mamba-org/setup-micromamba@v2
        if: contains(inputs.command, 'proof')
        with: {micromamba-binary-path: /usr/local/bin/micromamba, init-shell: none}
      - run: git config --global --add safe.directory "$PWD"
      - run: ${{ inputs.command }}
