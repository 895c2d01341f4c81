"""Rehearses the release of contributing.md in a copy of the project under example.test: names it,
builds a release, publishes it to stand-ins through failures, and installs it from them alone.

Needs root, micromamba, and a current Go, Node.js, JDK and Maven.

All tools are real, and so are the OCI registry, the Python index and the npm registry. It cannot
show:

- The workflow itself: its trigger, permissions, secrets and artifacts.
- The build in a bare container. The files are built on this machine, with --allow-outdated.
- GitHub and the Central Portal. Their imitations verify neither the namespace nor the key.
- The rules of PyPI and npm on names and tokens, npm's trusted publishing, and that PyPI ignores an
  identical file.
- Go's public proxy and checksum database. The modules are fetched with git.
- The chart on Kubernetes, and the files for the other architecture.
"""

import contextlib
import json
import os
import pathlib
import re
import shutil
import sys
import tempfile
import textwrap
import time

import pytest

from tests.harness import pins
from tests.harness.programs import BUILD, ROOT, need
from tests.integration.deploy import kube
from tests.integration.deploy.commands import conda, rejected, run
from tests.integration.release.apt_sources import AptSources
from tests.integration.release.bare_machine import BareMachine
from tests.integration.release.clone import (
    COMMIT,
    GO_MODULE,
    HOST,
    MAVEN_GROUP,
    REGISTRY,
    REPOSITORY,
    SET_ADDRESS,
    VERSION,
    make_clone,
)
from tests.integration.release.fake_services import PASSWORD, USER
from tests.integration.release.stand_ins import StandIns
from tests.integration.release.workflow import as_in_workflow

pytestmark = pytest.mark.slow

FILES = pathlib.Path(f".build/roster-{VERSION}")
DOWNLOADS = f"{REPOSITORY}/releases/download/v{VERSION}"
PACKAGE = "CCACHE_BASEDIR=$PWD deploy/package --release"
PUBLISH = "deploy/release/publish --rehearsal"
ARCHITECTURE = "$(dpkg --print-architecture)"
TARBALL = f"roster-{VERSION}-linux-{ARCHITECTURE}.tar.gz"

START_NODE = 'rosterd --data.dir="$(mktemp -d)" 2>/tmp/roster.log &'
# Ends when a worker of the group has saved an offset for the shard alice.
AWAIT_OFFSET = """timeout 300 bash -c '
    until rosterctl group describe crew 2>&1 | grep -E "alice +[1-9]"; do sleep 0.1; done'"""


# ---- The owner's side. The current directory is the copy. ----


def build_release():
    # This machine need not be up to date.
    run(f"{PACKAGE} --allow-outdated")


def publish_through_failures(stand_ins):
    """Each attempt gets further than the one before."""
    workflow = as_in_workflow(PUBLISH)
    stand_ins.github.failing_upload = "linux-arm64"
    rejected(stand_ins.as_publisher(workflow), "gh has failed")
    stand_ins.github.failing_upload = None

    stand_ins.central.failing_upload = "spring-boot-starter"
    rejected(stand_ins.as_publisher(workflow), "mvn has failed")
    assert len(stand_ins.central.uploads) == 1
    assert stand_ins.github.release["draft"]
    stand_ins.central.failing_upload = None

    run(stand_ins.as_publisher(workflow))
    assert not stand_ins.github.release["draft"]


@pytest.fixture(scope="module")
def workspace():
    assert os.geteuid() == 0, "The rehearsal must run as root: it makes and enters an image."
    with tempfile.TemporaryDirectory(prefix="roster-rehearsal.", dir="/var/tmp") as directory:
        yield pathlib.Path(directory)


