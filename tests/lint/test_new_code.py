"""new_code.py finds a fault in each language, and accepts the file without it."""

import pathlib
import tempfile

import pytest

from tests.harness.programs import ROOT
from tests.lint import new_code

pytestmark = pytest.mark.slow

C = "int pick(int a);\nint pick(int a)\n{\n    return a > 1 ? 2 : %s;\n}\n"
GO = 'package a\n\nimport "fmt"\n\nfunc A() { fmt.Printf("%%d", %s) }\n'
TYPED = "// @ts-check\n/** @param {number} a */\nexport const twice = (a) => %s;\n"

# The path, the clean text, the faulty one, and what the report must say.
SAMPLES = [
    ("tests/a.c", C % "0", C % "(a ? 1 : 0)", "avoid-nested-conditional-operator"),
    ("tests/a.py", "def f(a):\n    return a\n", "import os\n", "F401"),
    ("tests/script", "#!/usr/bin/env python3\n", "#!/usr/bin/env python3\nimport os\n", "F401"),
    ("a.py", "def f(a: int) -> int:\n    return a\n", "def f(a):\n    return a\n", "untyped-def"),
    ("tests/a.mjs", "export const f = (a) => a;\n", "const unused = 1;\n", "no-unused-vars"),
    ("a.mjs", TYPED % "2 * a", TYPED % "a.length", "TS2339"),
    ("b.mjs", TYPED % "2 * a", "export const f = (a) => a;\n", "@ts-check"),
    ("a.go", GO % "1", GO % '"one"', "wrong type"),
    ("src/lib.rs", "pub fn f() {}\n", "pub fn f() -> u8 { return 1; }\n", "needless_return"),
    ("tests/A.java", "class A {}\n", "class A { private int a; }\n", "UnusedPrivateField"),
]


@pytest.mark.parametrize("name, clean, faulty, report", SAMPLES, ids=[row[0] for row in SAMPLES])
def test_a_fault_is_found(name, clean, faulty, report, capfd):
    with tempfile.TemporaryDirectory(dir=ROOT / ".build") as folder:
        pathlib.Path(folder, "go.mod").write_text("module sample\n")
        pathlib.Path(folder, "Cargo.toml").write_text('package.name = "sample"\n')
        path = pathlib.Path(folder, name)
        path.parent.mkdir(exist_ok=True)
        paths = [str(path.relative_to(ROOT))]

        path.write_text(clean)
        assert new_code.check(paths)
        path.write_text(faulty)
        assert not new_code.check(paths)
        assert report in "".join(capfd.readouterr())


def test_only_files_that_the_first_release_lacks_are_new():
    files = new_code.new_files()
    assert "tests/lint/new_code.py" in files
    assert "tests/lint/lint.py" not in files
