"""The action cloudflare against a fake of ours (fake_cloudflare.py), which Cloudflare's official client reads and writes as well."""
from __future__ import annotations

import json
import os
import subprocess
import tempfile
import time
import unittest
from pathlib import Path
from unittest import mock

from emulators import inside
from fake_cloudflare import TOKEN, Fake

BUILD = Path(os.environ["COORD_BUILD"])
NAME, MARK = "app.example.org", "_coord.app.example.org"
ALWAYS = '"coord moves this name: change it here only by hand"'
ADDRESSES = {"site-a": "192.0.2.1", "site-b": "192.0.2.2"}
ROUNDS = 8


class Cloudflare(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        import cloudflare  # of the emulators' environment
        cls.directory = tempfile.TemporaryDirectory(prefix="coord-cloudflare-")
        cls.fake = Fake()
        cls.official = cloudflare.Cloudflare(api_token=TOKEN, base_url=cls.fake.url, max_retries=0)
        cls.refused = cloudflare.APIStatusError

    @classmethod
    def tearDownClass(cls) -> None:
        cls.fake.shutdown()
        cls.fake.server_close()
        cls.directory.cleanup()

    def setUp(self) -> None:
        self.zone = self.fake.zone()

    def begin(self, site: str, epoch: int, token: str = TOKEN, steps: int = 1, attempts: int = 1, **more: object) -> subprocess.Popen[str]:
        secret = Path(self.directory.name) / f"token-{site}-{epoch}"
        secret.write_text(token + "\n", encoding="utf-8")
        secret.chmod(0o600)
        keys = {"zone": self.zone.id, "name": NAME, "token": "cloudflare", "endpoint": self.fake.url, **more}
        return subprocess.Popen([str(BUILD / "tests/run_action"), "cloudflare", json.dumps([keys] * steps), site, ADDRESSES[site], str(epoch), "cloudflare",
                                 f"file:{secret}", str(attempts)], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True)

    def point_at(self, site: str, epoch: int, **more: object) -> tuple[bool, str]:
        process = self.begin(site, epoch, **more)
        said = process.communicate(timeout=30)[0].strip()
        return process.returncode == 0, said

    def make(self, **record: object) -> str:
        return self.official.dns.records.create(zone_id=self.zone.id, **{"name": NAME, "type": "A", "ttl": 300, **record}).id

    def there(self) -> tuple[list[str], list[str]]:
        """(addresses, texts beside the one that never changes), as the official client reads them."""
        found = list(self.official.dns.records.list(zone_id=self.zone.id))
        texts = [one.content for one in found if one.name == MARK and one.type == "TXT"]
        if texts:
            texts.remove(ALWAYS)
        return [one.content for one in found if one.name == NAME and one.type in ("A", "AAAA", "CNAME")], texts

    def assert_published(self, site: str, epoch: int, said: object = None) -> None:
        self.assertEqual(self.there(), ([ADDRESSES[site]], [f'"epoch={epoch} service=app site={site}"']), said)

    def test_a_later_attempt_waits_longer_for_an_answer(self) -> None:
        self.zone.before_batch = lambda: time.sleep(4.5)
        with mock.patch.dict(os.environ, ATTEMPT="3"):
            self.assertTrue(*self.point_at("site-b", 2))
        self.assert_published("site-b", 2)

    def test_a_teardown_removes_only_what_a_drill_has_written(self) -> None:
        teardown = mock.patch.dict(os.environ, DRILL_TEARDOWN="1")
        self.make(type="A", content="192.0.2.9")
        with teardown:
            self.assertTrue(self.point_at("site-b", 5)[0])
        self.assertEqual(self.there(), (["192.0.2.9"], []))
        self.assertTrue(self.point_at("site-b", 5)[0])
        with teardown:
            self.assertFalse(self.point_at("site-b", 4)[0])
            for _ in range(2):
                self.assertEqual(self.point_at("site-b", 5), (True, "no record of the drill is left at app.example.org"))
        self.assertEqual(self.there(), ([], []))

    def test_the_regular_check_only_reads_and_finds_a_wrong_token(self) -> None:
        self.assertTrue(self.point_at("site-a", 4)[0])
        with mock.patch.dict(os.environ, RUN_ACTION_CHECK="127.0.0.1:53"):
            self.assertEqual(self.point_at("site-b", 5), (True, "nothing is in the way"))
            self.assertRegex(self.point_at("site-b", 5, token="wrong")[1], "^Cloudflare answers 40")
        self.assert_published("site-a", 4)

    def test_the_checks_of_many_services_leave_most_of_the_rate_limit_to_the_steps(self) -> None:
        before = time.monotonic()
        with mock.patch.dict(os.environ, RUN_ACTION_CHECK="127.0.0.1:53", DEADLINE_MS="8000"):  # the last one waits for longer than that
            self.assertEqual(self.point_at("site-b", 5, steps=3), (True, "\n".join(["nothing is in the way"] * 3)))
        self.assertGreater(time.monotonic() - before, 8.9)

    def test_steps_that_keep_being_refused_take_turns(self) -> None:
        before = time.monotonic()
        with mock.patch.dict(os.environ, ATTEMPT="4"):
            self.assertEqual(self.point_at("site-b", 5, steps=2, attempts=2, ttl=30)[1].count("9021 Invalid TTL"), 4)
        self.assertGreater(time.monotonic() - before, 2.9)

    def test_a_check_creates_no_sentinel(self) -> None:
        with mock.patch.dict(os.environ, CHECK_WITH_PRIMARY="site-a"):
            self.assertEqual(self.point_at("site-b", 5), (True, "this host could write the sentinel of app.example.org"))
            self.assertFalse(self.point_at("site-b", 5, token="wrong")[0])
        self.assertEqual(self.there(), ([], []))

    def test_a_check_writes_the_sentinel_alone(self) -> None:
        self.assertTrue(self.point_at("site-a", 4)[0])
        self.make(type="AAAA", content="100::")
        with mock.patch.dict(os.environ, CHECK_WITH_PRIMARY="site-a"):
            for _ in range(2):
                self.assertEqual(self.point_at("site-b", 5), (True, "this host could write the sentinel of app.example.org"))
            self.assertFalse(self.point_at("site-b", 5, token="wrong")[0])
            self.assertFalse(self.point_at("site-b", 3)[0])
        self.assertEqual(self.there(), (["192.0.2.1", "100::"], ['"epoch=4 service=app site=site-a"']))

    def test_a_newer_epoch_moves_the_name_and_an_older_one_is_refused(self) -> None:
        self.assertEqual(self.point_at("site-b", 5), (True, "app.example.org is 192.0.2.2 at Cloudflare, epoch 5"))
        self.assert_published("site-b", 5)
        self.assertIn("(it was so already)", self.point_at("site-b", 5)[1])
        self.assertEqual(self.point_at("site-a", 4), (False, "_coord.app.example.org: left alone: epoch 5 of site-b is published; epoch 4 is over"))
        self.assertTrue(self.point_at("site-a", 6, name=NAME + ".")[0])
        self.assert_published("site-a", 6)

    def test_the_address_record_stays_what_it_is_and_others_at_the_name_go(self) -> None:
        mail = self.make(type="TXT", content='"v=spf1 -all"')
        kept = self.make(content="198.51.100.7", proxied=True, ttl=1, comment="of another tool")
        self.make(content="198.51.100.8")
        self.make(type="AAAA", content="2001:db8::8")
        other = self.make(name="web" + NAME, content="198.51.100.9")
        self.assertTrue(self.point_at("site-b", 2)[0])
        self.assert_published("site-b", 2)
        record = self.zone.records[kept]
        self.assertEqual((record["proxied"], record["ttl"], record["comment"]), (True, 1, "of another tool"))
        self.assertTrue({mail, other} <= self.zone.records.keys())
        self.setUp()
        self.make(type="CNAME", content="old.example.org", proxied=True, ttl=1)
        self.assertTrue(self.point_at("site-b", 2)[0])
        self.assert_published("site-b", 2)
        self.assertEqual([one["proxied"] for one in self.zone.records.values() if one["name"] == NAME], [True])

    def test_a_proxied_name_moves_with_a_ttl_that_the_zone_would_refuse(self) -> None:
        self.make(content="198.51.100.7", proxied=True, ttl=1)
        self.assertTrue(self.point_at("site-b", 2, ttl=30)[0])
        self.assert_published("site-b", 2)

    def test_the_check_finds_a_record_that_cloudflare_manages(self) -> None:
        self.zone.records[self.make(type="AAAA", content="100::")]["meta"] = {"read_only": True}
        with mock.patch.dict(os.environ, RUN_ACTION_CHECK="127.0.0.1:53"):
            self.assertIn("has a read-only record", self.point_at("site-b", 2)[1])

    @mock.patch.dict(os.environ, RUN_ACTION_CHECK="127.0.0.1:53")
    def test_the_check_finds_a_zone_that_no_client_asks(self) -> None:
        self.zone.status = "pending"
        seen = self.official.zones.get(zone_id=self.zone.id)
        self.assertEqual((seen.name, seen.status), ("example.org", "pending"))
        self.assertIn("the zone is pending", self.point_at("site-b", 2)[1])
        self.zone.status = "active"
        for self.zone.name, passes in (("ample.org", False), ("example.com", False), (NAME, True)):
            self.assertEqual(self.point_at("site-b", 2)[0], passes, self.zone.name)
        self.zone.name = "bücher.example"
        self.assertTrue(*self.point_at("site-b", 2, name="app.xn--bcher-kva.example"))

    @mock.patch.dict(os.environ, CHECK_WITH_PRIMARY="site-a")
    def test_a_check_drill_finds_the_same(self) -> None:
        record = self.make(type="AAAA", content="100::")
        self.assertTrue(*self.point_at("site-b", 2))
        self.zone.records[record]["meta"] = {"read_only": True}
        self.assertIn("has a read-only record", self.point_at("site-b", 2)[1])
        self.zone.status = "moved"
        self.assertIn("the zone is moved", self.point_at("site-b", 2)[1])

    def test_a_change_in_the_zone_of_another_domain_is_no_success(self) -> None:
        post = self.zone.post
        self.zone.post = lambda one: post({**one, "name": f"{one['name']}.example.com"})
        self.assertIn(f"another domain's: correct it, and delete {NAME}.example.com", self.point_at("site-b", 2)[1])

    def test_a_ttl_that_somebody_changed_is_set_again(self) -> None:
        self.assertTrue(self.point_at("site-b", 2)[0])
        record = next(one for one in self.zone.records.values() if one["type"] == "A")
        record["ttl"] = 3600
        self.assertNotIn("so already", self.point_at("site-b", 2)[1])
        self.assertEqual(record["id"], next(one["id"] for one in self.zone.records.values() if one["type"] == "A" and one["ttl"] == 60))

    def test_a_text_of_somebody_else_is_not_replaced(self) -> None:
        self.make(name=MARK, type="TXT", content='"mine"')
        self.assertEqual(self.point_at("site-b", 2), (
            False, "_coord.app.example.org: holds 'mine', which is not ours; remove it by hand if coord is to manage the name"))
        self.assertEqual(self.zone.batches, [])

    def test_what_cloudflare_refuses_is_told_in_its_words(self) -> None:
        self.assertEqual(self.point_at("site-b", 2, token="wrong"), (False, "Cloudflare answers 403: 10000 Authentication error"))
        self.assertIn("Cloudflare answers 404: 7003 Could not route to", self.point_at("site-b", 2, zone="0" * 32)[1])
        self.assertIn("9021 Invalid TTL", self.point_at("site-b", 2, ttl=30)[1])
        self.assertEqual(self.there(), ([], []))

    def test_the_token_goes_nowhere_else(self) -> None:
        self.assertIn("this host does not send secret cloudflare to api.cloudflare.com",
                      self.point_at("site-b", 2, endpoint="https://api.cloudflare.com/client/v4")[1])
        for endpoint in ("http://api.cloudflare.com/client/v4", "https://127.0.0.1:1@api.cloudflare.com/", "https://127.0.0.1:5432/", "https://api.cloudflare.com.example/"):
            self.assertIn("expected a URL below https://api.cloudflare.com/", self.point_at("site-b", 2, endpoint=endpoint)[1])

    def test_an_answer_that_is_lost_does_no_harm(self) -> None:
        self.zone.swallow = True
        done, said = self.point_at("site-b", 3)
        self.assertFalse(done)
        self.assertIn("no answer to the change, so it is read again", said)
        self.assertIn("(it was so already)", self.point_at("site-b", 3)[1])
        self.assertEqual(len(self.zone.batches), 1)

    def late(self) -> tuple[bool, str]:
        """The result for a writer of epoch 4 that has read the records, but whose change arrives after that of epoch 5."""
        def overtaken() -> None:
            self.zone.before_batch = lambda: None
            self.assertTrue(self.point_at("site-b", 5)[0])

        self.zone.before_batch = overtaken
        return self.point_at("site-a", 4)

    def test_a_late_writer_is_refused_by_cloudflare_itself(self) -> None:
        self.assertEqual(self.late(), (False, "Cloudflare answers 400: 81058 An identical record already exists."))  # nothing stood there
        self.assert_published("site-b", 5)
        self.setUp()
        self.assertTrue(self.point_at("site-a", 3)[0])
        self.assertEqual(self.late(), (False, "Cloudflare answers 404: 81044 Record does not exist."))
        self.assert_published("site-b", 5)

    def test_a_change_between_its_two_reads_leaves_no_second_address(self) -> None:
        def overtaken() -> None:
            self.zone.after_list = lambda: None
            self.point_at("site-a", 4)

        self.zone.after_list = overtaken
        done, said = self.point_at("site-b", 5)
        self.assert_published("site-a", 4, said)
        self.assertFalse(done)
        self.assertTrue(self.point_at("site-b", 5)[0])
        self.assert_published("site-b", 5)

    def test_of_two_writers_at_once_the_newer_one_wins(self) -> None:
        refused = 0
        for epoch in range(2, 2 + 2 * ROUNDS, 2):
            if epoch % 4 == 0:
                self.setUp()  # start again with an empty zone
            writers = [self.begin("site-a", epoch), self.begin("site-b", epoch + 1)]
            said = [writer.communicate(timeout=30)[0] for writer in writers]
            refused += sum(writer.returncode != 0 for writer in writers)
            if writers[1].returncode != 0:  # it lost: a coordinator's next attempt follows
                self.assertTrue(self.point_at("site-b", epoch + 1)[0], said)
            self.assert_published("site-b", epoch + 1, said)
        print(f"{ROUNDS} rounds, {refused} writers refused")

    def test_our_batch_is_what_the_official_client_sends(self) -> None:
        self.make(content="198.51.100.7")
        self.assertTrue(self.point_at("site-a", 3)[0])
        self.assertTrue(self.point_at("site-b", 4)[0])
        ours = self.zone.batches[-1]
        with self.assertRaises(self.refused):
            self.official.dns.records.batch(zone_id=self.zone.id, **ours)  # the ids in that batch no longer exist
        self.assertEqual(self.zone.batches[-1], ours)
        self.assert_published("site-b", 4)


if __name__ == "__main__":
    inside()
    unittest.main(verbosity=2)
