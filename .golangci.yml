# What a reviewer need not look for. Run it with `make style`; the version is pinned in test/tools. The few house rules
# that no linter knows are patterns in test/documents/policy.
version: "2"

run:
  timeout: 45m # CI gives it only the processor time that the tests leave
  build-tags: [integration, infrastructure, nightly] # all tests; see CONTRIBUTING.md
  go: "1.26" # the language of go.mod. Its toolchain, the default, cannot be linted by a linter that an older Go has built.

linters:
  # standard: errcheck, govet, ineffassign, staticcheck, unused.
  default: standard
  enable:
    # Mistakes that compile.
    - bodyclose        # a forgotten body keeps a provider's connection
    - durationcheck    # duration * duration
    - errorlint        # == and type assertions on errors miss wrapped ones
    - exhaustive       # a new state must be thought about in each switch
    - fatcontext       # contexts nested in a loop
    - gocheckcompilerdirectives
    - gocritic
    - gosec
    - makezero
    - nilerr           # an error that was seen and then lost
    - nilnesserr
    - noctx            # calls that cannot be cancelled
    - reassign
    - sqlclosecheck
    - wastedassign
    # The shape of the code.
    - cyclop
    - depguard         # who may import whom
    - forbidigo
    - funlen
    - gochecknoglobals # state belongs to values that are passed; an exception says why with nolint
    - gochecknoinits   # nothing runs before main decides
    - gomoddirectives  # a replace directive does not reach those who import us
    - intrange
    - misspell
    - modernize
    - nakedret
    - nolintlint
    - predeclared
    - revive
    - sloglint
    - unconvert
    - unparam
    - usestdlibvars
    # Tests.
    - testifylint
    - usetesting

  # Looked at and left out, with the reason:
  #   containedctx, contextcheck  our services detach contexts on purpose
  #   errname                     the package's name is part of an error's: refusal.TooLarge
  #   err113, wrapcheck           sentinels are for decisions; the rest is text
  #   exhaustruct                 zero values are our defaults
  #   gocognit, gocyclo, maintidx cyclop measures the same
  #   godot, wsl, nlreturn, lll   taste; gofumpt decides about form
  #   ireturn, interfacebloat     cannot tell a seam from a habit
  #   mnd                         test/documents/policy looks after durations; other numbers have names where it helps
  #   nilnil                      "none" is a good answer in several places
  #   paralleltest, tparallel     do not see our helpers
  #   prealloc, perfsprint        speed that nothing here needs
  #   rowserrcheck                does not know pgx.CollectRows and ForEachRow; forbidigo asks for those
  #   testpackage                 unexported runOnce functions are tested from inside
  #   thelper                     testify prints the whole way to a failure
  #   varnamelen                  short names in short scopes are fine

  settings:
    cyclop:
      max-complexity: 20 # a switch over a closed list is simple
    # Imports point downwards: cmd -> worker -> coordination -> its ground floor -> internal. Tests may import everything.
    depguard:
      rules:
        # Packages below test, and those named ...test, bring test libraries along.
        production:
          files: ["**/cmd/**", "**/worker/**", "**/coordination/**", "${base-path}/internal/**", "!$test", "!**/*test/*.go"]
          deny:
            - {pkg: github.com/kesita/platform/test, desc: production code uses no test code}
            - {pkg: github.com/stretchr/testify, desc: production code uses no test code}
            - {pkg: github.com/kesita/platform/docs, desc: programs build without the documentation}
        # A team's staging test imports these. They stand above all three layers.
        verify:
          files: ["**/infra/verify/**", "!$test"]
          deny:
            - {pkg: github.com/kesita/platform/test, desc: a team's test needs none of ours}
        coordination:
          files: ["**/coordination/**", "!$test"]
          deny:
            - {pkg: github.com/kesita/platform/worker, desc: other teams import coordination without our workers}
            - {pkg: github.com/kesita/platform/cmd, desc: other teams import coordination without our programs}
        shared:
          files: ["${base-path}/internal/**", "!$test"]
          deny:
            - {pkg: github.com/kesita/platform/coordination, desc: &lowest "coordination and the workers both stand on these packages; pass the value in"}
            - {pkg: github.com/kesita/platform/worker, desc: *lowest}
        # The platform knows no service. worker/services is the list of ours, for cmd. A new package is generic unless it is named here.
        platform:
          files: ["**/coordination/**", "**/worker/**", "${base-path}/internal/**", "!**/worker/{product,corpus,services}/**", "!$test"]
          deny:
            - {pkg: github.com/kesita/platform/worker/product, desc: &generic "the platform takes services as arguments"}
            - {pkg: github.com/kesita/platform/worker/corpus, desc: *generic}
            - {pkg: github.com/kesita/platform/worker/services, desc: *generic}
        worker:
          # The tool worker/operator/kesita belongs to the top layer. It stays where it is, because teams name it in their go.mod.
          files: ["**/worker/**", "${base-path}/internal/**", "!**/worker/operator/kesita/**", "!$test", "!**/*test/*.go"]
          deny:
            - {pkg: github.com/kesita/platform/cmd, desc: "a team's binary links none of our programs, nor their image and Terraform libraries"}
            - {pkg: github.com/kesita/platform/infra, desc: the staging test stands above all layers}
        services:
          files: ["**/worker/{product,corpus}/**", "!$test", "!**/*test/*.go"]
          deny:
            - {pkg: github.com/kesita/platform/worker/internal, desc: &public "our services use only what any team can use"}
            - {pkg: github.com/kesita/platform/internal, desc: *public}
        # A binary links the command line and the document parsers only if it asks for them.
        commands:
          files: ["**/worker/**", "!**/worker/{operator,dev}/**", "!**/worker/*/command/**", "!**/testdata/**", "!$test", "!**/*test/*.go"]
          deny:
            - {pkg: github.com/kesita/platform/worker/operator, desc: &commands "a worker need not link the command line"}
            - {pkg: github.com/kesita/platform/worker/product/command, desc: *commands}
            - {pkg: github.com/kesita/platform/worker/corpus/command, desc: *commands}
        parsers:
          files: ["**/worker/{app,dev,internal,metrics,migrate,operator}/**", "!$test"]
          deny:
            - {pkg: github.com/kesita/platform/worker/document, desc: every service would link the parsers}
        # A package's internal packages stand on its floor. Those of all of coordination stand on the ground floor,
        # except for the replay check, the timers and the early pools, which need the journal or the lease.
        ground-floor:
          files: ["**/coordination/{event,internal,loop,pgerr,sqlfile,timing}/**", "!**/coordination/internal/{early,replay,timers}/**", "!$test"]
          list-mode: lax
          allow:
            - github.com/kesita/platform/coordination/event
            - github.com/kesita/platform/coordination/internal
            - github.com/kesita/platform/coordination/loop
            - github.com/kesita/platform/coordination/pgerr
            - github.com/kesita/platform/coordination/sqlfile
            - github.com/kesita/platform/coordination/timing
            - github.com/kesita/platform/internal/dburl
            - github.com/kesita/platform/internal/embedded
            - github.com/kesita/platform/internal/reviewed
            - github.com/kesita/platform/internal/startup
            - github.com/kesita/platform/internal/tracing
          deny: &higher
            - {pkg: github.com/kesita/platform, desc: this package stands higher in coordination}
        first-floor:
          files: ["**/coordination/lease/**", "!$test"]
          list-mode: lax
          allow:
            - github.com/kesita/platform/coordination/event
            - github.com/kesita/platform/coordination/internal
            - github.com/kesita/platform/coordination/loop
            - github.com/kesita/platform/coordination/pgerr
            - github.com/kesita/platform/coordination/sqlfile
            - github.com/kesita/platform/coordination/timing
            - github.com/kesita/platform/coordination/lease/internal
            - github.com/kesita/platform/internal/dburl
            - github.com/kesita/platform/internal/embedded
            - github.com/kesita/platform/internal/startup
          deny: *higher
        second-floor:
          files: ["**/coordination/{journal,workflow,recovery,monitor,inspect}/**", "**/coordination/internal/{early,replay,timers}/**", "!$test", "!**/*test/*.go"]
          list-mode: lax
          allow:
            - github.com/kesita/platform/coordination/event
            - github.com/kesita/platform/coordination/internal
            - github.com/kesita/platform/coordination/loop
            - github.com/kesita/platform/coordination/pgerr
            - github.com/kesita/platform/coordination/sqlfile
            - github.com/kesita/platform/coordination/timing
            - github.com/kesita/platform/coordination/journal
            - github.com/kesita/platform/coordination/lease
            - github.com/kesita/platform/coordination/workflow
            - github.com/kesita/platform/internal/dburl
            - github.com/kesita/platform/internal/embedded
            - github.com/kesita/platform/internal/prestop
            - github.com/kesita/platform/internal/reviewed
            - github.com/kesita/platform/internal/startup
            - github.com/kesita/platform/internal/tracing
            - github.com/kesita/platform/internal/variables
          deny: *higher
        sdk:
          files: ["**/cmd/**", "**/worker/**", "!$test", "!**/*test/*.go"]
          deny:
            - {pkg: github.com/dbos-inc/dbos-transact-golang, desc: "workers use coordination/workflow, which adds the lease checks"}
        product:
          files: ["**/worker/product/**", "!$test"]
          deny:
            - {pkg: github.com/kesita/platform/worker/corpus, desc: each service has its own database and release}
        corpus:
          files: ["**/worker/corpus/**", "!$test"]
          deny:
            - {pkg: github.com/kesita/platform/worker/product, desc: each service has its own database and release}
        # A library may bring a client of its own. A new one gets a line here when nothing in it calls out, or when its calls
        # confirm the lease first, as those to a bucket do.
        workflow-code:
          files: ["**/worker/{product,corpus}/**", "!$test", "!**/*test/*.go"]
          list-mode: strict
          allow:
            - $gostd
            - github.com/kesita/platform
            - github.com/Azure/azure-sdk-for-go/sdk/azcore/policy # says that a bucket's client sends once
            - github.com/Azure/azure-sdk-for-go/sdk/azcore$ # the type of a bucket's errors
            - github.com/blevesearch/snowballstem
            - github.com/cenkalti/backoff/v5
            - github.com/google/uuid
            - github.com/jackc/pgx/v5 # its writes are fenced
            - github.com/tidwall/gjson
            - gocloud.dev/blob
            - gocloud.dev/gcerrors
            - golang.org/x/text
          deny:
            - {pkg: log/syslog, desc: &client "calls go out through the worker's client, which confirms the lease"}
            - {pkg: net/http/httputil, desc: *client}
            - {pkg: net/rpc, desc: *client}
            - {pkg: net/smtp, desc: *client}
            - {pkg: os/exec, desc: *client}
            - {pkg: plugin, desc: *client}
            - {pkg: unsafe, desc: *client}
    errcheck:
      exclude-functions:
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
    exhaustive:
      default-signifies-exhaustive: true
    forbidigo:
      analyze-types: true
      forbid:
        - pattern: ^time\.Sleep$
          msg: wait for the condition itself; fake time with testing/synctest
        - pattern: ^fmt\.Print(f|ln)?$
          msg: a library writes to the io.Writer it is given, or logs
        - pattern: ^log\.
          pkg: ^log$
          msg: logs are slog JSON through coordination/event
        - pattern: ^http\.(DefaultClient|DefaultTransport|Get|Head|Post|PostForm)$
          msg: outbound calls go through the worker's client, which confirms the lease
        - pattern: ^(http\.(Transport|Client\.Transport)|net\.(Dial|Listen|Lookup|File|Resolver)\w*|tls\.(Dial\w*|Client)|textproto\.Dial|os\.StartProcess|syscall\.(Socket|Connect|Exec|ForkExec|Raw\w+|Syscall\w*))$
          msg: workflow code opens no connection; the worker's client confirms the lease before each request
        - pattern: ^blob\.(Bucket\..*|Open\w+|URLMux\.OpenBucket\w*)$
          msg: calls to a bucket go through source/bucket.go, which confirms the lease before each
        - pattern: ^dbos\.(RunWorkflow|RegisterWorkflow|RunAsStep|Enqueue|Go|\w*Queue)$
          msg: coordination/workflow starts workflows and steps, with lease checks, budgets and named, limited queues
        - pattern: ^os\.Exit$
          msg: it skips every deferred clean-up; return a code to main
        - pattern: ^(pgx|sql)\.Rows\.Next$
          msg: pgx.CollectRows and pgx.ForEachRow also return the error that ended the rows
        - pattern: ^testing\.(Short|\w+\.Skip(f|Now)?)$
          msg: a skipped test proves nothing and looks green
    funlen:
      lines: 70
      statements: -1 # lines are enough
      ignore-comments: false
    gocritic:
      enabled-tags: [diagnostic, performance, style]
      disabled-checks:
        - commentedOutCode  # takes examples in comments for code
        - hugeParam         # values are copied on purpose
        - paramTypeCombine  # two strings that mean different things stand apart
        - rangeValCopy      # as hugeParam
        - dupOption         # the same answer twice is what a script of answers says
        - filepathJoin      # constants with a slash are fine on the systems we run on
        - httpNoBody        # nil is documented to mean the same
        - indexAlloc        # strings.Index of a converted string allocates nothing
        - importShadow      # `url` is the best name of a url
        - initClause        # a counter's step belongs to its check
        - regexpSimplify    # its rewrites lose flags
        - weakCond          # a match of a regular expression has its groups
        - unnamedResult     # names are for results that need them
        - whyNoLint         # nolintlint does it
    gosec:
      excludes:
        - G101 # takes names of settings for passwords
        - G104 # errcheck does it
        - G115 # conversions of small numbers, nearly all of them safe
        - G204 # starting processes is the job of the tests
        - G301 # folders and files that other accounts must read
        - G302
        - G304 # reading a file named by the user is the job of a command line
        - G306
        - G404 # jitter is no secret
        - G702 # as G204, by taint
        - G703 # as G304, by taint
        - G704 # calling a configured URL is the job of a client
    nolintlint:
      require-explanation: true
      require-specific: true
    revive:
      rules:
        - name: blank-imports
        - name: context-as-argument
        - name: context-keys-type
        - name: error-return
        - name: error-naming
        - name: error-strings
        - name: exported
          arguments: [disableStutteringCheck]
        - name: increment-decrement
        - name: file-length-limit
          arguments: [{max: 700}]
        - name: indent-error-flow
        - name: package-comments
        - name: package-naming # one mechanism, one package, one noun: no util, common, helpers
          arguments: [{check-extra-bad-name: true, skip-collision-with-common-std: true}]
        - name: receiver-naming
        - name: redefines-builtin-id
        - name: superfluous-else
        - name: unexported-return
        - name: unused-parameter
        - name: var-declaration
        - name: var-naming
    sloglint:
      no-mixed-args: true
      static-msg: true
      key-naming-case: snake

    usetesting:
      os-mkdir-temp: false # t.TempDir is closed to the account that runs PostgreSQL for root

  exclusions:
    generated: strict
    rules:
      # Tests run long tables, print as a parent process does, and may call their own servers.
      - path: _test\.go
        linters: [bodyclose, cyclop, gosec, noctx, unparam]
      - path: _test\.go
        linters: [forbidigo]
        text: (fmt\.Print|http\.|log\.|os\.Exit|calls to a bucket|starts workflows|error that ended the rows)
      # The pipeline of Azure's SDK reads and closes each body before it returns the response.
      - path: ^infra/verify/internal/subscription/
        linters: [bodyclose]
      - path: ^test/
        linters: [bodyclose, gosec, noctx]
      - path: ^test/
        linters: [forbidigo]
        text: (http\.|os\.Exit|starts workflows)
      - path: ^cmd/|/main\.go$
        linters: [forbidigo]
        text: fmt\.Print
      # A test's whole table of cases is one function.
      - path: _test\.go
        linters: [funlen, gochecknoglobals]
      - path: _test\.go
        linters: [revive]
        text: file-length-limit
      # The Go API is this package's subject. revive reports the name in whichever file it reads first, so a directive cannot excuse it.
      - path: ^test/compat/api/
        linters: [revive]
        text: package-naming
      # The places that do what forbidigo forbids elsewhere.
      - path: (/main|^coordination/config)\.go$
        linters: [forbidigo]
        text: os\.Exit
      - path: ^coordination/(workflow/|monitor/|(own|services)\.go|internal/replay/proof\.go|internal/undocumented/sandbox\.go)
        linters: [forbidigo]
        text: starts workflows
      - path: ^infra/verify/internal/suite/service\.go$
        linters: [forbidigo]
        text: starts workflows
      - path: ^worker/corpus/source/bucket\.go$
        linters: [forbidigo]
        text: calls to a bucket
      - path-except: ^worker/(product|corpus)/.*[a-z]\.go$
        linters: [forbidigo]
        text: workflow code opens no connection
      - path: (_|/\w+)test(/\w+)?\.go$
        linters: [forbidigo]
        text: workflow code opens no connection

issues:
  max-issues-per-linter: 0
  max-same-issues: 0

formatters:
  enable:
    - gofumpt
  settings:
    gofumpt:
      module-path: github.com/kesita/platform
