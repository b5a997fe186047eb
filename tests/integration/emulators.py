"""Third-party emulators of services that cannot run here, in a virtual environment beside the build."""
from __future__ import annotations

import json
import os
import socket
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent.parent))
from lab.packages import installed  # noqa: E402

PACKAGES = Path(__file__).with_name("emulators.txt")


def environment() -> Path:
    """The folder of the emulators' programs."""
    return installed(PACKAGES)


def inside() -> None:
    """Starts this program again inside the emulators' environment, unless it runs in a virtual environment already."""
    if "VIRTUAL_ENV" not in os.environ:
        programs = environment()
        os.environ["VIRTUAL_ENV"] = str(programs.parent)
        os.execv(programs / "python", [str(programs / "python"), *sys.argv])


def free_port() -> int:
    with socket.socket() as s:
        s.bind(("127.0.0.1", 0))
        return s.getsockname()[1]


class Amazon(unittest.TestCase):
    """A test with an emulator of Amazon's services. The emulator checks every signature except its owner's."""

    OWNER = {"aws_access_key_id": "AKIACOORDTEST000001", "aws_secret_access_key": "x"}
    POLICY = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": ["route53:*", "sts:*"], "Resource": "*"}]}

    HOST, PORT = "127.0.0.1", 0  # 0: a free one

    @classmethod
    def setUpClass(cls) -> None:
        cls.directory = tempfile.TemporaryDirectory(prefix="coord-amazon-")
        cls.port = cls.PORT or free_port()
        settings = {"BIND_HOST": cls.HOST, "GATEWAY_PORT": str(cls.port), "AUTH": "true", "AWS_ACCESS_KEY_ID": cls.OWNER["aws_access_key_id"],
                    "AWS_SECRET_ACCESS_KEY": "x", "MINISTACK_IMDS_V2_REQUIRED": "1", "PATH": os.environ["PATH"], "HOME": cls.directory.name}
        with open(Path(cls.directory.name) / "emulator.log", "w", encoding="utf-8") as log:
            cls.emulator = subprocess.Popen([str(Path(sys.executable).with_name("ministack"))], env=settings, cwd=cls.directory.name,
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        until = time.monotonic() + 30
        while True:
            try:
                socket.create_connection((cls.HOST, cls.port), timeout=1).close()
                break
            except OSError:
                if time.monotonic() > until or cls.emulator.poll() is not None:
                    raise
                time.sleep(0.05)
        cls.endpoint = f"http://{cls.HOST}:{cls.port}"
        iam = cls.client("iam")
        iam.create_user(UserName="tests")
        cls.allow(cls.POLICY)
        key = iam.create_access_key(UserName="tests")["AccessKey"]
        cls.key = (key["AccessKeyId"], key["SecretAccessKey"])

    @classmethod
    def tearDownClass(cls) -> None:
        cls.emulator.terminate()
        cls.emulator.wait(20)
        cls.directory.cleanup()

    @classmethod
    def client(cls, service: str) -> object:
        import boto3  # of the emulators' environment
        return boto3.client(service, endpoint_url=cls.endpoint, region_name="us-east-1", **cls.OWNER)

    @classmethod
    def allow(cls, policy: dict) -> None:
        """Sets the policy of the user that `key` belongs to."""
        cls.client("iam").put_user_policy(UserName="tests", PolicyName="coord", PolicyDocument=json.dumps(policy))
