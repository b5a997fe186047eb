"""The application: a small HTTP service that keeps a ledger in the database that its own site's configuration names.

POST /write {"id": N}  inserts a row; answers 200 only after the commit
GET  /health           reads and writes its database: 200 or 503
GET  /count            how many rows the database holds
GET  /requests         how many writes were asked for here: one number
"""
from __future__ import annotations

import argparse
import json
import os
import select
import socketserver
import threading
from http import HTTPStatus
from pathlib import Path

import psycopg2


class Pool:
    """Open connections to the one database; one that has ended is dropped. A refused statement keeps its connection, as in any pool."""

    IDLE_MAX = 10  # requests pile up while commits wait, and their connections would use up the role's limit for good

    def __init__(self, conninfo: str) -> None:
        self.conninfo = conninfo
        self.idle: list = []
        self.lock = threading.Lock()

    def run(self, sql: str, values: tuple) -> list[tuple]:
        with self.lock:
            connection = self.idle.pop() if self.idle else None
        if connection is None:
            connection = psycopg2.connect(self.conninfo, connect_timeout=2)
            connection.autocommit = True
        try:
            with connection.cursor() as cursor:
                cursor.execute(sql, values)
                return cursor.fetchall() if cursor.description else []
        finally:
            with self.lock:
                if not connection.closed and len(self.idle) < self.IDLE_MAX:
                    self.idle.append(connection)
                else:
                    connection.close()


class Handler(socketserver.StreamRequestHandler):
    """As much of HTTP/1.1 as the lab's clients speak. http.server needs longer to read a request than PostgreSQL needs to commit it."""

    pool: Pool
    site: str
    arrived = 0
    lock = threading.Lock()

    def handle(self) -> None:
        while first := self.rfile.readline():
            method, path, version = first.decode().split()
            headers = {}
            while line := self.rfile.readline().strip():
                name, _, value = line.lower().partition(b":")
                headers[name] = value.strip()
            body = self.rfile.read(int(headers.get(b"content-length", 0)))
            if (method, path) == ("POST", "/write"):
                self.write(body)
            elif method == "GET":
                self.get(path)
            else:
                self.answer(404, {"error": "no such path"})
            if version != "HTTP/1.1" or headers.get(b"connection") == b"close":
                return

    def write(self, body: bytes) -> None:
        with Handler.lock:
            Handler.arrived += 1
        try:
            number = int(json.loads(body)["id"])
        except (ValueError, KeyError, TypeError):
            self.answer(400, {"error": 'expected {"id": N}'})
            return
        self.answer_from_database("INSERT INTO ledger (id) VALUES (%s) RETURNING server", (number,),
                                  lambda rows: {"id": number, "server": rows[0][0], "site": self.site})

    def get(self, path: str) -> None:
        if path == "/health":
            self.answer_from_database("INSERT INTO health VALUES (host(inet_server_addr()), clock_timestamp()) ON CONFLICT (server) "
                                      "DO UPDATE SET checked_at = excluded.checked_at RETURNING server", (),
                                      lambda rows: {"healthy": True, "database": rows[0][0], "site": self.site})
        elif path == "/count":
            self.answer_from_database("SELECT count(*) FROM ledger", (), lambda rows: {"count": rows[0][0], "site": self.site})
        elif path == "/requests":
            self.answer(200, Handler.arrived)
        else:
            self.answer(404, {"error": "no such path"})

    def answer_from_database(self, sql: str, values: tuple, describe) -> None:
        try:
            rows = self.pool.run(sql, values)
        except psycopg2.Error as error:
            self.answer(503, {"error": str(error).strip(), "sqlstate": error.pgcode, "site": self.site})
            return
        self.answer(200, describe(rows))

    def answer(self, code: int, content: dict | int) -> None:
        body = json.dumps(content) + "\n"
        head = f"HTTP/1.1 {code} {HTTPStatus(code).phrase}\r\nContent-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n"
        self.wfile.write((head + body).encode())


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True
    request_queue_size = 64

    def handle_error(self, request, client_address) -> None:
        pass  # a connection that broke; the client counts it


def end_with(pid: int) -> None:
    """Ends this process when the lab ends. The lab is not its parent, so it gets no parent-death signal."""
    handle = os.pidfd_open(pid)
    select.select([handle], [], [])
    os._exit(0)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--config", type=Path, required=True)
    config = json.loads(parser.parse_args().config.read_text(encoding="utf-8"))
    threading.Thread(target=end_with, args=(config["lab_pid"],), daemon=True).start()
    Handler.pool = Pool(config["database"])
    Handler.site = config["site"]
    Server((config["listen"], config["port"]), Handler).serve_forever()


if __name__ == "__main__":
    main()
