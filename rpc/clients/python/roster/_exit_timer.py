"""Ends a worker that is PID 1, which no process of its container can kill.

The work may hold the GIL, so this must not need the interpreter. A POSIX timer calls _exit(1) in a
thread of the C library: see timer_create(2) and sigevent(7). faulthandler has such a timer too,
but only one for the process, which the application may use or cancel.
"""

import ctypes
import os
from typing import Any

from ._runtime import CLOCK

SIGEV_THREAD = 2
TIMER_ABSTIME = 1
EXIT_STATUS = 1


class SigEvent(ctypes.Structure):
    _fields_ = [
        ("argument", ctypes.c_void_p),
        ("signal", ctypes.c_int),
        ("notify", ctypes.c_int),
        ("function", ctypes.c_void_p),
        ("unused", ctypes.c_char * 64),
    ]


class TimerSpec(ctypes.Structure):
    _fields_ = [
        ("interval_s", ctypes.c_long),
        ("interval_ns", ctypes.c_long),
        ("value_s", ctypes.c_long),
        ("value_ns", ctypes.c_long),
    ]


class ExitTimer:
    """Its methods raise OSError."""

    def __init__(self) -> None:
        # Unlike CDLL, PyDLL keeps the GIL, which busy work would be slow to give back.
        self.library = ctypes.PyDLL("librt.so.1", use_errno=True)
        self.id = ctypes.c_void_p()
        exit_now = ctypes.cast(self.library["_exit"], ctypes.c_void_p)
        event = SigEvent(argument=EXIT_STATUS, notify=SIGEV_THREAD, function=exit_now)
        self.call("timer_create", CLOCK, ctypes.byref(event), ctypes.byref(self.id))

    def set(self, exit_at: float) -> None:
        """Replaces the earlier time. It is one of now(), or 0 for never."""
        value_s, value_ns = divmod(int(exit_at * 10**9), 10**9)
        spec = TimerSpec(value_s=value_s, value_ns=value_ns)
        self.call("timer_settime", self.id, TIMER_ABSTIME, ctypes.byref(spec), None)

    def delete(self) -> None:
        self.call("timer_delete", self.id)

    def call(self, name: str, *arguments: Any) -> None:
        if getattr(self.library, name)(*arguments) != 0:
            number = ctypes.get_errno()
            raise OSError(number, f"{name}: {os.strerror(number)}")
