# shellcheck shell=bash
# What .ci/gate and .ci/search have in common. Both run from the root of the repository.

commit=$(git rev-parse --short=12 --quiet --verify "${COMMIT:-HEAD}^{commit}") ||
  { echo "\"${COMMIT:-HEAD}\" is not a commit of this repository. Check the variable COMMIT." >&2 && exit 64; }
results=${SYSTOLE_CI_COPY_RESULTS:-$PWD/.ci/results}
export TEST_TIER=full
unset COMMIT RECORD TEST_SEED

# Background jobs ignore Ctrl-C, so it is passed on to them.
interrupt() {
  trap '' INT TERM
  # shellcheck disable=SC2046 # one word per process
  kill $(jobs -pr) 2>/dev/null || true
  wait
  exit 130
}
trap interrupt INT TERM

# continue_in_copy ARGUMENT…: runs the calling script again in a fresh clone of the commit, and exits with its status.
# In that clone, it does nothing.
continue_in_copy() {
  [ -z "${SYSTOLE_CI_COPY_RESULTS:-}" ] || return 0
  if [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null; then
    echo "$0 installs Debian packages and creates namespaces. Run it as root on Debian." >&2
    exit 1
  fi
  git diff --quiet HEAD || echo "Uncommitted changes are not tested, only $commit." >&2
  frozen=$(mktemp -d /var/tmp/systole-ci-XXXXXX)
  trap 'rm -rf --one-file-system "$frozen"' EXIT
  chmod 755 "$frozen"
  git clone --quiet --no-checkout . "$frozen/systole"
  git -C "$frozen/systole" checkout --quiet --detach "$commit"
  [ ! -d ../shared ] || ln -s "$(cd ../shared && pwd)" "$frozen/shared"
  mkdir -p "$results"
  echo "Preparing a copy of $commit; see $results/install.log"
  cd "$frozen/systole" || exit
  if ! run_limited 1h "$results/install.log" '.ci/packages && npm install --no-audit --no-fund'; then
    tail -n 20 "$results/install.log" >&2
    echo 'The installation failed, so no test has run.' >&2
    exit 1
  fi
  # npm install has built the programs. Naming them keeps concurrent parts from building them again.
  SYSTOLE_CI_COPY_RESULTS=$results LAB_PROGRAMS=$PWD/dist/bin ".ci/${0##*/}" "$@" &
  wait $!
  exit
}

# run_limited DURATION LOG COMMAND: returns 124 or 137 if the command and its children had to be terminated.
# Linux divides CPU time between sessions, so parts that shared one would starve beside the services that they start.
run_limited() {
  setsid timeout --kill-after=60 "$1" bash -c "$3" </dev/null >"$2" 2>&1 &
  wait $!
}

# Most parts continue after a failure, so the log of one that was stopped may already have such a line.
# shellcheck disable=SC2034 # read by the callers
failure_pattern='\| FAILED \(|law \S+ broken|: SURVIVES$|[1-9][0-9]* failed\S*( \||\))'
