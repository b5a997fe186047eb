"""Speaks to a node as another one, with that one's certificate and key: what somebody can do who has stolen them.

The formats are those of raft/hello.h, raft/messages.h, raft/wire.h and core/command_codec.c. Whoever connects as a node takes the place of its own connection,
which that node, if it runs, takes back within a second.
"""
from __future__ import annotations

import re
import socket
import ssl
import struct
from pathlib import Path

HELLO_MAGIC, ANSWER_MAGIC, PROTOCOL = 0x4F4C4843, 0x534E4143, 2
HELLO_BYTES = 172
UNKNOWN_NODE = 3  # of HELLO_VERDICT_LIST
RAFT, MESSAGES = 0, 1  # what the connection is for
FORWARD_REQUEST, FORWARD_ANSWER, FORGOT, STATEMENT = 1, 2, 3, 4  # message types
PROMISE_ANSWER = 66
APPEND_ENTRIES, INSTALL_SNAPSHOT = 1, 5  # message types on a connection of the kind RAFT


def crc32c(data: bytes) -> int:
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def text(value: str) -> bytes:
    """A string as the commands hold it."""
    return struct.pack("<H", len(value.encode())) + value.encode()


def sized(data: bytes) -> bytes:
    """An entry's data, a member list or a snapshot in one of Raft's messages."""
    return struct.pack("<I", len(data)) + data


COMMAND_H = Path(__file__).resolve().parent.parent.parent / "coordinator/core/command.h"
KINDS = re.findall(r"X\(COMMAND_\w+, \"(\w+)\",", COMMAND_H.read_text(encoding="utf-8"))


def command(kind: str | int, body: bytes, who: str = "", version: int = 1) -> bytes:
    """An encoded command; a kind is its word in COMMAND_LIST, or any number."""
    number = kind if isinstance(kind, int) else KINDS.index(kind)
    return struct.pack("<BBq", version, number, 0) + text(who) + body


def last_configuration(node) -> bytes:
    """The last service_put in the node's log, where each command stands in a frame of raft/entry.h; as if to replace what the last change has
    left, which was of the same service.
    """
    found = []
    for file in (node.directory / "coord").rglob("*"):
        data = file.read_bytes() if file.is_file() else b""
        at = data.find(b"CMCD")
        while at >= 0:
            index, _, length = struct.unpack_from("<QQI", data, at + 8)
            if data[at + 33:at + 34] == bytes([KINDS.index("service_put")]):
                found.append((index, data[at + 32:at + 32 + length]))
            at = data.find(b"CMCD", at + 1)
    entry = max(found)[1]
    who_end = 12 + struct.unpack_from("<H", entry, 10)[0]
    return entry[:who_end] + struct.pack("<Q", node.ctl("status")["cluster"]["config_version"]) + entry[who_end + 8:]


def server(certificates: Path, address: str) -> tuple[ssl.SSLContext, socket.socket]:
    """Listens in a node's place."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificates / "node.crt", certificates / "node.key")
    host, port = address.rsplit(":", 1)
    return context, socket.create_server((host, int(port)))


def answer_hello(context: ssl.SSLContext, connection: socket.socket, verdict: int) -> tuple[int, int]:
    """Returns the id of the node that dialed, and what for."""
    with context.wrap_socket(connection, server_side=True) as link:
        hello = b""
        while len(hello) < HELLO_BYTES:
            more = link.recv(HELLO_BYTES - len(hello))
            if not more:
                raise ConnectionError("it hung up in place of a hello")
            hello += more
        link.sendall(struct.pack("<IHH", ANSWER_MAGIC, PROTOCOL, verdict))
        return struct.unpack_from("<Q", hello, 24)[0], struct.unpack_from("<H", hello, 6)[0]


def connect(certificates: Path, source: str, address: str) -> ssl.SSLSocket:
    """TLS from a node's address to another one's, in its name; nothing is said yet."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    context.load_cert_chain(certificates / "node.crt", certificates / "node.key")
    host, port = address.rsplit(":", 1)
    return context.wrap_socket(socket.create_connection((host, int(port)), timeout=10, source_address=(source.rsplit(":", 1)[0], 0)))


class Refused(Exception):
    """The node's answer to the hello was no; `verdict` is its number in HELLO_VERDICT_LIST."""

    def __init__(self, verdict: int) -> None:
        super().__init__(f"verdict {verdict}")
        self.verdict = verdict


class Messages:
    """Collects messages in `said`, so that they can be sent at once."""

    said = b""

    def send(self, kind: int, body: bytes) -> None:
        """One message of raft/messages.h."""
        head = struct.pack("<IBBH", len(body), kind, 0, 0)
        self.raw(head + struct.pack("<I", crc32c(head + body)) + body)

    def forward(self, entry: bytes, request: int = 1) -> None:
        """A command to the leader. The answer goes to the real node's address."""
        self.send(FORWARD_REQUEST, struct.pack("<QI", request, len(entry)) + entry)

    def raw(self, data: bytes) -> None:
        self.said += data


class AsNode(Messages):
    """One connection. `me` and `to` are (id, "address:port") as in the member list."""

    def __init__(self, certificates: Path, cluster: int, me: tuple[int, str], to: tuple[int, str], kind: int = MESSAGES,
                 generation: int = 1) -> None:
        self.link = connect(certificates, me[1], to[1])
        hello = struct.pack("<IHHQQQQ64s64s", HELLO_MAGIC, PROTOCOL, kind, cluster, generation, me[0], to[0], me[1].encode(), to[1].encode())
        self.link.sendall(hello + struct.pack("<I", crc32c(hello)))
        answer = b""
        while len(answer) < 8:
            more = self.link.recv(8 - len(answer))
            if not more:
                raise ConnectionError("it hung up in place of an answer")
            answer += more
        verdict = struct.unpack("<IHH", answer)[2]
        if verdict != 0:
            self.close()
            raise Refused(verdict)

    def raw(self, data: bytes) -> None:
        """Bytes as they are, without a frame."""
        self.link.sendall(data)

    def close(self) -> None:
        self.link.close()
