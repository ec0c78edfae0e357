"""harden.py DIRECTIVE COMMAND...: becomes the command, under the filter of system calls that systemd makes for the directive."""
import ctypes
import errno
import mmap
import os
import socket
import sys

ALLOW, FAIL = 0x7FFF0000, 0x00050000
EQUAL, MASKED_EQUAL = 4, 7
WRITE_EXECUTE = mmap.PROT_WRITE | mmap.PROT_EXEC

# Each rule is a call, its error, and a comparison of one argument.
RULES = {
    "MemoryDenyWriteExecute": [
        ("mmap", errno.EPERM, (2, MASKED_EQUAL, WRITE_EXECUTE, WRITE_EXECUTE)),
        ("mprotect", errno.EPERM, (2, MASKED_EQUAL, mmap.PROT_EXEC, mmap.PROT_EXEC)),
        ("pkey_mprotect", errno.EPERM, (2, MASKED_EQUAL, mmap.PROT_EXEC, mmap.PROT_EXEC)),
    ],
    "SystemCallFilter=~flock": [("flock", errno.EPERM, (1, MASKED_EQUAL, 0, 0))],
    # With AF_INET and AF_INET6. These are the other families that a server could ask for.
    "RestrictAddressFamilies": [("socket", errno.EAFNOSUPPORT, (0, EQUAL, family, 0)) for family in (socket.AF_UNIX, socket.AF_NETLINK)],
}


class Comparison(ctypes.Structure):
    _fields_ = [("argument", ctypes.c_uint), ("operator", ctypes.c_int), ("a", ctypes.c_uint64), ("b", ctypes.c_uint64)]


seccomp = ctypes.CDLL("libseccomp.so.2")
seccomp.seccomp_init.restype = ctypes.c_void_p
context = ctypes.c_void_p(seccomp.seccomp_init(ALLOW))
for call, error, comparison in RULES[sys.argv[1]]:
    number = seccomp.seccomp_syscall_resolve_name(call.encode())
    assert seccomp.seccomp_rule_add_array(context, FAIL | error, number, 1, ctypes.byref(Comparison(*comparison))) == 0
assert seccomp.seccomp_load(context) == 0
os.execvpe(sys.argv[2], sys.argv[2:], {**os.environ, "INVOCATION_ID": "1", "SYSTEMD_EXEC_PID": str(os.getpid())})
