"""no_io_uring.py COMMAND...: runs it under a seccomp filter that refuses io_uring, as containerd's default profile does."""

import ctypes
import errno
import os
import sys

ALLOW, RETURN_ERRNO = 0x7FFF0000, 0x00050000


def without_io_uring(command: list[str]) -> list[str]:
    return [sys.executable, "-IS", os.path.abspath(__file__), *command]


def main() -> None:
    seccomp = ctypes.CDLL("libseccomp.so.2")
    seccomp.seccomp_init.restype = ctypes.c_void_p
    rules = ctypes.c_void_p(seccomp.seccomp_init(ALLOW))
    call = seccomp.seccomp_syscall_resolve_name(b"io_uring_setup")
    if error := seccomp.seccomp_rule_add_array(rules, RETURN_ERRNO | errno.EPERM, call, 0, None) or seccomp.seccomp_load(rules):
        sys.exit(f"cannot install the filter: {os.strerror(-error)}")
    os.execvp("env", ["env", "--default-signal=PIPE,XFSZ", *sys.argv[1:]])  # Python ignores both


if __name__ == "__main__":
    main()
