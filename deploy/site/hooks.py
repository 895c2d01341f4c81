"""MkDocs hooks that give the site the layout of the repository, so the same links work in both.

The site consists of README.md and every file that can be reached from it by links, also outside
docs/. The navigation follows docs/README.md.
"""

import logging
import os
import re
from pathlib import Path

from mkdocs.structure.files import File, Files
from mkdocs.structure.nav import Link, Section

ROOT = Path(__file__).resolve().parents[2]
CONTENTS = "docs/README.md"
TARGET = re.compile(r'(?:\]\(|<img src=")([\w./-]+)[#)"]')
LINK = re.compile(r"\[([^\[\]]*)\]\(([\w./-]+)(#[\w-]+)?\)")
log = logging.getLogger("mkdocs.hooks")


def read(page):
    return (ROOT / page).read_text(encoding="utf-8")


def linked_files(page, text):
    """Yields the files that [text] of [page] links to. A folder stands for its README.md."""
    for target in TARGET.findall(text):
        path = os.path.normpath(Path(page).parent / target)
        if (ROOT / path).is_dir():
            path += "/README.md"
        if (ROOT / path).is_file():
            yield path


def github_anchor(heading, separator):
    return re.sub(r"[^\w -]", "", heading.lower()).replace(" ", separator)


def on_config(config):
    config.mdx_configs["toc"] = {"slugify": github_anchor}
    config.nav = [{"Overview": "README.md"}, {"Contents": CONTENTS}]
    for section in read(CONTENTS).split("\n## ")[1:]:
        title, text = section.split("\n", 1)
        pages = [
            path
            for path in linked_files(CONTENTS, text)
            if path.endswith(".md") and path != "README.md"
        ]
        config.nav.append({title: pages})


def on_files(files, config):
    listed = {CONTENTS, *linked_files(CONTENTS, read(CONTENTS))}
    for page in files.documentation_pages():
        if f"docs/{page.src_uri}" not in listed:
            log.warning("docs/%s is not in the navigation: list it in %s", page.src_uri, CONTENTS)
    paths = ["README.md", CONTENTS]
    for path in paths:  # the list grows
        if path.endswith(".md"):
            paths += sorted(set(linked_files(path, read(path))) - set(paths))
    theme = [file for file in files if not Path(file.abs_src_path).is_relative_to(config.docs_dir)]
    return Files(
        theme
        + [File(path, str(ROOT), config.site_dir, config.use_directory_urls) for path in paths]
    )


def on_nav(nav, **_):
    """Links the libraries' API references, which ./build generates after MkDocs has run."""
    languages = sorted(path.name for path in (ROOT / "deploy/site/api").iterdir())
    links = [Link(language.title(), f"api/{language}/index.html") for language in languages]
    nav.items.append(Section("API reference", links))
    return nav


def on_page_markdown(markdown, page, **_):
    """Points a link to a folder at its README.md. If it has none, only the link's text stays."""

    def rewrite(link):
        text, target, anchor = link.groups("")
        folder = Path(page.file.abs_src_path).parent / target
        if (folder / "README.md").is_file():
            return f"[{text}]({target}/README.md{anchor})"
        return text if folder.is_dir() else link[0]

    return LINK.sub(rewrite, markdown)
