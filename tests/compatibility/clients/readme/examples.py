"""Makes programs of the workers in the README and in docs/getting-started/kafka.md.

An example stays as it is printed, except that it gets this cluster's addresses and a group of
its own. This file adds what kafka.md leaves to the reader: imports, a main function if there
is none, and work(). This function takes a moment, moves the position on by STEP, and prints what
it was given. The examples in shell and Python are complete.
"""

import dataclasses
import re
import shutil
import subprocess

from tests.compatibility.clients import clients

STEP = 10
WORK_MS = 20
PLACE = clients.CACHE / "readme"
GROUP = "crawlers"  # as kafka.md calls it


@dataclasses.dataclass
class Language:
    name: str
    client: str  # the client in clients.py whose packages it needs; none: librdkafka-dev
    fence: str  # the language of its block in kafka.md
    file: str
    around: str  # the program around it, in which EXAMPLE is replaced
    command: list
    build: list = dataclasses.field(default_factory=list)
    borrowed: dict = dataclasses.field(default_factory=dict)  # maps a name here to a file or folder
    is_server_assigned: bool = True  # otherwise its group uses the classic protocol
    step: int = STEP

    @property
    def place(self):
        return PLACE / self.name

    @property
    def group(self):
        return f"{GROUP}-{self.name}"


JAVA = f"""
import java.time.Duration;
import java.util.*;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.*;
import org.apache.kafka.common.serialization.BytesDeserializer;

class Worker {{
    static long work(int shard, long position) throws InterruptedException {{
        Thread.sleep({WORK_MS});
        System.out.println(shard + " " + position);
        return position + {STEP};
    }}

    public static void main(String[] unused) throws Exception {{
EXAMPLE
    }}
}}
"""

NODE = f"""
async function work(shard, position) {{
  await new Promise(resolve => globalThis.setTimeout(resolve, {WORK_MS}))
  console.log(shard, position)
  return position + {STEP}
}}

EXAMPLE
"""

GO = f"""
package main

import (
	"context"
	"fmt"
	"log"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func work(shard int32, position int64) int64 {{
	time.Sleep({WORK_MS} * time.Millisecond)
	fmt.Println(shard, position)
	return position + {STEP}
}}

func main() {{
EXAMPLE
}}
"""

C = f"""
#include <inttypes.h>
#include <librdkafka/rdkafka.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

static int64_t work(int32_t shard, int64_t position) {{
    usleep({WORK_MS} * 1000);
    printf("%" PRId32 " %" PRId64 "\\n", shard, position);
    fflush(stdout);
    return position + {STEP};
}}

EXAMPLE
"""

COMPLETE = "EXAMPLE\n"

JARS = f"{clients.CACHE}/java/lib/*"
LANGUAGES = [
    Language("shell", "", "", "worker", COMPLETE, ["sh", "worker"], step=1),
    Language(
        "python",
        "confluent-kafka",
        "python",
        "worker.py",
        COMPLETE,
        [f"{clients.CACHE}/confluent-kafka/bin/python", "worker.py"],
    ),
    Language(
        "java",
        "java",
        "java",
        "Worker.java",
        JAVA,
        [*clients.JVM, "-cp", f".:{JARS}", "Worker"],
        ["javac", "-Xlint:all", "-Werror", "-cp", JARS, "Worker.java"],
    ),
    Language(
        "node",
        "platformatic",
        "js",
        "worker.mjs",
        NODE,
        ["node", "worker.mjs"],
        borrowed={"node_modules": clients.CACHE / "platformatic/node_modules"},
    ),
    Language(
        "go",
        "franz-go",
        "go",
        "main.go",
        GO,
        ["./worker"],
        ["go", "build", "-o", "worker", "."],
        {name: clients.HERE / "franz-go" / name for name in ("go.mod", "go.sum")},
    ),
    Language(
        "c",
        "",
        "c",
        "worker.c",
        C,
        ["./worker"],
        ["gcc", "-Wall", "-Wextra", "-Werror", "-o", "worker", "worker.c", "-lrdkafka"],
        is_server_assigned=False,
    ),
]


class ExampleError(Exception):
    """The README does not have such an example, or the example is no program."""


def fenced(readme, language, mark):
    """The text of the only fenced block in this language that has [mark] in it. Identical
    copies count as one block."""
    found = re.findall(rf"^```{language}\n(.*?)\n```$", readme, re.S | re.M)
    found = {block for block in found if mark in block}
    if len(found) != 1:
        raise ExampleError(f"the pages have {len(found)} blocks of {language}")
    return found.pop()


def indented(readme, beginning):
    """The lines of the only indented block whose first line begins like this, up to a blank
    line. Identical copies count as one block."""
    found = set(re.findall(rf"(?<=\n\n)(    {re.escape(beginning)}.*?)(?=\n\n)", readme, re.S))
    if len(found) != 1:
        raise ExampleError(f"the pages have {len(found)} blocks that begin with {beginning!r}")
    return "".join(line[4:] + "\n" for line in found.pop().splitlines())


def replaced(text, replacements):
    """Every pattern must be in the text. Otherwise the test would test something else."""
    for pattern, instead in replacements.items():
        text, count = re.subn(pattern, instead, text)
        if count == 0:
            raise ExampleError(f"nothing matches {pattern!r} in:\n{text}")
    return text


def make(language, readme, cluster, rosterctl):
    """Makes the program for a cluster on this machine."""
    if language.fence:
        nodes = {i: f"127.0.0.1:{port}" for i, port in cluster.ports.items()}
        example = replaced(
            fenced(readme, language.fence, GROUP),
            {
                r"(?:roster-(\d)|localhost):9092": lambda found: (
                    nodes[int(found[1])] if found[1] else ",".join(nodes.values())
                )
            },
        )
    else:
        lines = (
            indented(readme, "count=").splitlines()[0],
            indented(readme, "rosterctl --bootstrap").splitlines()[1],
        )
        example = replaced(
            "\n".join(lines),
            {
                r"roster-(\d)": lambda found: cluster.workers(int(found[1])),
                " -- .*": ' -- sh -c "$count"',
                "rosterctl": f"exec {rosterctl}",
            },
        )
    build(language, example)


def build(language, example):
    """Writes and builds the program, whose text [example] has the right addresses."""
    shutil.rmtree(language.place, ignore_errors=True)
    language.place.mkdir(parents=True)
    example = replaced(example, {GROUP: language.group})
    program = language.place / language.file
    program.write_text(language.around.lstrip().replace("EXAMPLE", example))
    program.chmod(0o755)
    for name, source in language.borrowed.items():
        if source.is_dir():
            (language.place / name).symlink_to(source)
        else:
            shutil.copy(source, language.place / name)
    if language.build:
        done = subprocess.run(
            language.build,
            cwd=language.place,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )
        if done.returncode != 0:
            raise ExampleError(
                f"{language.name}: {' '.join(language.build)} failed:\n{done.stdout[-3000:]}"
            )


def install(languages):
    wanted = [clients.KAFKA_TOOLS]
    wanted += [c for c in clients.EVERY if c.name in {found.client for found in languages}]
    clients.install_tools(wanted)
    for client in wanted:
        clients.install(client)
    if any(language.name == "c" for language in languages):
        subprocess.run([clients.NEED, "gcc", "libc6-dev", "librdkafka-dev"], check=True)
