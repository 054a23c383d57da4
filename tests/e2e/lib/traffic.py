"""Counts what a host of hosts.py sends and receives."""

from pathlib import Path

from hosts import Hosts

ETHERNET_HEADER_BYTES = 14


def ip_bytes(network: Hosts, name: str) -> int:
    """The bytes of all packets so far, in both directions, with their IP headers."""
    fields = Path(f"/proc/{network.holders[name].pid}/net/dev").read_text().split("eth0:")[1].split()
    received, packets_in, sent, packets_out = (int(fields[i]) for i in (0, 1, 8, 9))
    return received + sent - ETHERNET_HEADER_BYTES * (packets_in + packets_out)
