# How .ci/run counts checks, installations, test suites and skips.
passed=0
failed=0
declare -A started
rm -f .ci/*.log
touch .ci/skipped.log .ci/failures.log .ci/suites.log .ci/times.log
export SKEIN_TIMES=$PWD/.ci/times.log

fail() { # fail NAME [DETAILS]: the summary repeats both
  failed=$((failed + 1))
  printf '%s\n' "FAILED: $1" "${@:2}" | tee -a .ci/failures.log
}

check() { # check NAME COMMAND...
  if "${@:2}"; then
    passed=$((passed + 1))
    echo "ok: $1"
  else
    fail "$1"
  fi
}

start_installing() { # start_installing NAME: runs install_NAME in the background, up to its first error
  (set -e; "install_$1") >".ci/install-$1.log" 2>&1 &
  started[$1]=$!
}

finish_installing() { # finish_installing NAME
  wait "${started[$1]}" && return
  fail "installing $1" "$(tail -n 60 ".ci/install-$1.log")"
  return 1
}

idle_seconds() { awk '{ print int($2) }' /proc/uptime; } # of all cores together

run_logged() { # run_logged NAME COMMAND...: the command has to pass further options to mocha
  local began=$SECONDS idle=$(idle_seconds)
  "${@:2}" --reporter ./.ci/reporter.cjs --no-color 2>&1 | tee ".ci/test-$1.log"
  # In a file, because a lane in the background cannot change this shell's counts.
  echo "$1 ${PIPESTATUS[0]} $began $((SECONDS - began)) $(($(idle_seconds) - idle))" >>.ci/suites.log
}

sum_of() { # sum_of WORD LOG: the number that mocha prints before this word
  awk -v word="$1" '$2 == word && $1 ~ /^[0-9]+$/ && NF <= 3 { sum += $1 } END { print sum + 0 }' "$2"
}

count_tests() { # count_tests NAME STATUS: adds what mocha has counted, and a failure that it has not
  local log=.ci/test-$1.log passing failing
  passing=$(sum_of passing "$log")
  failing=$(sum_of failing "$log")
  passed=$((passed + passing))
  failed=$((failed + failing))
  if [ "$failing" -gt 0 ]; then
    sed -nE '/^ *[0-9]+ failing/,$p' "$log" | head -n 80 >>.ci/failures.log
  elif [ "$2" -ne 0 ] || [ "$passing" -eq 0 ]; then
    fail "$1 ended with status $2 after $passing tests" "$(tail -n 40 "$log")"
  fi
}

start_lane() { # start_lane NAME COMMAND...: runs suites in the background
  "${@:2}" >".ci/lane-$1.log" 2>&1 &
  started[$1]=$!
}

finish_lane() { # finish_lane NAME: waits for its suites, and shows their output
  wait "${started[$1]}" || fail "the lane $1 ended early"
  cat ".ci/lane-$1.log"
}

summarize() { # repeats every failure, for whoever reads only the last lines
  local unexpected suite status began seconds idle
  node .ci/times.mjs "$SKEIN_TIMES" || fail "adding up the times"
  while read -r suite status began seconds idle; do
    echo "$suite began at $began s and took $seconds s, in which cores were idle for $idle s"
    count_tests "$suite" "$status"
  done <.ci/suites.log
  sed 's/^/skipped: /' .ci/skipped.log
  cat .ci/failures.log
  unexpected=$(grep -vFf <(grep '^[^#]' .ci/allowed-skips) .ci/skipped.log)
  [ -z "$unexpected" ] || fail "these tests were skipped, but are not in .ci/allowed-skips" "$unexpected"
  describe_share
  echo "$(wc -l <.ci/skipped.log) skipped, after $SECONDS s"
  echo "$passed passed, $failed failed"
  [ "$failed" -eq 0 ]
}
