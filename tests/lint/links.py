"""Checks the relative links of Markdown files, and their anchors."""

import os
import re

CODE = re.compile(r"^```.*?^```|`[^`\n]*`", re.S | re.M)
LINK = re.compile(r'(?:\]\(|<img src=")([\w./-]*)(?:#([\w-]+))?[)"]')


def anchors(text):
    """Returns the anchors that GitHub generates for the headings."""
    return {
        re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")
        for heading in re.findall(r"^#+ (.+)$", text, re.M)
    }


def check(root, path, texts):
    """Yields (line, what) for each broken link in [path]. [texts] maps paths to contents."""
    if not path.endswith(".md"):
        return
    prose = CODE.sub(lambda code: "\n" * code[0].count("\n"), texts[path])
    for number, line in enumerate(prose.split("\n"), 1):
        for name, anchor in LINK.findall(line):
            target = os.path.normpath(os.path.join(os.path.dirname(path), name)) if name else path
            if target not in texts and not os.path.exists(os.path.join(root, target)):
                yield number, f"links to {name}, which does not exist"
            elif anchor and anchor not in anchors(texts.get(target, "")):
                yield number, f"links to #{anchor}, which is no heading of {target}"
