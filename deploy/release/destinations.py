"""Publishes to each ecosystem with its standard tool. Every function can be repeated."""

import hashlib
import os

import project
from release import GITHUB_TOKENS, SIGNING_SECRETS, Step, need, query, run

MAVEN_SIGN = "org.apache.maven.plugins:maven-gpg-plugin:3.2.8:sign"
MAVEN_PUBLISH = "org.sonatype.central:central-publishing-maven-plugin:0.12.0:publish"
MAVEN_SETTINGS = """\
<settings><servers><server>
  <id>central</id>
  <username>${env.CENTRAL_USER}</username>
  <password>${env.CENTRAL_PASSWORD}</password>
</server></servers></settings>
"""


def log_in_to_registry(release):
    """Returns a file with the login, in the format that Docker, Buildah and Helm share."""
    need("skopeo")
    login = release.scratch / "registry.json"
    host, _, _ = release.address.registry.partition("/")
    options = ["--authfile", login, "--username", os.environ["REGISTRY_USER"], "--password-stdin"]
    run("skopeo", "login", *options, host, stdin=os.environ["REGISTRY_PASSWORD"])
    return login


def publish_image(release):
    login = log_in_to_registry(release)
    reference = release.expand("docker://{registry}/roster:{version}")
    need("buildah")
    storage = release.scratch / "containers"
    buildah = ["buildah", "--storage-driver=vfs", f"--root={storage}", f"--runroot={storage}/run"]
    run(*buildah, "manifest", "create", "release")
    for architecture in ("amd64", "arm64"):
        archive = release.file(f"roster-{release.version}-image-{architecture}.tar")
        run(*buildah, "manifest", "add", "release", f"docker-archive:{archive}")
    run(*buildah, "manifest", "push", "--all", "--authfile", login, "release", reference)


def publish_chart(release):
    login = log_in_to_registry(release)
    chart = release.file("roster-{version}.tgz")
    # Helm puts the file's time into the manifest, whose digest must not change on a repetition.
    commit_time = project.commit_time()
    os.utime(chart, (commit_time, commit_time))
    repository = release.expand("oci://{registry}/charts")
    run("helm", "push", "--registry-config", login, chart, repository)


def publish_python(release):
    tools = project.ROOT / ".cache/twine"
    run(project.ROOT / "deploy/make-venv", tools, project.ROOT / "deploy/release/requirements.txt")

    # PyPI accepts the same file again, and rejects another one of that name. --skip-existing would
    # hide the difference.
    options = ["--non-interactive", "--disable-progress-bar", "--username=__token__"]
    wheel = release.file("roster_client-{version}-py3-none-any.whl")
    source = release.file("roster_client-{version}.tar.gz")
    run(tools / "bin/twine", "upload", *options, wheel, source)


def publish_node(release):
    """npm finds its own login: the workflow's identity, or that of `npm login`."""
    package = release.file("roster-client-{version}.tgz")
    # If the version exists with another content, the registry rejects this one.
    published = query("npm", "view", f"roster-client@{release.version}", "dist.shasum")
    if published.stdout.strip() == hashlib.sha1(package.read_bytes()).hexdigest():
        return

    # `npm install` takes the version with the tag "latest", even if there is a higher one.
    tag = "latest" if release.is_latest() else "backport"
    run("npm", "publish", "--loglevel=warn", "--access=public", f"--tag={tag}", package)


def publish_java(release):
    """Central's plugin publishes only what Maven has just built. With the commit's time and the
    same JDK, that gives the same jars as deploy/package."""
    release.import_signing_key()
    source = release.unpack("roster-{version}-source.tar.gz")
    settings = release.scratch / "settings.xml"
    settings.write_text(MAVEN_SETTINGS)
    properties = {
        "maven.test.skip": "true",
        "project.build.outputTimestamp": project.commit_time(),
        "gpg.homedir": release.keyring,
        "gpg.passphraseEnvName": "SIGNING_PASSPHRASE",
        "ignorePublishedComponents": "true",
        "autoPublish": "true",
        "waitUntil": "published",
        "waitMaxTime": 7200,  # seconds; Central can take more than an hour
    }
    if os.environ.get("CENTRAL_URL"):
        properties["centralBaseUrl"] = os.environ["CENTRAL_URL"]

    maven = ["mvn", "--batch-mode", "--no-transfer-progress", "--global-settings", settings]
    maven += [f"-D{name}={value}" for name, value in properties.items()]
    for folder in project.MAVEN_PROJECTS:
        run(*maven, "install", "javadoc:jar", MAVEN_SIGN, MAVEN_PUBLISH, cwd=source / folder)


def publish_go(release):
    """Go finds a module in a subdirectory by a tag that begins with that directory. Git rejects
    the push if such a tag is on another commit."""
    tags = [f"HEAD:refs/tags/{folder}/{release.tag}" for folder in project.GO_MODULES]
    project.git("push", "--atomic", "origin", *tags)


def publish_site(release):
    if not release.is_latest():
        print("The site is left to a release with a higher version.")
        return

    need("ghp-import")
    site = release.unpack("roster-{version}-site.tar.gz")
    # GitHub keeps a custom domain in this file of the branch.
    if project.git("ls-remote", "--heads", "origin", "gh-pages"):
        project.git("fetch", "--quiet", "origin", "gh-pages")
        if project.git("ls-tree", "FETCH_HEAD", "CNAME"):
            (site / "CNAME").write_text(project.git("show", "FETCH_HEAD:CNAME"))

    options = ["--no-jekyll", "--no-history", "--push", f"--message=Roster {release.version}"]
    # A workflow's clone has no user, so the commit is that of the release's committer.
    committer = project.git("log", "-1", "--format=GIT_COMMITTER_NAME=%cn%nGIT_COMMITTER_EMAIL=%ce")
    run("env", *committer.splitlines(), "ghp-import", *options, site)


REGISTRY_LOGIN = ("REGISTRY_USER", "REGISTRY_PASSWORD")
# The image and the chart can be deleted again, so they precede what cannot be taken back.
DESTINATIONS = {
    "image": Step(publish_image, "Image: `{registry}/roster:{version}`", REGISTRY_LOGIN),
    "chart": Step(
        publish_chart,
        "Chart: `helm install roster oci://{registry}/charts/roster --version {version}`",
        secrets=REGISTRY_LOGIN,
        program="helm",
    ),
    "node": Step(
        publish_node,
        "Node: `npm install roster-client@{version}`",
        program="npm",
    ),
    "java": Step(
        publish_java,
        "Java: `{maven_group}:roster-client:{version}`",
        secrets=("CENTRAL_USER", "CENTRAL_PASSWORD", *SIGNING_SECRETS),
        program="mvn",
    ),
    "python": Step(
        publish_python,
        "Python: `pip install roster-client=={version}`",
        secrets=("TWINE_PASSWORD",),
    ),
    "go": Step(publish_go, "Go: `go get {go_module}@v{version}`", GITHUB_TOKENS),
    "site": Step(publish_site, secrets=GITHUB_TOKENS),
}
