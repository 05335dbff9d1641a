#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Stands in for the original's web API on a member of a cluster: the calls that a join makes, with their forms,
their errors, and what the original does to corosync.conf. Serves on port 8006 with the node's own certificate.

    web_api.py PASSWORD

is root's password; with one more letter behind it a second factor is asked for.
"""
import hashlib
import http.server
import json
import os
import re
import ssl
import sys
import time
import urllib.parse

TREE = "/etc/pve"
NODE = os.uname().nodename
PASSWORD = sys.argv[1]
TICKETS = set()  # of this run
TOKEN = "65A0B1C2:dG9rZW4"


class Refused(Exception):
    """The status and the reason of the answer."""


def parse(text):
    """Values are texts; sections are lists, by their name."""
    stack = [{}]
    for line in map(str.strip, text.splitlines()):
        if line.endswith("{"):
            section = {}
            stack[-1].setdefault(line.split()[0], []).append(section)
            stack.append(section)
        elif line == "}":
            stack.pop()
        elif ":" in line:
            key, _, value = line.partition(":")
            stack[-1][key] = value.strip()
    return stack[0]


def dump(section, depth=0):
    text = ""
    for key, value in sorted(section.items()):
        if isinstance(value, str):
            text += "  " * depth + f"{key}: {value}\n"
            continue
        for part in value:
            text += "  " * depth + f"{key} {{\n{dump(part, depth + 1)}" + "  " * depth + "}\n"
    return text


def read(path, **options):
    with open(path, **options) as file:
        return file.read()


def configuration():
    return parse(read(f"{TREE}/corosync.conf"))


def replace(conf):
    totem = conf["totem"][0]
    totem["config_version"] = str(int(totem["config_version"]) + 1)
    with open(f"{TREE}/corosync.conf.new", "w", encoding="ascii") as file:
        file.write(dump(conf))
    os.rename(f"{TREE}/corosync.conf.new", f"{TREE}/corosync.conf")


def add_node(name, form):
    conf = configuration()
    nodes = conf["nodelist"][0]["node"]
    if any(node["name"] == name for node in nodes):
        raise Refused(500, f"can't add existing node '{name}'")
    links = {f"ring{key[4:]}_addr": value for key, value in form.items() if key.startswith("link")}
    if form.get("apiversion") != "1" or set(links) != {key for key in nodes[0] if key.startswith("ring")}:
        raise Refused(500, "corosync: links of the cluster and of the new node differ")
    node = {"name": name, "nodeid": form.get("nodeid", str(len(nodes) + 1)), **links}
    if form.get("votes", "1") not in ("", "0"):  # those are false in the original's language
        node["quorum_votes"] = form["votes"]
    nodes.append(node)
    replace(conf)
    return {"corosync_authkey": read("/etc/corosync/authkey", encoding="latin-1", newline=""),
            "corosync_conf": read(f"{TREE}/corosync.conf", encoding="latin-1"), "warnings": []}


def remove_node(name):
    conf = configuration()
    nodes = conf["nodelist"][0]["node"]
    left = [node for node in nodes if node["name"] != name]
    if len(left) == len(nodes):
        raise Refused(500, f"Node/IP: {name} is not a known host of the cluster.")
    conf["nodelist"][0]["node"] = left
    replace(conf)


def join_information():
    text = read(f"{TREE}/corosync.conf")
    totem = parse(text)["totem"][0]
    links = {link["linknumber"]: link for link in totem.pop("interface", [])}
    return {"nodelist": configuration()["nodelist"][0]["node"], "preferred_node": NODE,
            "totem": {**totem, "interface": links}, "config_digest": hashlib.sha1(text.encode()).hexdigest()}


GET = {
    "cluster/config/apiversion": lambda: 1,
    "cluster/config/join": join_information,
    "cluster/config/nodes": lambda: configuration()["nodelist"][0]["node"],
    "cluster/config/qdevice": lambda: {},
    "cluster/status": lambda: [{"type": "node", "name": NODE, "online": 1},
                               {"type": "cluster", "quorate": os.stat(f"{TREE}/local").st_mode >> 7 & 1}],
    "cluster/resources": lambda: [{"type": "qemu", "vmid": 100, "node": NODE}],
    "cluster/options": lambda: {"keyboard": "de", "next-id": {"lower": "200"}},
    "storage": lambda: [{"storage": "local", "type": "dir", "path": "/var/lib/vz", "digest": "0"}],
}


class Api(http.server.BaseHTTPRequestHandler):
    def call(self):
        path = urllib.parse.urlsplit(self.path).path.removeprefix("/api2/json/")
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        form = dict(urllib.parse.parse_qsl(body, keep_blank_values=True))
        if (self.command, path) == ("POST", "access/ticket"):
            return self.log_in(form)
        name, _, ticket = urllib.parse.unquote(self.headers.get("Cookie", "")).partition("=")
        if name != "PVEAuthCookie" or ticket not in TICKETS:
            raise Refused(401, "No ticket")
        if self.command == "GET" and path in GET:
            return GET[path]()
        if self.headers.get("CSRFPreventionToken") != TOKEN:
            raise Refused(401, "Permission denied - invalid csrf token")
        node = re.fullmatch(r"cluster/config/nodes/(\w+)", path)
        if node and self.command == "POST":
            return add_node(node[1], form)
        if node and self.command == "DELETE":
            return remove_node(node[1])
        raise Refused(501, f"Method '{self.command} {path}' not implemented")

    @staticmethod
    def log_in(form):
        if form["username"] != "root@pam" or form["password"][:len(PASSWORD)] != PASSWORD:
            raise Refused(401, "authentication failure")
        ticket = f"PVE:root@pam:{int(time.time()):08X}::c2lnbmF0dXJl+/=="
        if form["password"] != PASSWORD:
            return {"ticket": f"PVE:!tfa!%7B%22totp%22%3Atrue%7D:{ticket}", "NeedTFA": 1}
        TICKETS.add(ticket)
        return {"ticket": ticket, "CSRFPreventionToken": TOKEN, "username": "root@pam"}

    def do_GET(self):
        status, reason, data = 200, "OK", None
        try:
            data = self.call()
        except Refused as refused:
            status, reason = refused.args
        self.send_response(status, reason)
        self.send_header("Content-Type", "application/json;charset=UTF-8")
        body = json.dumps({"data": data}, ensure_ascii=False).encode()
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_POST = do_DELETE = do_GET


SERVER = http.server.HTTPServer(("", 8006), Api)
CONTEXT = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
CONTEXT.load_cert_chain(f"{TREE}/nodes/{NODE}/pve-ssl.pem", f"{TREE}/nodes/{NODE}/pve-ssl.key")
SERVER.socket = CONTEXT.wrap_socket(SERVER.socket, server_side=True)
SERVER.serve_forever()
