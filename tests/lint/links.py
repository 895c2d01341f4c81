"""Checks the relative links of Markdown files and alert rules, and their anchors."""

import os
import re

ALERTS = "deploy/monitoring/alerts.yml"
RUNBOOK = "docs/operations/runbook.md"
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
    if path == ALERTS:
        yield from check_runbook(texts[path], texts[RUNBOOK])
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


def check_runbook(rules, runbook):
    """Yields (line, what) unless the alert [rules] and the sections of the runbook correspond."""
    sections = set(re.findall(r"^### (Roster\w+)$", runbook, re.M))
    for rule in re.finditer(r"- alert: (\w+)\n(?:(?! *- ).*\n)*", rules):
        name, line = rule[1], rules.count("\n", 0, rule.start()) + 1
        annotation = f"runbook_url: {RUNBOOK}#{name.lower()}"
        if annotation + "\n" not in rule[0]:
            yield line, f"{name} needs the annotation {annotation}"
        if name not in sections:
            yield line, f"{name} needs a section in {RUNBOOK}"
        sections.discard(name)
    for name in sorted(sections):
        yield 1, f"there is no alert {name}; remove its section from {RUNBOOK}"
