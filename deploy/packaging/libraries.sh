# shellcheck shell=bash disable=SC2034,SC2154 # deploy/package lists the shared variables
# Packages the worker libraries, each with its ecosystem's tool. Go needs no package, only a tag.

# PyPI and npm show a package's README. That of the source has paths and links into the clone.
write_registry_readme() { # DIRECTORY LANGUAGE EXAMPLE
    cat >"$1/README.md" <<END
# roster-client

[Roster]($repository) gives every partition, tenant or job one owner and a durable offset, through
crashes and deploys. This is its worker library. See the
[guide]($repository/blob/v$version/rpc/clients/$(basename "$1")/README.md).

~~~$2
$(cat "$1/$3")
~~~
END
}

package_python() { # DIRECTORY
    local tools=$temporary/python
    "$root/deploy/make-venv" "$tools" "$root/deploy/packaging/requirements.txt"
    "$tools/bin/python" -m build --quiet --no-isolation --outdir "$made" "$1"
}

package_node() { # DIRECTORY
    hash npm || reject "Install Node.js 26, and put it on the PATH."
    npm pack --loglevel=warn --pack-destination "$made" "$1"
}

# It also installs the jar into Maven's local repository, where the starter finds the client.
package_java() { # DIRECTORY
    hash javac mvn || reject "Install JDK 25 and Maven 3.10, and put them on the PATH."
    mvn --batch-mode --quiet --file "$1" -Dmaven.test.skip \
        -Dproject.build.outputTimestamp="$SOURCE_DATE_EPOCH" install javadoc:jar
    cp "$1"/target/*.jar "$made"
}

make_libraries() {
    # The tools write beside the sources, and would pack what an earlier build has left there.
    local copy=$temporary/clients
    mkdir "$copy"
    git -C "$root/rpc/clients" ls-files -z |
        env --chdir="$root/rpc/clients" xargs -0 cp --parents --target-directory="$copy"
    if [ -n "$repository" ]; then
        write_registry_readme "$copy/python" py example.py
        write_registry_readme "$copy/node" js example.mjs
    fi

    package_python "$copy/python"
    package_node "$copy/node"
    package_java "$copy/java"
    package_java "$copy/java/spring-boot-starter"
}