@pytest.fixture(scope="module")
def published(workspace):
    """The stand-ins, with the release."""
    need("iproute2")
    with StandIns(workspace) as stand_ins:
        stand_ins.start()
        stand_ins.environment["PATH"] = f"{conda(kube.HELM)}/bin:{os.environ['PATH']}"
        make_clone(workspace / "clone", stand_ins.origin)
        # With this, git can fetch from a server of plain files.
        run(f"git -C {stand_ins.origin} config receive.updateServerInfo true")
        with contextlib.chdir(workspace / "clone"):
            run(f"{SET_ADDRESS}; deploy/release/set-version {VERSION}")
            if not os.path.exists(f"tests/compatibility/releases/{VERSION}"):
                run(f"ROSTER_BUILD={BUILD} tests/compatibility/releases/freeze")
            run(f"git add --all; {COMMIT}")
            run(f"git tag --annotate --message Roster v{VERSION}; git push origin main v{VERSION}")
            build_release()
            publish_through_failures(stand_ins)
            yield stand_ins


def manifest(stand_ins, name):
    command = f"skopeo inspect --raw --creds {USER}:{PASSWORD} docker://{REGISTRY}/{name}:{VERSION}"
    return json.loads(run(stand_ins.as_publisher(command)))


def test_publishing_again_changes_nothing(published):
    def contents():
        return {
            "uploads": published.github.uploads + published.central.uploads,
            "image": manifest(published, "roster"),
            "chart": manifest(published, "charts/roster"),
            "tags": run("git ls-remote --tags origin"),
            "site": run(f"git -C {published.origin} ls-tree gh-pages"),
        }

    run(f"""
        git clone --quiet --branch gh-pages {published.origin} .build/pages
        rm -rf .build/pages/.git
        ghp-import --cname docs.{HOST} --push .build/pages
    """)
    before = contents()
    assert "CNAME" in before["site"]
    run(f"touch {FILES}/*")  # as a new download of the workflow's artifact would
    run(published.as_publisher(PUBLISH))
    assert contents() == before
    assert sorted(published.github.uploads) == sorted([*os.listdir(FILES), "SHA256SUMS.asc"])


def test_a_fix_of_an_older_release_does_not_become_the_latest(published, tmp_path):
    def latest_on_npm():
        return run(published.as_publisher("npm view roster-client dist-tags.latest"))

    assert latest_on_npm() == VERSION
    assert published.github.release["make_latest"] == "true"

    # Take back these parts of the release, and let a higher version come first.
    higher = "1.22.333"
    (tmp_path / "package.json").write_text(json.dumps({"name": "roster-client", "version": higher}))
    run(published.as_publisher(f"npm publish {tmp_path}; npm unpublish roster-client@{VERSION}"))
    published.github.release["draft"] = True
    site = run("git ls-remote origin gh-pages")
    run(f"git push origin HEAD:refs/tags/v{higher}")
    try:
        run(published.as_publisher(f"{PUBLISH} --skip image --skip chart --skip java"))
    finally:
        run(f"git push --delete origin v{higher}")

    assert latest_on_npm() == higher
    assert published.github.release["make_latest"] == "false"
    assert run("git ls-remote origin gh-pages") == site


def test_no_release_is_made_with_an_outdated_library(published, tmp_path):
    sources = AptSources(tmp_path, run("dpkg --print-architecture"))
    sources.add_archive("Debian-Security", libssl_version="99")
    sources.add_those_of_this_machine()
    command = f"APT_CONFIG={sources.config} {PACKAGE} --out {tmp_path}/files"
    rejected(command, "but Debian has 99.")
    assert os.listdir(tmp_path / "files") == []


def test_the_files_of_two_builds_are_not_mixed(published):
    run(f"cp -r {FILES} .build/other; SOURCE_DATE_EPOCH=1 deploy/package --out .build/other chart")
    rejected(published.as_publisher(f"{PUBLISH} .build/other"), "Another build")


def test_the_jars_meet_the_requirements_of_central(published):
    for name in published.central.uploads:
        pom = published.central.directory / name
        for element in ("name", "description", "url", "licenses", "developers", "scm"):
            assert f"\n  <{element}>" in pom.read_text()
        jars = [pom.with_name(f"{pom.stem}{kind}.jar") for kind in ("", "-sources", "-javadoc")]
        for file in (pom, *jars):
            run(f"gpgv --keyring {published.public_key} {file}.asc {file}")
            run(f"ls {file}.md5 {file}.sha1")
        for jar in jars:
            run(f"cmp {jar} {FILES / jar.name}")


