#!/usr/bin/env -S python3.15 -S
"""Runs a command as on a file system without O_DIRECT, in the same process.

    without_direct_io.py COMMAND...

A seccomp filter makes fcntl(F_SETFL, O_DIRECT) fail with EINVAL.
"""

import ctypes
import errno
import fcntl
import os
import struct
import sys

FCNTL = {"x86_64": 72, "aarch64": 25}[os.uname().machine]
LOAD, IF_EQUAL, IF_ANY_BIT, RETURN = 0x20, 0x15, 0x45, 0x06  # <linux/bpf_common.h>
NUMBER, SECOND_ARGUMENT, THIRD_ARGUMENT = 0, 24, 32  # offsets in struct seccomp_data
FAIL, ALLOW = 0x50000, 0x7FFF0000
PR_SET_SECCOMP, PR_SET_NO_NEW_PRIVS, SECCOMP_MODE_FILTER = 22, 38, 2

# operation, operand, and how many rows to skip if the condition is false
FILTER = [
    (LOAD, NUMBER, 0),
    (IF_EQUAL, FCNTL, 5),
    (LOAD, SECOND_ARGUMENT, 0),
    (IF_EQUAL, fcntl.F_SETFL, 3),
    (LOAD, THIRD_ARGUMENT, 0),
    (IF_ANY_BIT, os.O_DIRECT, 1),
    (RETURN, FAIL | errno.EINVAL, 0),
    (RETURN, ALLOW, 0),
]


def prctl(*arguments):
    if ctypes.CDLL(None, use_errno=True).prctl(*arguments) != 0:
        sys.exit(f"cannot install a seccomp filter: {os.strerror(ctypes.get_errno())}")


def main(command):
    if not command:
        sys.exit(__doc__)
    instructions = b""
    for operation, operand, skip in FILTER:
        instructions += struct.pack("HBBI", operation, 0, skip, operand)  # struct sock_filter
    code = ctypes.create_string_buffer(instructions)
    program = struct.pack("HP", len(FILTER), ctypes.addressof(code))  # struct sock_fprog
    prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)  # lets an ordinary user install a filter
    prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, program)
    os.execvp(command[0], command)


if __name__ == "__main__":
    main(sys.argv[1:])
