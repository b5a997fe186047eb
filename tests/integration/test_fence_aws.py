"""What docs/switch-off.md says of EC2, with the real fence_aws at an emulator of Amazon's services: coordd's fence_program.c reads these very words."""
import os
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent))
import emulators  # noqa: E402

METADATA = "169.254.169.254"  # the agent asks there which instance it runs on, and orders nothing anywhere else
# Debian's boto3 is too old to be told of an emulator: the agent runs on the emulators' own, with Debian's other libraries.
AGENT = ["-W", "ignore", "-c", "import runpy, sys; sys.path.append('/usr/lib/python3/dist-packages'); sys.argv[0] = 'fence_aws'; "
         "runpy.run_path('/usr/sbin/fence_aws', run_name='__main__')"]


class FenceAws(emulators.Amazon):
    HOST, PORT = METADATA, 80

    def setUp(self) -> None:
        self.ec2 = self.client("ec2")
        self.instance = self.ec2.run_instances(ImageId="ami-12345678", MinCount=1, MaxCount=1, InstanceType="t3.micro")["Instances"][0]["InstanceId"]

    def agent(self, order: str) -> tuple[int, str]:
        environment = {"PATH": os.environ["PATH"], "AWS_ENDPOINT_URL": self.endpoint,
                       "AWS_ACCESS_KEY_ID": self.OWNER["aws_access_key_id"], "AWS_SECRET_ACCESS_KEY": self.OWNER["aws_secret_access_key"]}
        done = subprocess.run([sys.executable, *AGENT], input=f"action={order}\nregion=us-east-1\nplug={self.instance}\n", env=environment,
                              stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True, timeout=60, check=False)
        return done.returncode, done.stdout.strip()

    def test_a_stopped_instance_reads_as_off_and_a_terminated_one_does_not(self) -> None:
        """Uses a single instance, since the emulator lists all instances even when asked for one."""
        self.assertEqual(self.agent("status"), (0, "Status: ON"))
        self.assertEqual(self.agent("off"), (0, "Success: Powered OFF"))
        self.assertEqual(self.agent("status"), (2, "Status: OFF"))
        self.assertEqual(self.ec2.describe_instances()["Reservations"][0]["Instances"][0]["State"]["Name"], "stopped")
        self.ec2.terminate_instances(InstanceIds=[self.instance])
        self.assertEqual(self.agent("status"), (1, ""))


if __name__ == "__main__":
    if os.environ.get("COORD_OWN_NETWORK") != "1":
        emulators.environment()  # do this first: it needs the outside network
        os.environ["COORD_OWN_NETWORK"] = "1"
        os.execvp("unshare", ["unshare", "--net", sys.executable, "-B", *sys.argv])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    subprocess.run(["ip", "address", "replace", f"{METADATA}/32", "dev", "lo"], check=True)
    emulators.inside()
    unittest.main()
