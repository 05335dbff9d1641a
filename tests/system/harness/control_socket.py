# SPDX-License-Identifier: Apache-2.0
"""A raw client for the daemon's control socket."""
import json
import socket


def request(path, message):
    """Sends one request and returns the response, whether it reports success or an error."""
    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(60)
        connection.connect(path)
        connection.sendall(json.dumps(message).encode() + b"\n")
        with connection.makefile("rb") as stream:
            response = json.loads(stream.readline())
            stream.read(response.get("body_bytes", 0))
            return response
