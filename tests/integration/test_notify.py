"""The action notify: a real SMTP server, a hook, and stand-ins for PagerDuty and Statuspage."""
from __future__ import annotations

import asyncio
import email
import json
import os
import socket
import subprocess
import tempfile
import threading
import unittest
import warnings
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from socketserver import BaseRequestHandler, UDPServer
from unittest import mock

from aiosmtpd.controller import Controller
from aiosmtpd.smtp import AuthResult

from emulators import free_port
from fake_receivers import KEY, Receivers

BUILD = Path(os.environ["COORD_BUILD"])
HOOK = "/services/T0001/the-secret-path"
TEXT = "{service} is served from {site}.\n.It was operation {operation}, epoch {epoch}, at {time}. Ünsere Seite: https://status.example.org"
SAID = r"app is served from site-b\.\n\.It was operation 0, epoch 5, at \d{4}-\d\d-\d\d \d\d:\d\d UTC\. Ünsere Seite: https://status\.example\.org"
MAIL = {"recipients": ["ops@example.org", "boss@example.org"], "from": "coord@example.org"}


class Hook(BaseHTTPRequestHandler):
    heard: list[tuple[str, str]] = []
    status = 200

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        Hook.heard.append((self.path, json.loads(body)["text"]))
        self.send_response(Hook.status)
        self.end_headers()

    def log_message(self, *_: object) -> None:
        pass


class EveryNameIsHere(BaseRequestHandler):
    def handle(self) -> None:
        query, line = self.request
        question = query[12:query.index(0, 12) + 5]
        count = int(question[-3] == 1)  # of type A
        answer = bytes.fromhex("c00c 0001 0001 00000001 0004 7f000001")
        line.sendto(query[:2] + bytes.fromhex(f"8180 0001 000{count} 0000 0000") + question + count * answer, self.client_address)


class Mailbox:
    def __init__(self) -> None:
        self.got: list[tuple[str, list[str], email.message.Message]] = []

    async def handle_RCPT(self, _server: object, _session: object, envelope: object, address: str, _options: object) -> str:
        if address.startswith("nobody"):
            return "550 no such user"
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, _server: object, _session: object, envelope: object) -> str:
        if envelope.mail_from.startswith("unverified"):
            return "554 Message rejected: Email address is not verified"
        self.got.append((envelope.mail_from, envelope.rcpt_tos, email.message_from_bytes(envelope.original_content)))
        return "250 OK"


class SlowMailbox:
    """Answers the end of a mail, and QUIT, only when two senders have come so far. The first one waits in vain if it blocks the loop of both."""

    def __init__(self) -> None:
        self.both = {"DATA": asyncio.Barrier(2), "QUIT": asyncio.Barrier(2)}

    async def handle_DATA(self, *_: object) -> str:
        await self.both["DATA"].wait()
        return "250 OK"

    async def handle_QUIT(self, *_: object) -> str:
        await self.both["QUIT"].wait()
        return "221 Bye"


