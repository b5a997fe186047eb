"""A chat, a signed web hook, PagerDuty's Events API v2 and the incidents of Statuspage, as their makers describe them. None of them publishes a server for tests."""
from __future__ import annotations

import hmac
import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

KEY = "the-secret-key"
PATHS = {"plain": "/chat", "webhook": "/hook", "pagerduty": "/v2/enqueue", "statuspage": "/v1/pages/p1"}
INCIDENTS = PATHS["statuspage"] + "/incidents"


class Receivers(ThreadingHTTPServer):
    daemon_threads = True

    def __init__(self, address: str = "127.0.0.1") -> None:
        super().__init__((address, 0), Handler)
        self.requests: list[tuple[str, str | None]] = []  # each with its Idempotency-Key
        self.chat: list[str] = []
        self.signed: list[dict] = []
        self.alerts: dict[str, str] = {}  # the last action for each key
        self.incidents: list[dict] = []
        self.pagerduty_is_down = False
        self.hangs_up = 0  # so many POSTs are taken and not answered
        self.throttles = 0  # so many requests
        self.proxy_says: tuple[int, bytes] | None = None  # in place of every answer
        self.after_a_page = lambda: None
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def close(self) -> None:
        self.shutdown()
        self.server_close()

    def secret(self, kind: str) -> str:
        return f"http://{self.server_address[0]}:{self.server_port}{PATHS[kind]}" + ("" if kind == "plain" else f" {KEY}")


class Handler(BaseHTTPRequestHandler):
    server: Receivers
    protocol_version = "HTTP/1.1"  # connections are kept

    def log_message(self, *_: object) -> None:
        pass

    def do_GET(self) -> None:
        self.server.requests.append((f"{self.command} {self.path}", self.headers["Idempotency-Key"]))
        raw = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        code, answer = self.take(raw, json.loads(raw or "{}"))
        if self.command == "POST" and self.server.hangs_up > 0:
            self.server.hangs_up -= 1
            self.close_connection = True
            return
        code, body = self.server.proxy_says or (code, json.dumps(answer).encode())
        self.send_response(code)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(b"" if self.command == "HEAD" else body)

    do_HEAD = do_POST = do_PATCH = do_GET

    def take(self, raw: bytes, body: dict) -> tuple[int, object]:
        if self.server.throttles > 0:
            self.server.throttles -= 1
            return 429, {}
        if self.path == PATHS["plain"]:
            self.server.chat.append(body["text"])
            return 200, {}
        if self.path == PATHS["webhook"] and self.headers["X-Coord-Signature-256"] == "sha256=" + hmac.new(KEY.encode(), raw, "sha256").hexdigest():
            self.server.signed.append(body)
            return 200, {}
        if self.path == PATHS["pagerduty"] and body["routing_key"] == KEY:
            if self.server.pagerduty_is_down:
                return 503, {}
            assert 0 < len(body["payload"]["summary"]) <= 1024 and body["payload"]["source"] and body["payload"]["severity"] and body["dedup_key"], body
            self.server.alerts[body["dedup_key"]] = body["event_action"]
            return 202, {}
        if self.headers["Authorization"] == f"OAuth {KEY}":
            return self.status_page(body)
        return 401, {"error": f"expected {KEY}"}

    def status_page(self, body: dict) -> tuple[int, object]:
        incidents = self.server.incidents
        path, _, query = self.path.partition("?")
        if (self.command, path) == ("GET", f"{INCIDENTS}/unresolved"):
            asked = {"page": "1", "per_page": "100", **dict(pair.split("=") for pair in query.split("&") if pair)}
            size = int(asked["per_page"])
            page = [one for one in incidents if one["status"] != "resolved"][(int(asked["page"]) - 1) * size:][:size]
            self.server.after_a_page()
            return 200, page
        if (self.command, self.path) == ("POST", INCIDENTS):
            incidents.append({"id": str(len(incidents)), **body["incident"]})
            return 201, incidents[-1]
        for one in incidents:
            if (self.command, self.path) == ("PATCH", f"{INCIDENTS}/{one['id']}"):
                one.update(body["incident"])
                return 200, one
        return 404, {}
