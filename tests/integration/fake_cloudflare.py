"""Cloudflare's DNS records, as far as coord uses them: nobody else offers an emulator. The official client of test_cloudflare.py speaks with it, too.

What it must do as Cloudflare does: an id is given once; a batch is carried out whole or not at all, deletes first; a second record with the same content is refused.
"""
from __future__ import annotations

import copy
import json
import threading
import uuid
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs, urlsplit

TOKEN = "v1.0-coord-test-token-of-forty-characters"
ADDRESSES = {"A", "AAAA", "CNAME"}


class Refused(Exception):
    def __init__(self, code: int, message: str, status: int = 400) -> None:
        super().__init__(message)
        self.answer = {"success": False, "errors": [{"code": code, "message": message}], "messages": [], "result": None}
        self.status = status


class Zone:
    def __init__(self) -> None:
        self.id = uuid.uuid4().hex
        self.name, self.status = "example.org", "active"
        self.records: dict[str, dict[str, object]] = {}
        self.lock = threading.Lock()
        self.batches: list[dict[str, object]] = []
        self.swallow = False  # true: the next batch gets no answer
        self.before_batch = lambda: None  # lets another writer come first
        self.after_list = lambda: None

    def find(self, id: object) -> dict[str, object]:
        if id not in self.records:
            raise Refused(81044, "Record does not exist.", 404)
        return self.records[str(id)]

    def check(self, one: dict[str, object]) -> None:
        if one["ttl"] != 1 and not 60 <= int(str(one["ttl"])) <= 86400:
            raise Refused(9021, "Invalid TTL. Must be between 60 and 86400 seconds, or 1 for Automatic.")
        for other in self.records.values():
            if other["id"] == one["id"] or other["name"] != one["name"]:
                continue
            if (other["type"], other["content"]) == (one["type"], one["content"]):
                raise Refused(81058, "An identical record already exists.")
            if "CNAME" in (other["type"], one["type"]) and {other["type"], one["type"]} <= ADDRESSES:
                raise Refused(81053, "An A, AAAA, or CNAME record with that host already exists.")

    def post(self, one: dict[str, object]) -> dict[str, object]:
        made = {"proxied": False, "ttl": 1, "comment": None, "tags": [], **one, "id": uuid.uuid4().hex}
        self.check(made)
        self.records[str(made["id"])] = made
        return made

    def patch(self, one: dict[str, object]) -> dict[str, object]:
        there = self.find(one["id"])
        there.update(one)
        self.check(there)
        return there

    def delete(self, one: dict[str, object]) -> dict[str, object]:
        self.find(one["id"])
        return self.records.pop(str(one["id"]))

    def batch(self, wanted: dict[str, list[dict[str, object]]]) -> dict[str, object]:
        before = copy.deepcopy(self.records)
        try:
            return {kind: [do(one) for one in wanted.get(kind) or []]
                    for kind, do in (("deletes", self.delete), ("patches", self.patch), ("posts", self.post))}
        except Refused:
            self.records = before
            raise


class Fake(ThreadingHTTPServer):
    daemon_threads = True

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.zones: dict[str, Zone] = {}
        self.url = f"http://127.0.0.1:{self.server_address[1]}/client/v4"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def zone(self) -> Zone:
        made = Zone()
        self.zones[made.id] = made
        return made


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: Fake

    def answer(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", "0")))
        status, swallow = 200, False
        try:
            if self.headers.get("Authorization") != f"Bearer {TOKEN}":
                raise Refused(10000, "Authentication error", 403)
            where = urlsplit(self.path)
            parts = where.path.split("/")[3:]
            zone = self.server.zones.get(parts[1])
            if zone is None:
                raise Refused(7003, f"Could not route to {where.path}, perhaps your object identifier is invalid?", 404)
            if not parts[2:]:
                result = {"id": zone.id, "name": zone.name, "status": zone.status}
            elif parts[2:] == ["dns_records", "batch"]:
                zone.before_batch()
                with zone.lock:
                    zone.batches.append(json.loads(body))
                    result = zone.batch(json.loads(body))
                    swallow, zone.swallow = zone.swallow, False
            elif self.command == "POST":
                with zone.lock:
                    result = zone.post(json.loads(body))
            else:
                result = self.list(zone, parse_qs(where.query))
                zone.after_list()
            answer = {"success": True, "errors": [], "messages": [], "result": result}
            if isinstance(result, list):
                answer["result_info"] = {"page": 1, "per_page": 100, "count": len(result), "total_count": len(result), "total_pages": 1}
        except Refused as refused:
            answer, status = refused.answer, refused.status
        if swallow:
            self.close_connection = True
            return
        content = json.dumps(answer).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        self.wfile.write(content)

    @staticmethod
    def list(zone: Zone, query: dict[str, list[str]]) -> list[dict[str, object]]:
        name = query.get("name", query.get("name.exact", [None]))[0]
        with zone.lock:
            return [dict(one) for one in zone.records.values() if name in (None, one["name"])] if query.get("page", ["1"]) == ["1"] else []

    do_GET = do_POST = answer

    def log_message(self, *_: object) -> None:
        pass