class Notify(unittest.TestCase):
    address = "192.0.2.2"

    def setUp(self) -> None:
        self.directory = tempfile.TemporaryDirectory(prefix="coord-notify-")
        self.addCleanup(self.directory.cleanup)

    def do(self, url: str, action: str = "notify", steps: int = 1, **keys: object) -> tuple[bool, str]:
        secret = Path(self.directory.name) / "url"
        secret.write_text(url + "\n", encoding="utf-8")
        secret.chmod(0o600)
        keys = {"to": "there", "text": TEXT, **keys} if action == "notify" else {"url": url, **keys}
        done = subprocess.run([str(BUILD / "tests/run_action"), action, json.dumps([keys] * steps), "site-b", self.address, "5", "there",
                               f"file:{secret}"], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True, timeout=60, check=False)
        self.assertNotIn("secret", done.stdout)
        return done.returncode == 0, done.stdout.strip()

    def mail_server(self, kind: type = Mailbox, **options: object) -> tuple[Mailbox, int]:
        box = kind()
        controller = Controller(box, hostname="127.0.0.1", port=free_port(), **options)
        controller.start()
        self.addCleanup(controller.stop)
        return box, controller.port

    def test_a_hook_hears_the_text_filled_in(self) -> None:
        server = HTTPServer(("127.0.0.1", 0), Hook)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        url = f"http://127.0.0.1:{server.server_port}{HOOK}"
        self.assertEqual(self.do(url), (True, "there has taken the message"))
        self.assertEqual(Hook.heard[0][0], HOOK)
        self.assertRegex(Hook.heard[0][1], f"^{SAID}$")
        Hook.status = 404
        self.assertEqual(self.do(url), (False, "there does not take the message: status 404"))
        done, said = self.do(url.replace(str(server.server_port), str(free_port())))
        self.assertFalse(done)
        self.assertRegex(said, "^there does not take the message: POST http://127.0.0.1:.*(refused|connect)")

    def receivers(self) -> Receivers:
        receivers = Receivers()
        self.addCleanup(receivers.close)
        return receivers

    def test_a_web_hook_is_signed(self) -> None:
        there = self.receivers()
        self.assertTrue(self.do(there.secret("webhook"), kind="webhook")[0])
        self.assertRegex(there.signed[0]["text"], f"^{SAID}$")
        self.assertEqual((there.signed[0]["service"], there.signed[0]["resolved"]), ("app", False))

    def test_a_wrong_or_missing_key_is_a_failure_that_does_not_repeat_it(self) -> None:
        there = self.receivers()
        for kind in ("webhook", "pagerduty", "statuspage"):
            self.assertEqual(self.do(there.secret(kind) + "x", kind=kind), (False, "there does not take the message: status 401"))
            self.assertIn("a URL, a blank and the key", self.do(there.secret(kind).replace(f" {KEY}", ""), kind=kind)[1])

    def test_a_blank_behind_the_key_is_no_part_of_it(self) -> None:
        self.assertTrue(self.do(self.receivers().secret("pagerduty") + " ", kind="pagerduty")[0])

    def test_a_password_that_is_not_escaped_is_not_taken_for_the_host(self) -> None:
        for sign in "#?/":
            said = self.do(f"smtp://coord:top@hidden{sign}x@127.0.0.1:1", **MAIL)[1]
            self.assertIn("the URL is not usable", said)
            self.assertNotIn("hidden", said)
            self.assertIn("the URL is not usable", self.do(f"http://coord:top@hidden{sign}x@127.0.0.1:1/")[1])

    def test_one_incident_is_opened_and_resolved_however_often_it_is_tried(self) -> None:
        there = self.receivers()
        there.incidents += [{"id": str(number), "name": "Somebody else's", "status": "investigating"} for number in range(100)]  # more than one page
        for resolves, alert, status, component in ((False, "trigger", "identified", "major_outage"), (True, "resolve", "resolved", "operational")):
            for _ in range(2):
                self.assertTrue(self.do(there.secret("pagerduty"), kind="pagerduty", subject="Breach", resolves=resolves)[0])
                self.assertTrue(self.do(there.secret("statuspage"), kind="statuspage", subject="Breach", component="8kbf", resolves=resolves)[0])
            self.assertEqual(there.alerts, {"Breach": alert})
            self.assertEqual([one["status"] for one in there.incidents], ["investigating"] * 100 + [status])
            self.assertEqual(there.incidents[100]["components"], {"8kbf": component})

    def test_an_incident_whose_answer_is_lost_is_not_opened_twice(self) -> None:
        """libcurl sends a request again by itself when a connection that it has used before ends without an answer."""
        there = self.receivers()
        there.hangs_up = 1
        for _ in range(2):
            done = self.do(there.secret("statuspage"), kind="statuspage", subject="Breach")[0]
        self.assertEqual((done, len(there.incidents)), (True, 1))

    def test_an_incident_that_was_opened_twice_is_resolved_twice(self) -> None:
        there = self.receivers()
        there.incidents += [{"id": str(number), "name": name, "status": "identified"} for number, name in enumerate(("Breach", "Somebody else's", "Breach"))]
        self.assertTrue(self.do(there.secret("statuspage"), kind="statuspage", subject="Breach", resolves=True)[0])
        self.assertEqual([one["status"] for one in there.incidents], ["resolved", "identified", "resolved"])

    def test_an_incident_that_moves_to_a_page_that_was_read_is_resolved(self) -> None:
        there = self.receivers()
        there.incidents += [{"id": str(number), "name": f"Breach {number}", "status": "identified"} for number in range(26)]
        there.after_a_page = lambda: there.incidents[0].update(status="resolved")
        self.assertTrue(self.do(there.secret("statuspage"), kind="statuspage", subject="Breach 25", resolves=True)[0])
        self.assertEqual(there.incidents[25]["status"], "resolved")

    def test_incidents_with_many_updates_are_read_in_smaller_pages(self) -> None:
        there = self.receivers()
        updates = [{"body": "still down " * 80}] * 70  # five such incidents do not fit in one answer
        there.incidents += [{"id": str(number), "name": f"Breach {number}", "status": "identified", "incident_updates": updates} for number in range(7)]
        self.assertTrue(self.do(there.secret("statuspage"), kind="statuspage", subject="Breach 6", resolves=True)[0])
        self.assertEqual([one["status"] for one in there.incidents], ["identified"] * 6 + ["resolved"])
        there.incidents[0]["incident_updates"] = updates * 5
        self.assertIn("too many updates to be read: resolve that one by hand", self.do(there.secret("statuspage"), kind="statuspage", subject="Breach 5")[1])

    def test_a_corrected_message_is_no_repetition(self) -> None:
        there = self.receivers()
        for keys in ({}, {}, {"text": "Sorry"}, {"subject": "Sorry"}, {"resolves": True}):
            self.assertTrue(self.do(there.secret("webhook"), kind="webhook", **keys)[0])
        ids = [message["id"] for message in there.signed]
        self.assertEqual((ids[0], len(set(ids))), (ids[1], 4))

    def test_a_throttled_message_costs_no_attempt(self) -> None:
        there = self.receivers()
        there.throttles = 1
        self.assertEqual(self.do(there.secret("plain")), (True, "there has taken the message"))
        self.assertEqual(len(there.chat), 1)

    def test_a_mail_comes_whole_and_twice_as_the_same(self) -> None:
        box, port = self.mail_server(auth_required=True, auth_require_tls=False,
                                     authenticator=lambda _s, _n, _e, _m, data: AuthResult(success=(data.login, data.password) == (b"coord", b"top secret"), handled=False))
        url = f"smtp://coord:top%20secret@127.0.0.1:{port}"
        for _ in range(2):
            self.assertEqual(self.do(url, subject="Restored: {service}", **MAIL), (True, "there has taken the message"))
        for sender, recipients, message in box.got:
            self.assertEqual((sender, recipients), (MAIL["from"], MAIL["recipients"]))
            self.assertEqual((message["Subject"], message["To"]), ("Restored: app", "<ops@example.org>, <boss@example.org>"))
            self.assertRegex(message.get_payload(decode=True).decode().replace("\r\n", "\n"), f"^{SAID}\n$")
        self.assertEqual(box.got[0][2]["Message-ID"], box.got[1][2]["Message-ID"])
        self.assertIn("denied", self.do(url.replace("top", "no"), **MAIL)[1])
        self.assertEqual(len(box.got), 2)
        self.assertTrue(self.do(url, text="a\r.\rRSET", **MAIL)[0])
        self.assertEqual(box.got[2][2].get_payload(), "a . RSET\r\n")

    def test_a_long_line_of_a_mail_is_broken_at_a_blank(self) -> None:
        box, port = self.mail_server()
        self.assertTrue(self.do(f"smtp://127.0.0.1:{port}", text="{time} " * 52, **MAIL)[0])
        lines = box.got[0][2].get_payload().splitlines()
        self.assertEqual((len(lines), " ".join(lines).count("UTC")), (2, 52))

    def test_a_slow_mail_server_does_not_block_the_loop(self) -> None:
        _, port = self.mail_server(SlowMailbox)
        self.assertEqual(self.do(f"smtp://127.0.0.1:{port}", steps=2, **MAIL), (True, "there has taken the message\nthere has taken the message"))

    @mock.patch.dict(os.environ, CHECK_WITH_PRIMARY="site-a")
    def test_a_check_reaches_the_receiver_and_sends_nothing(self) -> None:
        there, nobody = self.receivers(), f"http://127.0.0.1:{free_port()}/hook"
        box, port = self.mail_server(auth_require_tls=False, authenticator=lambda *one: AuthResult(success=one[-1].password == b"right", handled=False))
        for kind in ("plain", "webhook", "pagerduty", "statuspage"):
            self.assertEqual(self.do(there.secret(kind), kind=kind), (True, "there answers; no message was sent"))
        self.assertTrue(self.do(there.secret("plain") + "?now", "http", method="POST", body='{"text": "x"}')[0])
        self.assertEqual({line for line, _ in there.requests}, {"HEAD /", "GET /v1/pages/p1/incidents/unresolved?page=1&per_page=25"})
        self.assertEqual([self.do(f"smtp://coord:{word}@127.0.0.1:{port}", **MAIL)[0] for word in ("right", "wrong")], [True, False])
        self.assertEqual(box.got, [])
        _, strict = self.mail_server(auth_required=True, auth_require_tls=True)  # it offers no login, so libcurl tries none
        self.assertIn("530", self.do(f"smtp://coord:right@127.0.0.1:{strict}", **MAIL)[1])
        balancer = self.enterContext(socket.create_server(("127.0.0.1", 0)))  # with no server behind it
        threading.Thread(target=lambda: [balancer.accept()[0].close() for _ in range(2)], daemon=True).start()
        self.assertEqual([self.do(f"{scheme}://127.0.0.1:{balancer.getsockname()[1]}/", "http")[0] for scheme in ("http", "https")], [True, True])
        self.assertFalse(self.do(there.secret("statuspage") + "x", kind="statuspage")[0])
        for there.proxy_says, passes in (((301, b""), False), ((200, b"<html>"), False), ((429, b""), True), ((503, b""), True)):
            self.assertEqual(self.do(there.secret("statuspage"), kind="statuspage")[0], passes, there.proxy_says)
        self.assertFalse(self.do(nobody)[0])
        self.assertEqual([self.do(nobody, "http", **keys)[0] for keys in ({}, {"method": "POST"}, {"method": "POST", "unchecked": True})], [True, False, True])

    def test_a_check_fails_while_no_resolver_answers(self) -> None:
        silent = self.enterContext(socket.socket(type=socket.SOCK_DGRAM))
        silent.bind(("127.0.0.1", 0))
        for port, said in ((silent.getsockname()[1], "no answer from this host's resolvers"), (1, "name 'app.example.org'")):
            with mock.patch.dict(os.environ, RUN_ACTION_CHECK=f"127.0.0.1:{port}"):
                self.assertIn(said, self.do("http://app.example.org/", "http", faster_than="300ms")[1])

    def test_a_request_has_the_same_key_until_it_is_corrected(self) -> None:
        there = self.receivers()
        for text in "xxy":
            self.do(there.secret("plain"), "http", method="POST", body=f'{{"text": "{text}"}}')
        first, repeated, corrected = (key for _, key in there.requests)
        self.assertRegex(first, r'^"app\.0\.\.site-b\.\w{8}"$')
        self.assertEqual(repeated, first)
        self.assertNotEqual(corrected, first)

    def test_a_request_for_a_site_without_an_address_goes_to_no_other_site(self) -> None:
        there = self.receivers()
        self.address = ""
        self.assertEqual(self.do(there.secret("plain"), "http", method="POST", body='{"text": "x"}', at_site=True),
                         (False, "`at_site` needs the `address` of site-b: add it in the services file"))

    def test_what_the_mail_server_says_is_the_reason(self) -> None:
        _, port = self.mail_server()
        self.assertIn("550", self.do(f"smtp://127.0.0.1:{port}", **{**MAIL, "recipients": ["nobody@example.org"]})[1])
        self.assertIn("the server said: 554 Message rejected: Email", self.do(f"smtp://127.0.0.1:{port}", **{**MAIL, "from": "unverified@example.org"})[1])
        self.assertIn("expected http or https", self.do(f"smtp://127.0.0.1:{port}")[1])

    def test_but_not_its_words_on_a_login(self) -> None:
        _, port = self.mail_server(auth_require_tls=False, authenticator=lambda *one: AuthResult(
            success=False, handled=False, message=f"535 what is {one[-1].password.decode()}"))
        self.assertRegex(self.do(f"smtp://coord:hunter2@127.0.0.1:{port}", **MAIL)[1], "the server said: 535$")

    def test_a_refused_recipient_is_named_and_the_others_get_the_mail(self) -> None:
        box, port = self.mail_server()
        self.assertEqual(self.do(f"smtp://127.0.0.1:{port}", **{**MAIL, "recipients": ["nobody@example.org", "ops@example.org", "nobody2@example.org"]}),
                         (True, "there has taken the message, but not for nobody@example.org (550), nobody2@example.org (550)"))
        self.assertEqual([recipients for _, recipients, _ in box.got], [["ops@example.org"]])

    def test_beyond_this_host_nothing_is_said_without_tls(self) -> None:
        box, port = self.mail_server()
        names = self.enterContext(UDPServer(("127.0.0.1", 0), EveryNameIsHere))
        threading.Thread(target=names.serve_forever, daemon=True).start()
        self.addCleanup(names.shutdown)
        self.enterContext(mock.patch.dict(os.environ, RESOLVER=f"127.0.0.1:{names.server_address[1]}"))
        for host in ("0.0.0.0", "127.mail.test"):  # both reach this host, but neither looks like a loopback address
            done, said = self.do(f"smtp://coord:top%20secret@{host}:{port}", **MAIL)
            self.assertFalse(done)
            self.assertRegex(said, "STARTTLS|SSL")
        self.assertEqual(box.got, [])


if __name__ == "__main__":
    warnings.simplefilter("ignore")  # of the server: a password without TLS, on this host
    unittest.main()
