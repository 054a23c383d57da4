"""Counts round trips and bytes in a TCP relay between clients and nodes.

The relay holds the nodes' bytes until all connections are quiet, and then delivers them as one *flight*. A request that
depends on a response always needs a later flight. So a busy machine can raise a count, but never lower it. TCP's own
handshake and slow start are not counted.

A flight is a round trip only if a client has sent something since the previous flight. A slow node may acknowledge the
bytes of a request in one flight, and respond in the next."""

import select
import socket
import threading

QUIET_S = 0.035  # long enough for raftctl to treat the leader as distant


class FlightCounter:
    def __init__(self, ports):
        """`ports` has the nodes' ports, and self.ports has the relay's. Both are {id: port} on 127.0.0.1."""
        self.listeners = {socket.create_server(("127.0.0.1", 0)): port for port in ports.values()}
        self.ports = {id: listener.getsockname()[1] for id, listener in zip(ports, self.listeners)}
        self.partners, self.held = {}, {}
        self.flights = self.bytes = 0
        self.holds, self.runs, self.has_request = False, True, False
        self.thread = threading.Thread(target=self.relay, daemon=True)
        self.thread.start()

    def during(self, call):
        """Returns (round trips, bytes in both directions)."""
        flights, size, self.holds = self.flights, self.bytes, True
        call()
        self.holds = False
        return self.flights - flights, self.bytes - size

    def accept(self, listener):
        client, node = listener.accept()[0], socket.create_connection(("127.0.0.1", self.listeners[listener]))
        for end in client, node:
            end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.partners.update({client: node, node: client})
        self.held[client] = bytearray()

    def disconnect(self, end):
        for each in end, self.partners[end]:
            del self.partners[each]
            self.held.pop(each, None)
            each.close()

    def receive(self, end):
        try:
            data = end.recv(1 << 20)
            if end in self.held:
                self.has_request |= bool(data)
                self.partners[end].sendall(data)
            else:
                self.held[self.partners[end]] += data
        except ConnectionError:
            data = b""
        self.bytes += len(data)
        if not data:
            self.disconnect(end)

    def deliver(self):
        if self.has_request and any(self.held.values()):
            self.flights, self.has_request = self.flights + 1, False
        for client, data in list(self.held.items()):
            try:
                client.sendall(data)
                data.clear()
            except ConnectionError:
                self.disconnect(client)

    def relay(self):
        while self.runs:
            ready = select.select([*self.listeners, *self.partners], [], [], QUIET_S)[0]
            for end in ready:
                if end in self.listeners:
                    self.accept(end)
                elif end in self.partners:
                    self.receive(end)
            if not ready or not self.holds:
                self.deliver()

    def __enter__(self):
        return self

    def __exit__(self, kind, value, tb):
        self.runs = False
        self.thread.join()
        for end in *self.listeners, *self.partners:
            end.close()
