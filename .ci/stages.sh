# Timed stages for .ci/run. A failed stage does not stop the later ones. On exit, the script waits for the stages in
# the background, prints a table of all stages, and fails if any of them did.

stage_names=()
declare -A stage_pids=()
stage_folder=$(mktemp -d)

_run_stage() { # NAME COMMAND...
    local started=$SECONDS result=ok status
    echo "== $1"
    # Not `COMMAND || ...`: that would switch off `set -e` inside a function.
    set +e
    (
        set -e
        "${@:2}"
    )
    status=$?
    set -e
    ((status == 0)) || result=FAILED
    echo "== $1: $result, $((SECONDS - started)) s"
    printf '%-28s %7d %7d  %s\n' "$1" "$started" $((SECONDS - started)) "$result" >"$stage_folder/$1.row"
    ((status == 0)) || touch "$stage_folder/failed"
}

stage() { # NAME COMMAND...
    stage_names+=("$1")
    _run_stage "$@"
}

background() { # NAME COMMAND...: its output is held back until `await NAME` or the exit
    stage_names+=("$1")
    _run_stage "$@" >"$stage_folder/$1.log" 2>&1 &
    stage_pids[$1]=$!
}

await() { # NAME
    wait "${stage_pids[$1]}" || touch "$stage_folder/failed"
    unset 'stage_pids[$1]'
    cat "$stage_folder/$1.log"
}

closing_note() { # LINE: printed on exit, below the table
    echo "$1" >>"$stage_folder/notes"
}

stop_if_failed() {
    [[ ! -e $stage_folder/failed ]] || exit 1
}

# A long log is often cut to its end, so the errors of background stages are repeated there.
_repeat_failures() {
    local name
    for name in "${stage_names[@]}"; do
        [[ -e $stage_folder/$name.log ]] && grep -qs 'FAILED$' "$stage_folder/$name.row" || continue
        printf '\n== %s failed. Its last lines were:\n' "$name"
        tail -n 30 "$stage_folder/$name.log"
    done
}

_report_stages() {
    local status=$? name
    for name in "${!stage_pids[@]}"; do await "$name"; done
    _repeat_failures
    printf '\n%-28s %7s %7s  %s\n' stage start/s time/s result
    for name in "${stage_names[@]}"; do
        cat "$stage_folder/$name.row" 2>/dev/null || { echo "$name: interrupted" && status=1; }
    done
    printf '%-28s %7s %7d\n' total "" "$SECONDS"
    [[ ! -e $stage_folder/notes ]] || { echo && cat "$stage_folder/notes"; }
    [[ ! -e $stage_folder/failed ]] || status=1
    rm -r "$stage_folder"
    exit "$status"
}
trap _report_stages EXIT
