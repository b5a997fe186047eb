"""Runs a shell script of `aws` commands: `aws_script.py SCRIPT`, by a Python that has Amazon's client.

The client takes most of a second to load, and a script calls it twenty times. So this program loads the client once, and each `aws` of the script
hands over its arguments, its input and its output and waits for the exit code.
"""
import json
import os
import socket
import subprocess
import sys
import threading

ADDRESS = "\0coord-aws-%s"


def ask(server: str, arguments: list[str]) -> int:
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as link:
        link.connect(ADDRESS % server)
        socket.send_fds(link, [json.dumps(arguments).encode()], [sys.stdin.fileno(), sys.stdout.fileno()])
        return int(link.recv(16))


def serve(listener: socket.socket) -> None:
    models = None  # the client's descriptions of the API, which take longer to read than a request takes
    while True:
        with listener.accept()[0] as link:
            from awscli.clidriver import create_clidriver  # imported here so that `ask` need not load the client
            driver = create_clidriver()
            models = models or driver.session.get_component("data_loader")
            driver.session.register_component("data_loader", models)
            arguments, [given, output], _, _ = socket.recv_fds(link, 1 << 20, 2)
            with open(given, encoding="utf-8") as sys.stdin, open(output, "w", encoding="utf-8") as sys.stdout:
                try:
                    code = driver.main(json.loads(arguments))
                except SystemExit as end:  # wrong arguments
                    code = end.code
            sys.stdin, sys.stdout = sys.__stdin__, sys.__stdout__
            link.send(str(code).encode())


def main() -> int:
    if sys.argv[1] == "--ask":
        return ask(sys.argv[2], sys.argv[3:])
    listener = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    listener.bind(ADDRESS % os.getpid())
    listener.listen()
    threading.Thread(target=serve, args=(listener,), daemon=True).start()
    aws = f"aws() {{ '{sys.executable}' -S '{__file__}' --ask {os.getpid()} \"$@\"; }}\n"
    return subprocess.run(["sh"], input=aws + sys.argv[1], text=True, check=False).returncode


if __name__ == "__main__":
    sys.exit(main())
