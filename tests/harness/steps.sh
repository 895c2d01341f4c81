# shellcheck shell=bash
# Runs the functions of a bash script as steps. The script runs in the root of the tree, with `set -e`.
#
#   step FUNCTION      runs it in a subshell and prints one line. Its output goes to $logs/FUNCTION.log,
#                      and is printed if it fails. The script goes on, and exits with 1 in the end
#   stop_if_failed     ends the script if a step has failed, such as a build
#   begin COMMAND...   starts `step FUNCTION`, or a function that runs steps, in the background
#   await FUNCTION     waits for it
#   summary            prints the last line when the script ends. A script may redefine it
#
# Do not use `step` in a condition: bash would ignore `set -e` inside the function.
logs=.build/logs/$(date +%Y%m%d-%H%M%S)-$$
mkdir -p "$logs"
declare -A running # the process id of each function that runs in the background
clear_line=''      # stays empty unless the output is a terminal
[[ ! -t 1 || ${TERM:-dumb} = dumb ]] || clear_line=$'\r\e[K'

# Shows the latest counter of Ninja or ctest on the terminal, until the step or the script ends.
show_progress() { # FUNCTION
    local count shown=none
    while [ ! -e "$logs/$1.status" ] && kill -0 $$ 2>/dev/null; do
        count=$(tail -n 20 "$logs/$1.log" 2>/dev/null |
            sed -nE 's|^\[([0-9]+/[0-9]+)\].*|building \1|p; s|^ *([0-9]+/[0-9]+) Test .*|testing \1|p' |
            tail -n 1)
        [ "$count" = "$shown" ] || printf '%s%-7s%-22s%s' "$clear_line" ... "$1" "$count"
        shown=$count
        sleep 0.3
    done
}

step() {
    local began=$SECONDS status progress='' result=ok
    step_name=$1
    # Only a step in the foreground shows its progress.
    if [[ $clear_line && $BASHPID = "$$" ]]; then
        show_progress "$1" &
        progress=$!
    fi
    set +e
    (set -e; "$1") >"$logs/$1.log" 2>&1
    status=$?
    set -e
    echo $status >"$logs/$1.status"
    [ -z "$progress" ] || wait "$progress"
    [ $status -eq 0 ] || result=FAILED
    printf '%s%-7s%-22s%4d s\n' "$clear_line" $result "$1" $((SECONDS - began))
    if [ $status -ne 0 ]; then
        record_failure "$1"
        # Indents the log, without Ninja's progress and the tests that passed.
        sed -E '/^\[[0-9]+\/[0-9]+\] |^ +Start +[0-9]+: | Passed +[0-9.]+ sec$/d; s/^/    /' "$logs/$1.log"
        echo "    Full output: $logs/$1.log"
    fi
}

record_failure() { echo "$1" >>"$logs/failed"; }

stop_if_failed() { [ ! -e "$logs/failed" ] || exit 1; }

begin() {
    set -m # gives the command a process group, which ends as a whole
    "$@" </dev/null &
    local name=${!#} # the last argument
    running[$name]=$!
    set +m
}

await() {
    if [[ $clear_line && -e $logs/$1.log ]]; then
        show_progress "$1"
    fi
    wait "${running[$1]}" || record_failure "$1"
    unset "running[$1]"
}

# For a step that only computes. Nodes and clients would miss their timeouts.
lower_priority() {
    local shell=$BASHPID
    renice -n 19 -p "$shell" >/dev/null
}

# Runs ctest in a step, and keeps the results in JUnit's format.
run_ctest() { # PRESET OPTION...
    ctest --preset "$@" --output-junit "$PWD/$logs/$step_name.xml"
}

summary() { # VERDICT
    echo "$1. Logs: $logs"
}

finish() {
    local status=$? pid verdict=PASSED
    for pid in "${running[@]}"; do kill -- "-$pid" 2>/dev/null || true; done
    [ $status -eq 0 ] || verdict=ABORTED
    if [ -e "$logs/failed" ]; then
        status=1
        verdict="FAILED ($(paste -sd ' ' "$logs/failed"))"
    fi
    printf %s "$clear_line"
    summary "$verdict in $SECONDS s"
    exit $status
}
trap finish EXIT
trap 'exit 129' HUP
trap 'exit 130' INT
trap 'exit 143' TERM
