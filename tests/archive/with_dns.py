"""Run a command beside a name server that knows only in-dns.test, as 127.0.0.1. Needs its own namespaces for network and processes."""

import os
import socket
import struct
import sys

QUESTION = b"\6in-dns\4test\0" + struct.pack("!HH", 1, 1)  # type A, class IN
ANSWER = QUESTION + struct.pack("!IH", 60, 4) + socket.inet_aton("127.0.0.1")

server = socket.socket(type=socket.SOCK_DGRAM)
server.bind(("", 53))
if os.fork():
    os.execvp(sys.argv[1], sys.argv[1:])
while True:
    query, client = server.recvfrom(512)
    answers = int(query[12:] == QUESTION)
    server.sendto(query[:2] + struct.pack("!5H", 0x8180, 1, answers, 0, 0) + query[12:] + ANSWER * answers, client)
