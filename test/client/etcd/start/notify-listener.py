"""Listens where systemd would, and prints each message after the process id that the kernel gives for its sender."""
import re
import socket
import struct
import sys

listener = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
listener.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)
listener.bind(re.sub("^@", "\0", sys.argv[1]))
print("listening", flush=True)
while True:
    message, [(_, _, credentials)], _, _ = listener.recvmsg(4096, socket.CMSG_SPACE(12))
    print(struct.unpack("3i", credentials)[0], message.decode(), flush=True)
