"""Delays all packets between the hosts of hosts.py. It uses TUN devices, because not every kernel has netem.

    with Distance(cluster.network, "abc") as distance:
        distance.set(0.030)     # a round trip between any two of them now takes 30 ms
"""

import fcntl
import os
import select
import socket
import struct
import subprocess
import sys
import time
from collections import deque

TUNSETIFF, IFF_TUN, IFF_NO_PI, IFF_VNET_HDR = 0x400454ca, 0x1, 0x1000, 0x4000
TUNSETOFFLOAD, TUN_F_CSUM, TUN_F_TSO4 = 0x400454d0, 0x1, 0x2
VNET_HEADER_BYTES = 10
DESTINATION = slice(VNET_HEADER_BYTES + 16, VNET_HEADER_BYTES + 20)  # in the header of an IPv4 packet


class Distance:
    def __init__(self, hosts, names, mtu=9000, congestion=None):
        """Only the hosts with these names are far from each other. `congestion` names TCP's congestion control between them."""
        options = f"congctl {congestion}" if congestion else ""
        addresses = [hosts.address(name) for name in names]
        self.relay = subprocess.Popen([*hosts.inside("bridge"), sys.executable, __file__, *addresses],
                                      stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        self.set(0)
        for number, (name, own) in enumerate(zip(names, addresses)):
            hosts.ip("bridge", f"link set far{number} netns {hosts.holders[name].pid}")
            hosts.ip(name, f"link set far{number} mtu {mtu} txqueuelen 10000 up",
                     *(f"route add {other} dev far{number} src {own} {options}" for other in addresses if other != own))

    def set(self, round_trip_s):
        self.relay.stdin.write(f"{round_trip_s / 2}\n".encode())
        assert self.relay.stdout.readline(), "the relay of packets has ended"

    def __enter__(self):
        return self

    def __exit__(self, kind, value, tb):
        self.relay.communicate()


def open_device(name):
    fd = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(fd, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TUN | IFF_NO_PI | IFF_VNET_HDR))
    # With segmentation offload, one read carries many TCP segments. Otherwise the relay would limit the bandwidth.
    fcntl.ioctl(fd, TUNSETOFFLOAD, TUN_F_CSUM | TUN_F_TSO4)
    return fd


def relay(addresses):
    """Pass each packet to the device of its destination. Each line of the input is a new delay in seconds."""
    devices = {socket.inet_aton(address): open_device(f"far{number}") for number, address in enumerate(addresses)}
    queue, delay = deque(), 0.0
    while True:
        timeout = max(0, queue[0][0] - time.monotonic()) if queue else None
        for fd in select.select([0, *devices.values()], [], [], timeout)[0]:
            data = os.read(fd, VNET_HEADER_BYTES + 65536)
            if not data:
                return
            if fd == 0:
                delay = float(data)
                os.write(1, b"\n")
            elif data[DESTINATION] in devices:
                queue.append((time.monotonic() + delay, data))
        while queue and queue[0][0] <= time.monotonic():
            packet = queue.popleft()[1]
            os.write(devices[packet[DESTINATION]], packet)


if __name__ == "__main__":
    relay(sys.argv[1:])
