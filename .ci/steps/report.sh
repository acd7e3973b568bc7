# These functions shorten the output of go test to what a reader of the log needs.

# reported runs a go test command. It prints the failures, and which tests are skipped for which reason.
reported() { # COMMAND ...
  local code=0 out
  out=$(mktemp -p "$CI_TEMP")
  # One package more than there are processors: half of the time, tests wait.
  GOFLAGS="${GOFLAGS:-} -v -p=$(($(nproc) + 1))" "$@" >"$out" 2>&1 || code=1
  grep -E '^(ok|FAIL|panic:)[[:space:]]' "$out" || true
  # The line before says why.
  grep -B1 '^--- SKIP' "$out" | grep -v '^--$' || true
  if [ $code = 0 ]; then
    echo "$(grep -c '^--- SKIP' "$out") tests skipped" >"$CI_WHY"
  else
    failures "$out"
    name_failures "$out"
  fi
  return $code
}

# name_failures puts the first failures into the table, because few people read the whole log.
name_failures() { # OUTPUT
  grep -m4 -oE '^(--- FAIL: \S+|FAIL\s+\S+|(panic|fatal error|goleak): .*|WARNING: DATA RACE|SIG[A-Z]+: .*)' "$1" |
    tr '\t\n' ' ;' >>"$CI_WHY" || true
  # The first complaint of a test that failed, which a log that was cut may lack.
  failures "$1" | grep -m1 -oE '\w+\.go:[0-9]+: .{1,300}' >>"$CI_WHY" || true
  # After a timeout, go test marks no test as failed. It lists the tests that were still running.
  grep -m1 -A5 'running tests:$' "$1" | grep -oE '(Test|Fuzz|Example)\S* \(.*' | tr '\n' ';' >>"$CI_WHY" || true
}

# failures prints what each test that failed has printed. Of a long output, it prints the start and the end.
failures() { # OUTPUT
  awk '
    /^=== (RUN|CONT|NAME|PAUSE)/ { test = $3; next }
    /^ *--- (PASS|FAIL|SKIP)/ { if ($2 == "FAIL:") failed[$3] = 1; said[$3] = said[$3] $0 "\n"; test = ""; next }
    /^[0-9\/]+ [0-9:]+ (INFO|WARN) / { next } # Any of the parallel tests may have written to the default logger.
    !/level=(INFO|DEBUG)/ { said[test] = said[test] $0 "\n" }
    function cut(text) { return substr(text, 1, 3000) "\n[...]\n" substr(text, length(text) - 3000) }
    END { for (t in failed) printf "%s", (length(said[t]) > 6000 ? cut(said[t]) : said[t]) }
  ' "$1"
  grep -A40 -m3 -E '^(panic:|fatal error:|WARNING: DATA RACE)|\[build failed\]' "$1" || true
}
