# SPDX-License-Identifier: Apache-2.0
"""Checks a finding from its report to its end. A *place* is any harness.node.Node.

    findings.cure(node, "trial-pending", "cfsgate confirm")  # runs the remedy's command
    with findings.shown(node, "node-offline", about="n3"):
        ring[3].restart()                                    # does what the remedy says

scripts/check_docs.py looks for these two calls with each ID.
"""
import contextlib
import json
import re

import cfs
from browser import proof
from harness.node import checked

# The daemon cannot know that a client fails to read its response.
CLIENT_SIDE = {"status-unreadable"}
# A command ends at punctuation, unless another command follows.
COMMAND_END = r"(?=[.,;] (?!systemctl |rm )|'|$)"
SECONDS = 90

START_CONSOLE = """log=$(mktemp)
cfsgate web </dev/null >"$log" 2>&1 &
until grep '^http://' "$log"; do kill -0 $! || { cat "$log"; exit 1; }; sleep 0.02; done
rm "$log"; echo $!"""


def run(place, script, data=""):
    return checked(place.shell(script, data)).stdout


def _matching(listed, name, about):
    return [one for one in listed if one["id"] == name and about in (None, one["node"])]


def reported_damage(place):
    """The notices for which power cuts, restarts and the supported Proxmox VE are no cause."""
    kinds = {notice["kind"] for notice in place.status()["notices"]}
    return kinds & {"history-gap", "repeated-crashes", "feature-unsupported"}


def current(place, name, about=None):
    """The findings with this ID in `status`; None while the daemon does not answer."""
    status = place.status_if_up()
    return _matching(status["findings"], name, about) if status else None


def _post(place, port, call, body, *headers):
    """Returns the response's header and JSON body."""
    text = json.dumps(body)
    request = [f"POST /api/{call} HTTP/1.1", f"Host: 127.0.0.1:{port}", "Connection: close",
               f"Content-Length: {len(text)}", *headers, "", text]
    response = run(place, f"exec 3<>/dev/tcp/127.0.0.1/{port}; cat >&3; tr -d '\\r' <&3",
                   "\r\n".join(request))
    header, _, answer = response.partition("\n\n")
    return header, json.loads(answer)


def _in_console(place):
    """The findings that a real `cfsgate web` gives to its page."""
    port, ticket, pid = re.search(r":(\d+)/#(\w+)\n(\d+)", run(place, START_CONSOLE)).groups()
    try:
        header, entered = _post(place, port, "enter", {"ticket": ticket})
        request = {"command": "status"}
        _, response = _post(place, port, "ask", request,
                            "Cookie: " + re.search("Set-Cookie: ([^;]*)", header)[1],
                            "X-Cfsgate-Proof: " + proof(entered, 1, "ask", request))
        return response["answer"]["findings"]
    finally:
        run(place, f"kill {pid}")


def _disagreeing(place, finding):
    """The output of each view that does not show the finding as `status --json` did."""
    name, severity, node = finding["id"], finding["severity"], finding["node"]

    def has_text(text):
        """Counts and times change between two views."""
        wanted = f"{finding['summary']}. {finding['remedy']}"
        return re.sub(r"\b\d+", "0", wanted) in re.sub(r"\b\d+", "0", text)

    def is_same(one):
        return one["severity"] == severity and has_text(f"{one['summary']}. {one['remedy']}")

    def is_diagnosed(one):
        return (one["id"], one["level"]) == (name, severity) and has_text(one["text"])

    wrong = {}
    status = place.shell("cfsgate status")
    if not has_text(status.stdout) or (severity == "problem" and status.returncode != 1):
        wrong["status"] = status
    doctor = place.shell("cfsgate doctor --json")
    if (severity == "problem" and doctor.returncode != 1) or not any(
            map(is_diagnosed, json.loads(doctor.stdout)["findings"])):
        wrong["doctor"] = doctor
    metrics = re.findall("^cfsgate_finding.*", run(place, "cfsgate metrics"), re.MULTILINE)
    sample = f'cfsgate_finding{{id="{name}",severity="{severity}",node="{node}"}}'
    if any(line.startswith(sample) for line in metrics) == (name in CLIENT_SIDE):
        wrong["metric"] = metrics
    console = _in_console(place)
    if not any(map(is_same, _matching(console, name, node))):
        wrong["console"] = console
    return wrong


def await_report(place, name, about=None):
    """Returns the finding once status, doctor, the metric and the console agree on it.

    They are queried one after another, so a state that is still changing needs another round.
    """
    wrong = {}

    def agreed():
        nonlocal wrong
        found = current(place, name, about)
        wrong = _disagreeing(place, found[0]) if found else {"status": "no such finding"}
        return not wrong and found[0]
    try:
        return cfs.wait_for(agreed, f"every view shows {name}", SECONDS, every=0.2)
    except cfs.NotInTime as error:
        raise cfs.NotInTime(f"{error}: {wrong}; {current(place, name, about)}") from None


def await_end(place, name, about=None):
    try:
        cfs.wait_for(lambda: current(place, name, about) == [], f"{name} ends", SECONDS, every=0.2)
    except cfs.NotInTime as error:
        raise cfs.NotInTime(f"{error}: {current(place, name, about)}") from None


def command(finding, beginning):
    """The whole command in the remedy whose beginning matches this pattern."""
    found = re.search(f"{beginning}.*?{COMMAND_END}", finding["remedy"])
    assert found, f"the remedy lacks '{beginning}': {finding['remedy']}"
    assert any(found[0] in one for one in finding["commands"]), f"not among its commands: {finding}"
    return found[0]


@contextlib.contextmanager
def shown(place, name, about=None):
    """The finding is reported before the block, and ends after it. `about`: the node concerned."""
    yield await_report(place, name, about)
    await_end(place, name, about)


def cure(place, name, beginning, about=None, on=None):
    """Runs the remedy's command unchanged, here or `on` another place. Returns the finding."""
    with shown(place, name, about) as finding:
        run(on or place, command(finding, beginning))
    return finding
