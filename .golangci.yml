# What tools can say about style is settled here and never discussed. Run by `make lint`.
version: "2"
run:
  timeout: 30m # on a machine that builds everything for the first time
linters:
  default: none
  enable:
    - bodyclose
    - copyloopvar
    - depguard
    - durationcheck
    - errcheck
    - errorlint
    - forbidigo
    - gosec
    - govet
    - ineffassign
    - noctx
    - nolintlint
    - predeclared
    - revive
    - staticcheck
    - unconvert
    - unparam
    - unused
    - usetesting
  settings:
    depguard:
      rules:
        stdlib-errors:
          deny:
            - {pkg: github.com/pkg/errors, desc: "errors are the standard library's, wrapped with %w"}
            - {pkg: github.com/sirupsen/logrus, desc: "logs go to the log/slog.Logger that is passed in"}
            - {pkg: github.com/stretchr/testify, desc: "tests use testing and go-cmp"}
            - {pkg: io/ioutil, desc: "use io and os"}
            - {pkg: math/rand$, desc: "use math/rand/v2 with a seed that was passed in"}
    errcheck:
      exclude-functions:
        - (io.Closer).Close
        - (*os.File).Close
        - (net.Conn).Close
        - (net.Listener).Close
        - (io/fs.File).Close
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
    forbidigo:
      analyze-types: true
      forbid:
        - {pattern: '^time\.Sleep$', msg: "wait for an event or a timer that the context ends"}
        - {pattern: '^log\.(Print|Fatal|Panic).*', msg: "use the log/slog.Logger that is passed in"}
        - {pattern: '^slog\.((Debug|Info|Warn|Error)(Context)?|Log|LogAttrs|Default|SetDefault)$', msg: "use the log/slog.Logger that is passed in"}
        - {pattern: '^print(ln)?$', msg: "write to the environment's output"}
        - {pattern: '^fmt\.Print.*', msg: "write to the environment's output"}
        - {pattern: '^http\.(DefaultClient|Get|Post|Head|PostForm)$', msg: "use a client with timeouts"}
    gosec:
      excludes:
        - G104 # unchecked errors: errcheck says it with fewer false findings
        - G115 # integer conversion: flags every checked conversion of wire and kernel values
        - G204 # subprocess with variable: starting what a spec names is this program's purpose
        - G301 # directory modes: many of ours must be read by the tasks' users
        - G304 # file path from variable: every path of a data directory is one
        - G306 # file modes: as G301; secrets are written by functions that set 0600
        - G701 # the G70x rules follow data through all calls, which takes about half of the whole time:
        - G702 #   starting programs, opening files and asking addresses that others name is what this program
        - G703 #   is for; what comes from outside is checked where it is decoded
        - G704
        - G705
        - G706
    govet:
      enable: [nilness, unusedwrite, reflectvaluecompare]
    nolintlint:
      require-explanation: true
      require-specific: true
    revive:
      # Only rules that need no types: with types, revive starts `go list` for each package of the standard
      # library. staticcheck has those rules too.
      rules:
        - {name: exported, arguments: [checkPrivateReceivers, disableStutteringCheck]}
        - {name: package-comments}
        - {name: context-as-argument}
        - {name: dot-imports}
        - {name: error-naming}
        - {name: error-return}
        - {name: error-strings}
        - {name: increment-decrement}
        - {name: receiver-naming}
        - {name: unreachable-code}
    staticcheck:
      checks: [all, -ST1000, -ST1003, -ST1020, -ST1021, -ST1022, -QF1001, -QF1008]
  exclusions:
    generated: strict
    presets: [std-error-handling]
    rules:
      - path: _test\.go|^integration/
        linters: [gosec, unparam, noctx, bodyclose]
      - path: ^pkg/(sim|bench)/
        linters: [gosec]
        text: G404 # chance that must replay is not a secret
      - path: ^(cmd|integration/tools)/
        linters: [forbidigo]
        text: fmt\.Print
      - path: ^docs/examples/ # programs of their own
        linters: [forbidigo]
formatters:
  enable: [gofumpt]
  exclusions:
    generated: strict
issues:
  uniq-by-line: false
  max-issues-per-linter: 0
  max-same-issues: 0
