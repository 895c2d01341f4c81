# Installs each library of rpc/clients as its README says, into a project of its own. Then it runs
# the library's tests, its example, the conformance suite, and a worker on a secured cluster.
#
#   tests/integration/libraries/test_libraries.py [--short] ROSTERD [python] [node] [go] [java]
#
# --short runs three scenarios, and leaves out the slow tests, staticcheck and PMD.
set -euo pipefail
root=$(realpath "$(dirname "$0")/../../..")
short='' scenarios=()
if [ "${1-}" = --short ]; then
    short=yes scenarios=(--scenario={slow,lossy,nodes})
    shift
fi
ROSTERD=$(realpath "${1:?name the program rosterd}")
export ROSTERD
shift
[ $# -gt 0 ] || set -- python node go java
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
cp -r "$root/rpc/clients" "$scratch" # Installers leave files beside the sources.
ln -s clients/conformance "$scratch" # for shard_for.csv

need() { command -v "$1" >/dev/null || "$root/deploy/need" "$2"; }
quietly() { timeout --foreground 300 "$@" >said 2>&1 || { cat said; echo "This failed: $*"; exit 1; }; }
conformance() {
    "$root/rpc/clients/conformance/run" "${scenarios[@]}" -- "$@"
    [ "$short" ] || LIBRARY=${*@Q} PYTHONPATH=$root/tests/harness \
        quietly python3 -W ignore "$root/tests/integration/security/test_http_clients.py" Library
}
example() { PYTHONPATH=$root/rpc/clients/python quietly python3 "$root/tests/integration/libraries/example.py" "$@"; }
try_watchdog() {
    [ ! "$short" ] || return 0
    PYTHONPATH=$root/rpc/clients/python quietly python3 "$root/tests/integration/libraries/late_watchdog.py" "$@"
    timeout --foreground 300 python3 "$root/tests/integration/libraries/first_process.py" "$@"
}

try_python() {
    local python=(venv/bin/python -I)
    "$root/deploy/need" python3-venv
    quietly /usr/bin/python3 -m venv venv
    quietly venv/bin/pip wheel "$library"
    quietly venv/bin/pip install roster_client-*.whl mypy==2.5.0 ruff==0.17.8 fastapi==0.169.1 \
        uvicorn==0.58.0 gevent==26.9.0
    cp "$library"/example*.py .
    quietly venv/bin/ruff check "$library"/{roster,tests,example*.py}
    quietly venv/bin/mypy --strict "$library/roster"
    quietly venv/bin/mypy --strict example*.py # against the installed package
    quietly "${python[@]}" "$library/tests/test_library.py"
    quietly "${python[@]}" "$library/tests/test_processes.py"
    quietly "${python[@]}" "$library/tests/test_routing.py"
    quietly "${python[@]}" "$library/tests/test_fastapi.py"
    [ "$short" ] || quietly "${python[@]}" "$library/tests/busy.py"
    example "${python[@]}" "$library/example.py"
    try_watchdog "${python[@]}" "$library/tests/counter.py"
    conformance "${python[@]}" "$library/tests/counter.py"
}

try_node() {
    need npm npm
    echo '{}' >package.json
    quietly npm pack "$library"
    quietly npm install --offline --no-audit ./roster-client-*.tgz
    cp "$library"/tests/* "$library/example.mjs" .
    (cd "$library" && quietly npm install --no-audit && quietly npm run lint)
    quietly "$library/node_modules/.bin/tsc" --noEmit --strict --module node16 --target es2022 \
        types.mts
    quietly node library.mjs
    example node example.mjs
    try_watchdog node counter.mjs
    conformance node counter.mjs
}

try_go() {
    go list log/slog >/dev/null 2>&1 ||
        { echo "The Go library needs Go 1.21 or later, which is newer than Debian 12's."; exit 1; }
    cp -r "$library"/{example,internal/counter} .
    quietly go mod init project
    quietly go mod edit -require roster@v0.0.0 -replace "roster=$library"
    quietly go build -o bin/ ./example ./counter
    quietly diff /dev/null <(gofmt -d "$library")
    quietly go vet roster/...
    [ "$short" ] || quietly go run honnef.co/go/tools/cmd/staticcheck@v0.8.2 roster/...
    quietly go test -vet=off -count=1 roster
    example bin/example
    try_watchdog bin/counter
    conformance bin/counter
}

try_java() {
    need javac default-jdk-headless
    need mvn maven
    [ "$short" ] || quietly mvn --batch-mode -f "$library" compile pmd:check
    quietly mvn --batch-mode -f "$library" install
    cp "$library"/tests/* "$library/Example.java" .
    quietly mvn --batch-mode dependency:copy-dependencies
    local classes="$PWD/target/dependency/*"
    quietly javac -Xlint:all -Werror -cp "$classes" ./*.java
    local java=(java -XX:TieredStopAtLevel=1 -XX:-UsePerfData -cp ".:$classes")
    quietly "${java[@]}" Library
    quietly "${java[@]}" -Djdk.net.hosts.file=hosts Operations
    [ "$short" ] || quietly "${java[@]}" Exit
    ROSTER_TOKEN_FILE=/dev/null quietly prlimit --nofile=64 "${java[@]}" NoFiles
    example "${java[@]}" Example
    try_watchdog "${java[@]}" Counter
    conformance "${java[@]}" Counter
}

for language; do
    echo "== $language"
    library=$scratch/clients/$language
    mkdir "$scratch/$language"
    cd "$scratch/$language"
    "try_$language"
done