def test_the_chart_names_an_image_that_runs(published, tmp_path):
    login = f"--username {USER} --password {PASSWORD}"
    render = f"helm template roster oci://{REGISTRY}/charts/roster --version {VERSION} {login}"
    # Without a cluster, the chart generates no secrets.
    render += " --set peerSecret.existingSecret=peer,security.tlsSecret=tls"
    render += " --set security.usersSecret=users,security.tokenSecret=token"
    [image] = set(re.findall(r'image: "?([^"\s]+)', run(published.as_publisher(render))))
    assert image == f"{REGISTRY}/roster:{VERSION}"
    platforms = [each["platform"] for each in manifest(published, "roster")["manifests"]]
    assert sorted(each["architecture"] for each in platforms) == ["amd64", "arm64"]

    buildah = f"buildah --storage-driver=vfs --root={tmp_path} --runroot={tmp_path}/run"
    script = f"""
        container=$({buildah} from --creds {USER}:{PASSWORD} {image})
        chroot "$({buildah} mount "$container")" /opt/roster/bin/rosterd --version
    """
    assert f"rosterd {VERSION}" in run(published.as_publisher(script))


def test_the_site_has_the_new_names(published):
    def page(path):
        return run(f"git -C {published.origin} show gh-pages:{path}")

    assert "Quick start" in page("index.html")
    assert f'import "{GO_MODULE}"' in page("api/go/index.html")
    assert 'href="index.html#Shard"' in page("api/go/rostertest.html")


def test_the_renamed_project_passes_its_checks(published):
    run(f"{sys.executable} tests/lint/lint.py .")
    assert run("gofmt -l rpc/clients/go") == ""
    run("cd rpc/clients/go/kinesis; go vet ./...")
    run(f"cd rpc/clients/go; PATH={BUILD}/server:$PATH go test ./...")


def test_a_rolling_upgrade_from_the_tarball(published):
    run(f"""
        export ROSTER_PREVIOUS_RELEASE={published.github.downloads()}/{TARBALL}
        cd {ROOT}
        deploy/python -m pytest -m slow tests/compatibility/upgrade/test_previous_release.py
    """)


# ---- The user's side ----


def new_machine(stand_ins):
    return BareMachine(pathlib.Path(tempfile.mkdtemp(dir=stand_ins.directory)), stand_ins)


def download(machine, *names):
    urls = " ".join(f"{DOWNLOADS}/{name}" for name in (*names, "SHA256SUMS", "SHA256SUMS.asc"))
    machine.run(f"""
        curl --fail --location --remote-name-all {urls}
        gpgv --keyring ./public-key.gpg SHA256SUMS.asc SHA256SUMS
        sha256sum --check --ignore-missing SHA256SUMS
    """)


def install_tarball(machine):
    download(machine, TARBALL)
    machine.run(f"tar -xf {TARBALL}; roster-*/install")


def install_packages(machine):
    download(
        machine, *(f"roster-{part}_{VERSION}_{ARCHITECTURE}.deb" for part in ("server", "tools"))
    )
    machine.install("./roster-*.deb")


def quick_start():
    """The page's commands for the shell and for curl, without the line that builds Roster."""
    page = (ROOT / "docs/getting-started/quickstart.md").read_text()
    page, _ = page.split("## In your language")
    blocks = re.findall(r"(?:^    (?!PATH=).*\n)+", page, re.MULTILINE)
    start_node, start_workers, *others = map(textwrap.dedent, blocks)
    return "\n".join([start_node, start_workers, AWAIT_OFFSET, *others])


@pytest.mark.parametrize("install", [install_tarball, install_packages])
def test_the_quick_start(published, install):
    machine = new_machine(published)
    began = time.monotonic()
    install(machine)
    output = machine.run(quick_start(), is_offline=True)
    print(f"From the download to the end of the quick start: {time.monotonic() - began:.1f} s")
    assert '"valid_ms"' in output
    assert "10.0.0.7:80" in output


@pytest.fixture(scope="module")
def machine(published):
    machine = new_machine(published)
    install_tarball(machine)
    return machine


