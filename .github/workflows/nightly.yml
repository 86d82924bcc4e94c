# Each part of `make proof` on a machine of its own.
name: nightly
on:
  schedule: [{cron: '17 2 * * *'}]
  workflow_dispatch:
permissions: {contents: read}
jobs:
  parts:
    runs-on: ubuntu-24.04
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - uses: actions/setup-go@v6
        with: {go-version-file: go.mod, cache: false}
      - id: list
        shell: bash
        run: go run ./integration/tools/proof -list | jq -Rnr '"names=\([inputs])"' >>"$GITHUB_OUTPUT"
  proof:
    needs: parts
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.parts.outputs.names) }}
    uses: ./.github/workflows/debian.yml
    with:
      command: make proof PARTS=${{ matrix.part }}
