"""A worker for `holdfast serve`. Usage: python3 worker.py SOCKET TOKEN_FILE QUEUE"""

import http.client
import json
import os
import pathlib
import re
import socket
import sys
import threading
import time

if len(sys.argv) != 4:
    sys.exit(__doc__)
SOCKET, TOKEN_FILE, QUEUE = sys.argv[1:]
TOKEN = pathlib.Path(TOKEN_FILE).read_text().strip()
LEASE_MS = int(os.environ.get("LEASE_MS", 30000))
if hasattr(sys, "set_int_max_str_digits"):
    sys.set_int_max_str_digits(0)  # a payload may hold an integer of any length


class Permanent(Exception):
    """An error that retrying cannot fix."""


class LeaseLost(Exception):
    """The message no longer belongs to this worker."""


class UnixConnection(http.client.HTTPConnection):
    """Unlike a port, the socket cannot be taken over by a program that wants the token."""

    def connect(self):
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(90)
        self.sock.connect(SOCKET)


def handle(message, stop):
    """Replace this with your work. Return a result, or raise. Give up when stop is set."""
    job = message["payload"]
    if not isinstance(job, dict) or not re.fullmatch("-?[0-9]+", str(job.get("n"))):
        raise Permanent("n must be an integer")
    if message["failures"] < job.get("fail", 0):
        raise RuntimeError("simulated failure")
    if stop.wait(job.get("seconds", 0)):
        raise RuntimeError("interrupted")
    return str(int(job["n"]) ** 2)


def call(route, **fields):
    """Send a request, and repeat it for as long as the server is unavailable."""
    body = json.dumps(fields)
    if len(body) > 65536:  # the server may hang up, which would look like an outage
        raise Permanent("the result is too large")
    headers = {"Authorization": f"Bearer {TOKEN}", "Content-Type": "application/json"}
    while True:
        conn = UnixConnection("localhost")
        try:
            conn.request("POST", f"/v1/{route}", body, headers)
            response = conn.getresponse()
            text = response.read().decode()
            if response.status < 500:
                break
            print(f"{route}: {text}", file=sys.stderr)
        except (OSError, http.client.HTTPException) as error:
            print(f"{route}: {error}", file=sys.stderr)
        finally:
            conn.close()
        time.sleep(1)
    reply = json.loads(text)
    if response.status == 200:
        return reply
    raise (LeaseLost if reply["code"] in ("stale", "gone") else Permanent)(reply["error"])


def keep_lease(receipt, stop):
    """Extend the lease until stop is set. Set it if the message is lost or cancelled."""
    try:
        while not stop.wait(LEASE_MS / 3000):
            if call("extend", receipt=receipt, lease_ms=LEASE_MS)["cancelling"]:
                break
    except LeaseLost:
        pass  # the ack or retry reports it
    finally:
        stop.set()


def work(message):
    receipt, stop = message["receipt"], threading.Event()
    threading.Thread(target=keep_lease, args=(receipt, stop), daemon=True).start()
    try:
        call("ack", receipt=receipt, result=handle(message, stop))
    except LeaseLost:
        raise
    except Exception as error:
        # The server chooses the backoff. It ends a cancelled message instead.
        limit = 1 if isinstance(error, Permanent) else 20
        call("retry", receipt=receipt, error=repr(error)[:1000], max_failures=limit)
    finally:
        stop.set()


while True:
    for delivery in call("claim", queue=QUEUE, lease_ms=LEASE_MS, wait_ms=20000)["deliveries"]:
        try:
            work(delivery)
        except LeaseLost as lost:
            print(lost, file=sys.stderr)
