"""Finds syntax errors and undefined names in all Python files, also those that CI never runs.

python_names.py ROOT
"""

import pathlib
import sys

from pyflakes import api, messages, reporter


class Errors(reporter.Reporter):
    """Counts errors, and ignores matters of style."""

    count = 0

    def syntaxError(self, *details):
        self.count += 1
        super().syntaxError(*details)

    def flake(self, message):
        if isinstance(message, (messages.UndefinedName, messages.UndefinedLocal)):
            self.count += 1
            super().flake(message)


if __name__ == "__main__":
    errors = Errors(sys.stdout, sys.stdout)
    api.checkRecursive(
        [str(pathlib.Path(sys.argv[1], folder)) for folder in ("deploy", "jepsen", "rpc", "tests")],
        errors,
    )
    sys.exit(1 if errors.count else 0)
