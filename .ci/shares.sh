# How .ci/run chooses and runs a share of .ci/shares.

code_hash=$(find src test -name '*.ts' -print0 | LC_ALL=C sort -z | xargs -0 cat | sha256sum)
# The shares take turns by the day of the commit. With a hash, any edit would get past a share that has just failed.
# The clone may belong to another user, and its scripts are running already.
if committed=$(git -c safe.directory="$(pwd -P)" log -1 --format=%ct 2>/dev/null); then
  turn=$((committed / 86400))
else
  echo "git cannot tell the day of the commit, so today's share runs"
  turn=$(($(date +%s) / 86400))
fi
export SKEIN_STORMS_FROM=${SKEIN_STORMS_FROM:-$((16#${code_hash:8:8}))}
export SKEIN_SOAK_SEEDS=${SKEIN_SOAK_SEEDS:-1} SKEIN_SOAK_MINUTES=${SKEIN_SOAK_MINUTES:-15}

choose_share() { # choose_share [NAMES]: sets $share, and $parts to its lines
  local name names=($(awk '/^[a-z]/ && !seen[$1]++ { print $1 }' .ci/shares))
  share=${1:-${names[turn % ${#names[@]}]}}
  for name in ${share//,/ }; do
    [[ " all ${names[*]} " == *" $name "* ]] || { echo "there is no share $name; choose from ${names[*]}" >&2; exit 2; }
  done
  mapfile -t parts < <(awk -v names=",$share," '/^[a-z]/ && names ~ ",(all|" $1 "),"' .ci/shares)
}

describe_share() {
  printf '%s\n' "${parts[@]}" | awk '{ print "share " $1 ": " $4 " tests of the suite " $3 " in test/" $5 }'
  echo "to repeat this share and its storms: SKEIN_STORMS_FROM=$SKEIN_STORMS_FROM .ci/run --share $share"
}

packages_of_share() { printf '%s\n' "${parts[@]}" | awk '{ for (i = 6; i <= NF; i++) print $i }'; }

needs_of_share() {
  printf '%s\n' "${parts[@]}" | while read -r _ _ suite _; do needs_of "$suite"; done | tr ' ' '\n' | awk '!seen[$0]++'
}

run_parts() { # the share's parts, except those that cannot end by $last_minute
  local part name minutes suite tests files selection
  for part in "${parts[@]}"; do
    read -r name minutes suite tests files _ <<<"$part"
    if [[ -v last_minute ]] && ((SECONDS / 60 + minutes > last_minute)); then
      echo "the share $name, which would end after minute $last_minute" >>.ci/skipped.log
      continue
    fi
    [ "$tests" = extended ] && selection=(--fgrep '(extended)') || selection=()
    SKEIN_FILES=$files run_logged "share-$name-$suite" run_mocha "$suite" "${selection[@]}"
  done
}
