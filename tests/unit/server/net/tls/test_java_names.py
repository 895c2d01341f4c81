# Java's X500Principal and Kafka's SslPrincipalMapper name random subjects by random rules. Our
# names must be the same.
#
#   tests/unit/server/net/tls/test_java_names.py BUILD [SEED [COUNT]]     100,000 of each by default
#   tests/unit/server/net/tls/test_java_names.py --write                  writes names.txt anew, for ctest's tls.names
set -euo pipefail
here=$(dirname "$(realpath "$0")")
root=$here/../../../../..
jars=$root/.cache/tls-names
"$root/deploy/need" maven default-jdk-headless
mvn --batch-mode --quiet -Dstyle.color=never -f "$root/tests/compatibility/clients/java/pom.xml" \
    dependency:copy-dependencies -DoutputDirectory="$jars" >&2
names() { java -cp "$jars/*" "$here/java/Names.java" "$@"; }
if [ "${1:?a build, or --write}" = --write ]; then
    names 1 100 >"$here/names.txt"
else
    names "${2:-$RANDOM}" "${3:-100000}" >"$jars/table"
    "$1/tests/unit/server/net/tls/compare_names" "$jars/table"
fi
