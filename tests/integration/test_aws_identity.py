"""This host's identity for Amazon's services, from each of the places that their own tools look at; and signatures, against the official SDK's."""
from __future__ import annotations

import json
import os
import random
import string
import subprocess
import threading
import unittest
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from urllib.parse import quote, urlencode

from emulators import Amazon, inside

BUILD = Path(os.environ["COORD_BUILD"])
TOOL = str(BUILD / "tests/aws_tool")
ACCOUNT = "000000000000"


class Identity(Amazon):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        iam = cls.client("iam")
        trust = {"Version": "2012-10-17", "Statement": [
            {"Effect": "Allow", "Principal": {"AWS": f"arn:aws:iam::{ACCOUNT}:root"}, "Action": "sts:AssumeRole"},
            {"Effect": "Allow", "Principal": {"Federated": f"arn:aws:iam::{ACCOUNT}:oidc-provider/oidc.example.org"}, "Action": "sts:AssumeRoleWithWebIdentity"}]}
        for name in "dns", "first":
            iam.create_role(RoleName=name, AssumeRolePolicyDocument=json.dumps(trust))
            iam.put_role_policy(RoleName=name, PolicyName="dns", PolicyDocument=json.dumps(cls.POLICY))

    def setUp(self) -> None:
        self.home = Path(self.directory.name) / self._testMethodName
        (self.home / ".aws").mkdir(parents=True)

    def write(self, name: str, text: str) -> Path:
        path = self.home / name
        path.write_text(text, encoding="utf-8")
        return path

    def keys(self, source: str = "aws:", count: int = 1, **variables: str) -> list[list[str]]:
        """Returns [key id, who, source, whether it expires, error] for each change of the credentials."""
        settings = {"HOME": str(self.home), "PATH": "/usr/bin:/bin", "AWS_ENDPOINT_URL_STS": self.endpoint, "SUPERVISE": str(BUILD / "coordinator/coord-supervise"),
                    "AWS_EC2_METADATA_SERVICE_ENDPOINT": self.endpoint, "ASAN_OPTIONS": "detect_leaks=0", **variables}
        said = subprocess.run([TOOL, "keys", source, str(count)], env=settings, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60, check=True)
        self.assertNotIn(self.key[1], said.stdout + said.stderr)
        return [line.split("|") for line in said.stdout.splitlines()]

    def test_the_environment_comes_first(self) -> None:
        self.write(".aws/credentials", "[default]\naws_access_key_id = AKIAFILE\naws_secret_access_key = s\n")
        variables = {"AWS_ACCESS_KEY_ID": "AKIAVARIABLE", "AWS_SECRET_ACCESS_KEY": "s"}
        self.assertEqual(self.keys(**variables), [["AKIAVARIABLE", "key AKIAVARIABLE", "the environment", "endless", ""]])
        self.assertEqual(self.keys(), [["AKIAFILE", "key AKIAFILE", "profile default", "endless", ""]])
        del variables["AWS_SECRET_ACCESS_KEY"]
        self.assertEqual(self.keys(**variables)[0][4], "coordd's environment has AWS_ACCESS_KEY_ID and not AWS_SECRET_ACCESS_KEY")

    def test_a_role_behind_a_role_is_taken_on(self) -> None:
        self.write(".aws/credentials", f"# mine\n[base]\naws_access_key_id={self.key[0]}\naws_secret_access_key = {self.key[1]}\n")
        self.write(".aws/config", "[default]\nregion = eu-west-1\n[profile dr]\ns3 =\n  role_arn = no\n"
                   f"role_arn = arn:aws:iam::{ACCOUNT}:role/dns\nsource_profile = middle\nrole_session_name = coord+b1\n"
                   f"[profile middle]\nrole_arn = arn:aws:iam::{ACCOUNT}:role/first\nsource_profile = base\n")
        for said in self.keys("aws:dr"), self.keys(AWS_PROFILE="dr"):
            self.assertEqual(said[0][1:], [f"arn:aws:sts::{ACCOUNT}:assumed-role/dns/coord+b1", "profile dr", "ends", ""])
            self.assertRegex(said[0][0], "^ASIA")
        self.assertIn("no keys for profile nobody", self.keys("aws:nobody")[0][4])

    def test_a_profile_is_read_as_the_official_sdk_reads_it(self) -> None:
        from botocore.configloader import load_config

        for text in ("[default]\n  aws_access_key_id = AKIAFILE\n  aws_secret_access_key = s\n",
                     "[default]\nAWS_ACCESS_KEY_ID=AKIAFILE\nAWS_SECRET_ACCESS_KEY: s\n",
                     "[profile default]\ns3 =\n  aws_access_key_id = no\n# mine\n\naws_access_key_id = AKIAFILE\naws_secret_access_key = s"):
            wanted = load_config(str(self.write(".aws/config", text)))["profiles"]["default"]["aws_access_key_id"]
            self.assertEqual(self.keys()[0][0], wanted, text)

    def test_a_profile_without_keys_leaves_them_to_the_platform(self) -> None:
        self.write(".aws/config", "[profile p]\nregion = eu-west-1\n")
        self.assertEqual(self.keys(AWS_PROFILE="p", AWS_EC2_METADATA_SERVICE_ENDPOINT=self.endpoint + "/")[0][2:], ["this instance's role", "ends", ""])
        self.assertIn("no keys for profile p", self.keys("aws:p")[0][4])
        self.assertIn("no keys for profile q", self.keys(AWS_PROFILE="q")[0][4])

    def test_a_role_is_not_requested_in_a_region_that_nobody_chose(self) -> None:
        self.write(".aws/config", f"[default]\nrole_arn = arn:aws:iam::{ACCOUNT}:role/dns\ncredential_source = Ec2InstanceMetadata\n")
        self.assertIn("set AWS_REGION", self.keys(AWS_ENDPOINT_URL_STS="")[0][4])

    def test_a_token_is_not_cut(self) -> None:
        self.write(".aws/credentials", f"[default]\naws_access_key_id = AKIAFILE\naws_secret_access_key = s\naws_session_token = {'T' * 9000}\n")
        self.assertIn("aws_session_token is too long", self.keys()[0][4])

    def test_a_program_gets_the_variables_of_amazons_tools(self) -> None:
        program = self.write("give", """#!/bin/sh\necho '{"Version": 1, "AccessKeyId": "'$AWS_REGION'", "SecretAccessKey": "s"}'\n""")
        program.chmod(0o700)
        self.write(".aws/config", f"[default]\ncredential_process = {program}\n")
        self.assertEqual(self.keys(AWS_REGION="eu-west-1")[0][0], "eu-west-1")

    def test_what_needs_a_person_is_refused(self) -> None:
        self.write(".aws/config", "[default]\nsso_session = corp\nsso_account_id = 1\n")
        self.assertEqual(self.keys()[0][4], "profile default has sso_session, which needs a person: take a role, credential_process or a key")

    def test_a_web_identity_is_exchanged_for_a_role(self) -> None:
        claims = [json.dumps(part) for part in ({"alg": "none"}, {"iss": "https://oidc.example.org", "aud": "sts.amazonaws.com", "sub": "coord"})]
        import base64
        token = ".".join(base64.urlsafe_b64encode(part.encode()).decode().rstrip("=") for part in claims) + ".x"
        file = self.write("token", token + "\n")
        variables = {"AWS_ROLE_ARN": f"arn:aws:iam::{ACCOUNT}:role/dns", "AWS_WEB_IDENTITY_TOKEN_FILE": str(file)}
        self.assertEqual(self.keys(**variables)[0][1:], [f"arn:aws:sts::{ACCOUNT}:assumed-role/dns/coord", "web identity", "ends", ""])
        file.write_text("another", encoding="utf-8")
        self.assertEqual(self.keys(**variables)[0][4], "web identity: AccessDenied: Not authorized to perform sts:AssumeRoleWithWebIdentity")

    def test_an_instance_has_a_role(self) -> None:
        said = self.keys()[0]
        self.assertEqual(said[1:], ["role ministack-instance-role", "this instance's role", "ends", ""])
        self.assertIn("neither coordd's environment nor ~/.aws", self.keys(AWS_EC2_METADATA_DISABLED="true")[0][4])

    def test_a_container_has_a_role_and_its_token_goes_nowhere_else(self) -> None:
        asked = []

        class Agent(BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                asked.append(self.headers["Authorization"])
                self.send_response(200)
                self.end_headers()
                self.wfile.write(b'{"Code": "AssumeRoleUnauthorizedAccess", "Message": "EC2 cannot assume the role"}' if self.path == "/distrusted" else
                                 b'{"AccessKeyId": "ASIAPOD", "SecretAccessKey": "s", "Token": "t", "Expiration": "2999-01-01T00:00:00Z"}')

            def log_message(self, *_: object) -> None:
                pass

        self.assertEqual(self.keys(AWS_CONTAINER_CREDENTIALS_FULL_URI=self.endpoint + "/v2/credentials/1")[0][2:], ["this container's role", "ends", ""])
        agent = HTTPServer(("127.0.0.1", 0), Agent)
        threading.Thread(target=agent.serve_forever, daemon=True).start()
        variables = {"AWS_CONTAINER_CREDENTIALS_FULL_URI": f"http://127.0.0.1:{agent.server_port}/", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": str(self.write("token", "secret\n"))}
        self.assertEqual(self.keys(**variables)[0][0], "ASIAPOD")
        variables["AWS_CONTAINER_CREDENTIALS_FULL_URI"] += "distrusted"
        self.assertIn("AssumeRoleUnauthorizedAccess: EC2 cannot assume the role", self.keys(**variables)[0][4])
        for elsewhere in f"http://localhost:{agent.server_port}/", f"http://127.0.0.1:1@127.0.0.1:{agent.server_port}/", "http://192.0.2.1/", "http://127.0.0.11/":
            variables["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = elsewhere
            self.assertIn("neither https nor an address of this host", self.keys(**variables)[0][4])
        agent.shutdown()
        agent.server_close()
        self.assertEqual(asked, ["secret"] * 2)

    def test_a_program_gives_keys_and_the_last_good_ones_are_kept(self) -> None:
        answer = {"Version": 1, "AccessKeyId": "ASIAFIRST", "SecretAccessKey": "s", "SessionToken": "t", "Expiration": "2020-01-01T00:00:00+00:00"}
        self.write("first answer", json.dumps(answer))
        program = self.write("give", '#!/bin/sh\ncat "$1" && rm "$1"\n')
        program.chmod(0o700)
        self.write(".aws/config", f'[default]\ncredential_process = "{program}" \'{self.home}/first answer\'\n')
        self.assertEqual(self.keys(count=2), [["ASIAFIRST", "key ASIAFIRST", "profile default", "ends", ""],
                                              ["ASIAFIRST", "key ASIAFIRST", "profile default", "ends", "profile default: credential_process ended with code 1"]])


class Signatures(unittest.TestCase):
    def test_the_official_sdk_signs_alike(self) -> None:
        from botocore.auth import SigV4Auth
        from botocore.awsrequest import AWSRequest
        from botocore.credentials import Credentials
        import botocore.auth
        import datetime

        random.seed(53)
        lines, wanted = [], []
        for number in range(200):
            query = urlencode(sorted({"".join(random.choices(string.ascii_letters, k=4)): "".join(random.choices("aZ09-_.~*/\\ +:@é&=%", k=9))
                                      for _ in range(number % 5)}.items()), quote_via=quote, safe="")
            host, path = random.choice(["route53.amazonaws.com", "127.0.0.1:4566", "[::1]:8080"]), f"/2013-04-01/hostedzone/Z{number}/rrset"
            method, kind = ("POST", "text/xml") if number % 2 else ("GET", "")
            body, token = "<a>ü</a>" * (number % 7) if number % 2 else "", "FwoG/+x==" * (number % 3)
            at = datetime.datetime(2026, 1, 1) + datetime.timedelta(seconds=random.randrange(10**8))
            request = AWSRequest(method, f"http://{host}{path}" + (f"?{query}" if query else ""), data=body.encode(), headers={"Content-Type": kind} if kind else {})
            botocore.auth.get_current_datetime = lambda remove_tzinfo=True, now=at: now
            SigV4Auth(Credentials("AKIDEXAMPLE", "wJalr/secret", token or None), "route53", "us-east-1").add_auth(request)
            wanted.append("Authorization: " + request.headers["Authorization"])
            lines.append("\t".join((method, host, path, query, kind, body, token, str(int(at.replace(tzinfo=datetime.timezone.utc).timestamp())))))
        said = subprocess.run([TOOL, "sign", "AKIDEXAMPLE", "wJalr/secret", "us-east-1", "route53"], input="\n".join(lines) + "\n", capture_output=True, text=True, check=True)
        self.assertEqual(said.stdout.splitlines(), wanted)


if __name__ == "__main__":
    inside()
    unittest.main(verbosity=2)
