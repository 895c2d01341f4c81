#!/usr/bin/env python3.15
"""Checks that a node gets nothing past the simulated machine. All functions that rosterd's archives
and libraft take from outside must be simulated, or known to be pure.

    check_isolation.py WRAPPED ARCHIVE...

WRAPPED are the names that are replaced at link time, separated by commas. Prints each name that
is neither, and exits with 1 if there is any.
"""

import re
import subprocess
import sys

# Functions that depend only on their arguments, or on the locale, which nobody sets. OTHER, below,
# is pure as well, because PCRE2 gets its memory from our functions.
PURE = set(
    """
    bcmp dirname memchr memcmp memmem memcpy mempcpy memmove memset
    strcasecmp strncasecmp strcasestr strchr strcmp strcpy strcspn strlen strncmp strncpy
    strnlen strpbrk strrchr strspn strstr strtok strtol strtoll strtoul strtoull strerror
    gai_strerror snprintf vsnprintf sprintf qsort sigaddset sigemptyset sigfillset
    inet_ntop inet_pton gmtime_r strftime
    __memcpy_chk __memmove_chk __memset_chk __snprintf_chk __sprintf_chk __strcat_chk __strcpy_chk
    __vsnprintf_chk __isoc99_sscanf __ctype_b_loc __ctype_tolower_loc __ctype_toupper_loc
    strptime timegm htonl ntohs tolower toupper _setjmp _longjmp getcontext makecontext setcontext
    __popcountdi2 __cpu_model __errno_location __stack_chk_fail _GLOBAL_OFFSET_TABLE_
    pthread_once CRYPTO_memcmp EVP_Digest EVP_sha256 HMAC""".split()
)
# Functions that a node does not reach: for --help and --check-config, for reading a configuration
# file, for a secret that a group may read, for libraft's tracer, its fixture, its io_submit() and
# similar calls. The simulation has its own code for accepting and reading from clients, and for
# reserving room in the log's files (stream.c, read_poller.c, files.c).
UNREACHED = set(
    """
    accept4 bind getegid getgroups listen socket
    epoll_create1 epoll_ctl epoll_wait recv dlsym
    syscall fallocate fread fwrite fclose ferror fopen fputc
    __fprintf_chk fprintf fputs stderr stdout puts""".split()
)
# Only rosterd's main() installs the handlers for a crash, and only --backup-to copies a log.
UNREACHED |= {"alarm", "raise", "sigaction", "sigaltstack", "tzset"}
UNREACHED |= {"fstatat", "mkdtemp", "rmdir", "sendfile"}
# Only main() reopens a terminal for the log, or finds that it is a pipe.
UNREACHED |= {"getsid", "ioctl", "isatty", "tcgetsid"}
# exit_now() finds no /proc on a simulated disk.
UNREACHED |= {"shutdown"}
# A simulation has one thread, so a mutex never waits. The log's table of warnings has one.
UNCONTENDED = {"pthread_mutex_lock", "pthread_mutex_unlock"}
# The archives "tls" and "threads" do nothing for a node without TLS, logins and audit log.
IDLE = re.compile(r"^(tls|thread|async_writer)_")
OTHER = re.compile(r"^(LZ4|pcre2_|uv_|__asan_|__ubsan_|__sanitizer_|__tsan_|__gcov_|__llvm_)")


def symbols(archive, *flags):
    done = subprocess.run(["nm", "-P", *flags, archive], capture_output=True, text=True, check=True)
    return {line.split()[0] for line in done.stdout.splitlines() if len(line.split()) > 1}


def main(wrapped, *archives):
    defined, wanted = set(), set()
    for archive in archives:
        defined |= symbols(archive, "--defined-only")
        wanted |= {name.removeprefix("__real_") for name in symbols(archive, "--undefined-only")}
    known = PURE | UNREACHED | UNCONTENDED | set(wrapped.split(","))
    check_isolation = sorted(
        name for name in wanted - defined - known if not OTHER.match(name) and not IDLE.match(name)
    )
    for name in check_isolation:
        print(f"{name} gets past the simulation")
    print(f"names={len(wanted - defined)} check_isolation={len(check_isolation)}")
    return 1 if check_isolation or not wanted else 0


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    sys.exit(main(*sys.argv[1:]))