def test_the_tarball_and_the_packages_do_not_hide_each_other_silently(published):
    machine = new_machine(published)
    install_tarball(machine)
    install_packages(machine)
    for package in ("roster-server", "roster-tools"):
        assert "hides this package" in machine.run(f"dpkg-reconfigure {package} 2>&1")
        assert "would hide it" in machine.run("! roster-*/install 2>&1")
        machine.run(f"dpkg --remove {package}")
    machine.run("roster-*/install")


def from_notes(stand_ins, language):
    """What the release notes tell the users of a language."""
    return re.search(f"- {language}: `(.*)`", stand_ins.github.release["body"])[1]


def check_worker(machine, command):
    script = f"{START_NODE}\nrosterctl cluster status\n{command} &\n{AWAIT_OFFSET}"
    assert "alice is at 0" in machine.run(script, is_offline=True)


def test_a_python_worker(published, machine):
    run(f"{ROOT}/tests/integration/install/add-python {machine.root}")  # Debian 12's is too old
    shutil.copy("rpc/clients/python/example.py", machine.home)
    machine.run(f"""
        python{pins.PYTHON_VERSION} -m venv venv
        PIP_INDEX_URL={published.python_url}/simple venv/bin/{from_notes(published, "Python")}
    """)
    check_worker(machine, "venv/bin/python example.py")


def test_a_node_worker(published, machine):
    # Debian 12's is too old.
    node, npm = (os.path.realpath(shutil.which(program)) for program in ("node", "npm"))
    shutil.copy(node, machine.root / "usr/local/bin")
    shutil.copytree(os.path.dirname(os.path.dirname(npm)), machine.root / "usr/local/npm")
    machine.run("ln -s /usr/local/npm/bin/npm-cli.js /usr/local/bin/npm")
    machine.install("libatomic1")
    shutil.copy("rpc/clients/node/example.mjs", machine.home)
    machine.run(f"npm_config_registry={published.npm_url} {from_notes(published, 'Node')}")
    check_worker(machine, "node example.mjs")


def test_a_go_worker(published, machine):
    machine.install("git")
    run(f'cp -rL "$(go env GOROOT)" {machine.root}/usr/local/go')  # Debian 12's is too old
    shutil.copytree("rpc/clients/go/example", machine.home / "bots")
    shutil.copytree("rpc/clients/go/kinesis/example", machine.home / "reader")
    machine.run(f"""
        export GOPRIVATE={HOST}
        cd ~/bots
        go mod init bots
        {from_notes(published, "Go")}
        go build
        cd ~/reader
        go mod init reader
        go get {GO_MODULE}/kinesis@v{VERSION}
        go mod tidy
        go build
    """)
    check_worker(machine, "bots/bots")


def test_a_java_worker(published, machine):
    # Debian's are too old. With -L, the JDK's trust store is copied even if it is a link.
    versions = run("mvn --batch-mode --version")
    jdk = re.search("runtime: (.*)", versions)[1]
    maven = re.search("Maven home: (.*)", versions)[1]
    run(f"cp -rL {jdk} {machine.root}/usr/local/jdk")
    run(f"cp -rL {maven} {machine.root}/usr/local/maven")
    machine.run("ln -s /usr/local/jdk/bin/java{,c} /usr/local/maven/bin/mvn /usr/local/bin")
    shutil.copy("rpc/clients/java/Example.java", machine.home)
    # The client comes as a dependency of the starter, so both must resolve.
    (machine.home / "pom.xml").write_text(f"""
        <project>
          <modelVersion>4.0.0</modelVersion>
          <groupId>bots</groupId><artifactId>bots</artifactId><version>0</version>
          <repositories>
            <repository><id>stand-in</id><url>{published.maven_url}</url></repository>
          </repositories>
          <dependencies>
            <dependency>
              <groupId>{MAVEN_GROUP}</groupId>
              <artifactId>roster-spring-boot-starter</artifactId>
              <version>{VERSION}</version>
            </dependency>
          </dependencies>
        </project>""")
    machine.run("mvn --batch-mode --quiet dependency:copy-dependencies")
    check_worker(machine, "java -cp 'target/dependency/*' Example.java")
