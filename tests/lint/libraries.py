"""Each library for workers stays small (rpc/clients/README.md)."""

WORDS_MAX = {".py": 2500, ".js": 2500, ".go": 2700, ".java": 2700}
COLUMNS_MAX = 100

# Where each library has its sources, and their ending.
SOURCES = {
    "rpc/clients/python/roster": ".py",
    "rpc/clients/node/lib": ".js",
    "rpc/clients/go": ".go",
    "rpc/clients/java/src/main/java/roster": ".java",
}
# A worker needs none of these: tests, fixtures, and the calls of routers and operators.
ASIDE = ("_test.go", "/throwaway.py", "/throwaway.js", "/Throwaway.java",
         "/calls.go", "/Client.java", "/RosterException.java")


def check(texts):
    """Yields (path, line, what) for each offence. [texts] has the text of each path."""
    for folder, ending in SOURCES.items():
        paths = [path for path in texts if path.rpartition("/")[0] == folder
                 and path.endswith(ending) and not path.endswith(ASIDE)]
        words = sum(len(texts[path].split()) for path in paths)
        if not 0 < words <= WORDS_MAX[ending]:
            yield folder, 1, f"library of {words} words; 1 to {WORDS_MAX[ending]}"
        for path in paths:
            for number, line in enumerate(texts[path].expandtabs(4).split("\n"), 1):
                if len(line) > COLUMNS_MAX:
                    yield path, number, f"line of {len(line)} columns; at most {COLUMNS_MAX}"
