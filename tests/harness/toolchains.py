"""The languages' toolchains. The tests do not install them, because Debian's are too old."""

import shutil

# Maps a program to the release that brings it.
RELEASES = {
    "cargo": "Rust 1.100",
    "cmake": "CMake 4.4",
    "go": "Go 1.27",
    "javac": "JDK 25",
    "mvn": "Maven 3.10",
    "node": "Node.js 26",
    "npm": "Node.js 26",
}


def advice(program):
    return f"install {RELEASES[program]} or later, and put it on the PATH"


def require(*programs):
    """Raises an error that names the needed release of each program that is missing."""
    missing = [program for program in programs if not shutil.which(program)]
    if missing:
        raise RuntimeError("\n".join(f"{name} is missing: {advice(name)}" for name in missing))
