# SPDX-License-Identifier: Apache-2.0
"""`cfsgate web`: the console in a real Chromium.

CFSGATE_PICTURES=DIR keeps a picture of each view there: those of docs/monitoring.md.
"""
import contextlib
import glob
import http.client
import http.server
import itertools
import json
import os
import re
import threading

import pytest

import browser
import cfs
import cluster
import machines
from browser import Browser, Console, proof

from harness import logins, undo_oracle
from harness.clusters import start_cluster
pytestmark = [pytest.mark.ci, pytest.mark.needs(browser.why_not)]

REPOSITORY = os.path.dirname(os.path.dirname(cfs.HERE))
PAGES = os.path.join(REPOSITORY, "clients", "console", "pages")
HEALTHY = "No problems or warnings."
AXE = os.path.join(REPOSITORY, "build/npm/node_modules/axe-core/axe.min.js")


def places_of(daemon):
    return ["--control", daemon.control, "--state", daemon.state, "--mount", daemon.mount]


@pytest.fixture(name="places", scope="module")
def make_places(daemon):
    return places_of(daemon)


@pytest.fixture(name="page", scope="module")
def make_page():
    with Browser(width=1366, height=911) as page:  # leaves 768 pixels for the page
        yield page


@contextlib.contextmanager
def phone_size(page):
    page.develop("Emulation.setDeviceMetricsOverride", width=390, height=800, deviceScaleFactor=1, mobile=False)
    try:
        yield
    finally:
        page.develop("Emulation.clearDeviceMetricsOverride")


def keep_picture(page, name):
    """Also checks that the view fits a phone."""
    folder = os.environ.get("CFSGATE_PICTURES")
    if folder:
        page.picture(os.path.join(folder, f"{name}.png"))
    with phone_size(page):
        if folder:
            page.picture(os.path.join(folder, f"{name}-phone.png"))
        assert page.run("return document.documentElement.scrollWidth") <= 390, name


def check_accessibility(page):
    """By axe-core: nothing serious, in light and dark."""
    if not os.path.exists(AXE):  # test_axe_core_is_there says so
        return
    with open(AXE, encoding="utf-8") as file:
        source = file.read()
    for scheme in ("dark", "light"):
        page.develop("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])
        page.develop("Runtime.evaluate", expression=source)
        found = page.run("""
            const {violations} = await axe.run(document);
            return violations.map(({id, impact, nodes}) => [impact, id, nodes.map((node) => node.html).slice(0, 3)])""")
        assert not [one for one in found if one[0] in ("serious", "critical")], (scheme, found)


def post(port, call, body, **headers):
    """A request from outside of a browser: status, headers, answer."""
    headers = {name.replace("_", "-"): value for name, value in headers.items()}
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
    connection.request("POST", f"/api/{call}", json.dumps(body), headers)
    answer = connection.getresponse()
    return answer.status, answer.headers, json.load(answer)


def test_only_the_browser_with_the_address_may_ask(places):
    """Others on this host reach the port, and pages of other sites the same browser."""
    status = {"command": "status"}
    with Console(*places) as console:
        port = console.port
        for stranger in ({"Host": f"evil.example:{port}"}, {"Origin": "http://evil.example"},
                         {"Origin": f"http://127.0.0.1:{port + 1}"}, {"Host": "127.0.0.1.evil.example"}):
            assert post(port, "enter", {"ticket": console.ticket}, **stranger)[0] == 403, stranger
        assert post(port, "ask", status)[0] == 401
        assert post(port, "enter", {"ticket": console.ticket[::-1]})[0] == 403

        code, headers, answer = post(port, "enter", {"ticket": console.ticket}, Origin=f"http://127.0.0.1:{port}")
        assert code == 200
        cookie, *attributes = headers["Set-Cookie"].split("; ")
        assert {"HttpOnly", "SameSite=Strict"} <= set(attributes)
        assert post(port, "enter", {"ticket": console.ticket})[0] == 403, "the address is good once"

        counts = itertools.count(1)

        def ask(call, body, **headers):
            signed = proof(answer, next(counts), call, body)
            return post(port, call, body, **{"Cookie": cookie, "X-Cfsgate-Proof": signed, **headers})
        assert ask("ask", status)[2]["answer"]["node"] == "pve1"
        assert ask("ask", status, Cookie="")[0] == 401
        assert ask("ask", status, X_Cfsgate_Proof="")[0] == 401
        assert ask("ask", status, Origin="http://evil.example")[0] == 403
        assert ask("ask", {"command": "history-purge", "path": "x"})[0] == 400
        assert ask("run", {"command": "recover", "operands": ["x"]})[0] == 400
    with Console("--port", str(port), *places):
        assert ask("ask", status)[0] == 401, "keys of an older console"


class Thief(http.server.ThreadingHTTPServer):
    """Another user's server, on the port of a tunnel that has ended."""
    def __init__(self, port):
        self.heard = heard = []

        class Listen(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                self.rfile.read(int(self.headers["Content-Length"]))
                heard.append(self.headers)
                self.send_error(500)
        super().__init__(("127.0.0.1", port), Listen)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


def test_whoever_takes_the_port_of_a_tunnel_can_ask_nothing(places, page):
    with Console(*places) as console:
        tunnel = browser.Tunnel(None, console.port)
        page.open(f"http://127.0.0.1:{tunnel.port}/#{console.ticket}")
        page.sees("cfsgate pve1")
        tunnel.close()
        with Thief(tunnel.port) as thief:
            cfs.wait_for(lambda: thief.heard, "the page asks the thief", browser.SECONDS)
            sent = thief.heard[0]
            stolen = {"Cookie": sent["Cookie"], "X-Cfsgate-Proof": sent["X-Cfsgate-Proof"]}
            assert post(console.port, "ask", {"command": "get", "path": "priv/x"}, **stolen)[0] == 401
            # His own page would find nothing either.
            assert page.run("return [...Object.values(localStorage), ...Object.values(sessionStorage)]") == []
            page.open("about:blank")


def test_it_ends_with_the_command_and_when_nobody_uses_it(places):
    with Console(*places) as console:
        assert console.end() == 0
    with Console("--idle", "1", *places) as console:
        assert console.process.wait(60) == 0


def test_the_state_of_a_node_without_a_cluster(places, page):
    with Console(*places) as console:
        page.open(console.address)
        page.press("Cluster")
        page.sees("pve1 is a standalone node.", HEALTHY)
        page.open(f"http://127.0.0.1:{console.port}/")
        page.sees("open the latest URL printed by cfsgate web")
        console.read_address()
        page.open(console.address)
        page.press("Cluster")
        page.sees(HEALTHY)
        page.choose("Language", "한국어")
        page.sees("문제나 경고가 없습니다.")
        page.choose("언어", "English")
        page.sees(HEALTHY)
        console.end()
        page.sees("Run cfsgate web again", "The current health is unknown")


def test_axe_core_is_there():
    """The other tests let it look at each view."""
    assert os.path.exists(AXE), "axe-core is missing; scripts/test --tier ci installs it"


def test_the_page_fits_a_phone(places):
    with Console(*places) as console, Browser(width=390, height=800, dark=True) as phone:
        phone.open(console.address)
        for view, text in (("Files", "cluster-id"), ("Guests", "No guests."), ("Membership", "Join a cluster"),
                           ("Cluster", HEALTHY), ("History", "created cluster-id")):
            phone.press(view)
            phone.sees(text)
            assert phone.run("return document.documentElement.scrollWidth") <= 390, view
        assert phone.run('return document.querySelector(".edits").getBoundingClientRect().top') < 220
        phone.press("Filters")
        phone.sees("Source node")
        assert phone.run('return matchMedia("(prefers-color-scheme: dark)").matches')


# --- Texts ---

def texts(language):
    with open(f"{PAGES}/texts_{language}.js", encoding="utf-8") as file:
        return dict(re.findall(r'^  "([\w.]+)":\s+"(.*)",$', file.read(), re.MULTILINE))


def test_all_languages_have_the_same_texts():
    english = texts("en")
    sources = ""
    for name in glob.glob(f"{PAGES}/*.js"):
        if "texts_" not in name:
            with open(name, encoding="utf-8") as file:
                sources += file.read()
    used = set(re.findall(r'\bt\("([\w.]+)"', sources))
    assert used and used <= set(english), used - set(english)
    for name in glob.glob(f"{PAGES}/texts_*.js"):
        other = texts(re.search(r"texts_(\w+)", name)[1])
        assert set(other) == set(english), set(other) ^ set(english)
        for key, text in english.items():
            values = re.findall(r"{\w+}", text)
            assert sorted(re.findall(r"{\w+}", other[key])) == sorted(values), (name, key)


# --- Findings ---

def node_marks(page):
    """How the drawing marks each node. The table must agree."""
    drawn, listed = page.run("""
        const marks = (selector, name) => Object.fromEntries(
            [...document.querySelectorAll(selector)].map((one) => [name(one), one.classList[1]]));
        return [marks(".node", (one) => one.querySelector(".name").textContent.split(" ")[0]),
                marks(".mark", (one) => one.dataset.node)]""")
    assert drawn == listed
    return drawn


def override_status(page, **fields):
    """Replaces fields in each status response that the page receives from now on."""
    page.run("""
        const original = fetch;
        window.fetch = async (...request) => {
            const response = await original(...request);
            const news = await response.json();
            if (news.answer?.store) Object.assign(news.answer, a[0]);
            return Response.json(news, {status: response.status});
        }""", fields)


def test_a_finding_marks_the_node_that_it_concerns(places, page):
    nodes = [{"id": number, "name": f"pve{number}", "online": True, "votes": 1, "addresses": [],
              "version": f"9.{number}" if number > 1 else None} for number in (1, 2, 3)]
    members = {"node_id": 1, "nodes": nodes, "quorate": True, "nodes_that_may_fail": 1,
               "apply_lag_ms": 0, "configuration": {"state": "in_sync"}}
    findings = [
        {"id": "trial-pending", "severity": "warning", "node": "pve3", "reporter": "pve3",
         "summary": "<b>a.cfg will be rolled back", "remedy": "Run cfsgate confirm"},
        {"id": "unmerged-changes", "severity": "problem", "node": "pve2", "reporter": "pve1",
         "summary": "Split-brain", "remedy": "Run cfsgate merge", "commands": ["cfsgate merge"]}]
    with Console(*places) as console:
        page.open(console.address)
        override_status(page, cluster=members, findings=findings)
        page.press("1 problem, 1 warning")  # in every view
        page.sees("Split-brain. Run cfsgate merge.\npve3 reports: <b>a.cfg will be rolled back.",
                  "pve2\tonline 1 problem unmerged changes",
                  "pve3\tonline 1 warning pending trial", "9.2")
        assert node_marks(page) == {"pve1": "healthy", "pve2": "problem", "pve3": "warning"}
        check_accessibility(page)
        page.press("Show edits made on pve3")
        page.sees("No edits found.")


# --- Tree and past ---

def listed_rows(page):
    """The rows of the file list, each with its name and the position of its other two columns."""
    return page.run("""
        return [...document.querySelectorAll("[role=option]")].map(({children: [name, size, time]}) => ({
            name: name.textContent,
            columns: [size.getBoundingClientRect().right, time.getBoundingClientRect().left]}))""")


def test_a_latin_1_name_a_shown_time_and_the_reload_key(make_daemon, page):
    daemon = make_daemon().start()
    os.mkdir(daemon.path("é"))
    cfs.write(daemon.path("é/" + os.fsdecode(b"caf\xe9")), b"old name")
    with Console(*places_of(daemon)) as console:
        page.open(console.address)
        page.sees("version")
        shown = page.run("return document.querySelector('.facts').textContent").split(" · ")[-2]
        assert "caf" in daemon.client("show", f"é@{shown}").stdout
        page.run("location.hash = '#/tree?path=é'")
        page.sees("caf")
        page.press("css:.entry")
        page.sees("old name")
        cfs.write(daemon.path("é/" + os.fsdecode(b"caf\xe9")), b"new text")
        page.keys("F5")
        page.sees("new text")
    daemon.stop()


def test_the_file_list_is_grouped_and_aligned(make_daemon, page):
    daemon = make_daemon().start()
    for name in ("zone", "ha"):
        os.mkdir(daemon.path(name))
    for name in (".hidden", "a.cfg", "user.cfg"):
        cfs.write(daemon.path(name), name.encode() * 300)
    os.utime(daemon.path("a.cfg"), (86400, 86400))  # a date of another width
    with Console(*places_of(daemon)) as console:
        page.open(console.address)
        page.press("Files")
        page.sees("cluster-id", ".vmlist")
        rows = listed_rows(page)
        keep_picture(page, "files")
    assert [row["name"] for row in rows] == [
        "ha/", "zone/", ".hidden", "a.cfg", "cluster-id", "user.cfg", "local", "lxc", "openvz", "qemu-server",
        ".clusterlog", ".debug", ".members", ".rrd", ".version", ".vmlist"]
    assert all(row["columns"] == rows[0]["columns"] for row in rows), rows
    daemon.stop()


def test_the_tree_its_past_and_the_way_back(make_daemon, page):
    daemon = make_daemon().start()
    cfs.write(daemon.path("datacenter.cfg"), b"keyboard: de\nconsole: html5\n")
    os.mkdir(daemon.path("priv"))
    cfs.write(daemon.path("priv/token.cfg"), b"html5 is the password\n")
    version = daemon.status()["tree"]["version"]
    cfs.write(daemon.path("datacenter.cfg"), b"keyboard: fr\nconsole: html5\n")
    cfs.write(daemon.path("later"), b"new")
    with_later = daemon.status()["tree"]["version"]
    with Console(*places_of(daemon)) as console:
        page.open(console.address)
        page.press("Files")
        page.sees("datacenter.cfg", "priv/", "later")

        # By keyboard.
        names = [row["name"] for row in listed_rows(page)]
        page.run('document.querySelector(".list").focus()')
        page.keys(*["ArrowDown"] * names.index("priv/"), "Enter")
        page.sees("token.cfg")
        page.press("/etc/pve")
        page.sees("datacenter.cfg")
        page.type("Search names and contents", "HTML5")
        page.press("Search")
        page.sees("Matches: 1", "2: console: html5")
        page.press("datacenter.cfg")
        page.sees("keyboard: fr", "Change history", "changed datacenter.cfg")
        keep_picture(page, "file")
        check_accessibility(page)

        page.press("changed datacenter.cfg")
        page.sees("keyboard: de", "Before")
        page.press("Show journal records")
        page.sees("wrote datacenter.cfg")

        # The whole tree as it was, and back to it.
        page.run('location.hash = `#/tree?path=&at=${a[0]}`', str(version))
        page.sees(f"Viewing version {version}", "datacenter.cfg")
        assert "later" not in page.text()
        page.type("Search names and contents", "keyboard")
        page.press("Search")
        page.sees("1: keyboard: de")
        page.press("Compare with the current state")
        page.sees("later: absent → file", "datacenter.cfg: file → file")
        page.press("Restore all files")
        page.sees("delete later", "write datacenter.cfg", "After this operation")
        cfs.wait_for(lambda: marked_words(page) == [["fr"], ["de"]], "the restore's diff",
                     browser.SECONDS, browser.LOOK_EVERY)
        check_accessibility(page)
        assert cfs.read(daemon.path("later")) == b"new", "only shown until now"
        page.press("Restore")
        page.sees("The previous state is saved as snapshot before-restore-")
        assert cfs.read(daemon.path("datacenter.cfg")).startswith(b"keyboard: de")
        # The kernel is told a moment later.
        cfs.wait_for(lambda: not os.path.exists(daemon.path("later")), "the file is gone", 30)

        # A single file comes back too.
        page.run('location.hash = `#/tree?path=later&at=${a[0]}`', str(with_later))
        page.press("Restore this path")
        page.sees("create later")
        page.press("Restore")
        page.sees("Restore complete. Changes:")
        cfs.wait_for(lambda: os.path.exists(daemon.path("later")), "the file is back", 30)

        # Private files come with a click, and not before.
        for at in ("", f"&at={version}"):
            page.run('location.hash = `#/tree?path=priv/token.cfg${a[0]}`', at)
            page.sees("This file is private")
            assert "the password" not in page.text()
            page.press("Show contents")
            page.sees("html5 is the password")
            page.press("/etc/pve")
            page.sees("datacenter.cfg")
    daemon.stop()


def marked_words(page):
    return page.run("""
        return ["del", "ins"].map((tag) => [...document.querySelectorAll(tag)].map((one) => one.textContent))""")


def test_a_diff_marks_words_and_keeps_line_numbers_on_one_row(places, page):
    lines = "".join(f"line {number}\n" for number in range(120))
    with Console(*places) as console:
        page.open(console.address)
        page.find("Guests")
        page.run("""
            const {sideBySide} = await import("/compare.js");
            document.querySelector("main").replaceChildren(sideBySide(a[0], a[1], ["before", "after"]))""",
                 lines + "net0: bridge=vmbr0,tag=10 <i>\n" + "a," * 100_000,
                 lines + "net0: bridge=vmbr1,tag=10 <i>\n" + "b;" * 100_000)
        assert page.run("""
            return [...document.querySelectorAll(".number")].map((cell) => {
                const range = new Range();
                range.selectNodeContents(cell);
                return range.getClientRects().length;
            })""") == [1] * 10
        assert marked_words(page) == [["vmbr0"], ["vmbr1"]], "the long line is not compared"
        page.sees("tag=10 <i>")


def lists(page, titles):
    """Waits until the timeline has exactly these lines."""
    def listed():
        return page.run('return [...document.querySelectorAll(".edits summary")].map((one) => one.textContent)')
    try:
        cfs.wait_for(lambda: listed() == titles, "the timeline", browser.SECONDS, browser.LOOK_EVERY)
    except cfs.NotInTime:
        assert listed() == titles


def save(daemon, path, content, program="tee"):
    """Each process makes an edit of its own."""
    arguments = [daemon.path(path)] if program == "tee" else ["/dev/stdin", daemon.path(path)]
    cfs.run(program, *arguments, data=content.encode(), check=True)


def filter_by(page, label, text):
    page.type(label, text)
    page.keys("Enter")


GUEST = "nodes/pve1/qemu-server/100.conf"


def test_the_timeline_has_pages_and_filters(make_daemon, page):
    daemon = make_daemon().start()
    os.makedirs(os.path.dirname(daemon.path(GUEST)))
    save(daemon, GUEST, "name: web\n", "cp")
    names = [f"<b>{number}" for number in range(62)]
    for name in names:
        save(daemon, name, "x")
    created = [f"created {name}" for name in reversed(names)]
    with Console(*places_of(daemon)) as console:
        page.open(console.address)
        lists(page, created[:30])
        page.press("Older")
        lists(page, created[30:60])
        page.press("Newer")
        lists(page, created[:30])

        filter_by(page, "Author", "CP")  # its only edit is not in the first response
        lists(page, ["created 100 (web)"])
        filter_by(page, "Author", "tee")
        for start in (0, 30):
            lists(page, created[start:start + 30])
            page.press("Older")
        lists(page, created[60:])
        assert "Older" not in page.text()

        filter_by(page, "Path", "/etc/pve/<b>7")
        lists(page, ["created <b>7"])
        filter_by(page, "Source node", "pve2")
        page.sees("No edits found.")
        filter_by(page, "Source node", "local")
        lists(page, ["created <b>7"])
        page.press("Clear filters")
        lists(page, created[:30])

        page.press("Guests")
        page.press("History of guest 100")
        lists(page, ["created 100 (web)"])
        filter_by(page, "Guest (VMID)", "101")
        page.sees("No edits found.")
    daemon.stop()


def is_in_view(page, control):
    return page.run("""
        const {left, bottom} = a[0].getBoundingClientRect();
        return document.elementFromPoint(left + 10, bottom - 1) === a[0]""", {browser.ELEMENT: page.find(control)})


def test_an_undo_preview_shows_the_whole_undo(make_daemon, page):
    daemon = make_daemon().start()
    os.mkdir(daemon.path("priv"))
    files = {"a.cfg": "old\n" * 200, "b.cfg": "b is old\n", "priv/c": "secret is old\n"}
    for path, content in files.items():
        save(daemon, path, content)
    cfs.run("sed", "-i", "s/old/new/", *map(daemon.path, files), check=True)
    with Console(*places_of(daemon)) as console:
        page.open(console.address)
        filter_by(page, "Path", "a.cfg")
        lists(page, ["changed a.cfg", "created a.cfg"])
        page.press("Undo")
        page.sees("b is old", "Show differences in private file priv/c", "200\told")
        assert marked_words(page) == [["new"] * 201, ["old"] * 201]
        assert "secret" not in page.text()
        assert is_in_view(page, "Undo this edit")
        with phone_size(page):
            assert is_in_view(page, "Undo this edit")

        save(daemon, "b.cfg", "edited after the preview\n")
        page.press("Undo this edit")
        page.sees("cannot undo edit")
        assert daemon.get("b.cfg") == b"edited after the preview\n"

        cfs.run("mv", daemon.path("b.cfg"), daemon.path("moved.cfg"), check=True)
        save(daemon, "new.cfg", "to be deleted\n")
        page.run('location.hash = "#/history"')
        page.sees("created new.cfg")
        page.press("Undo")
        page.find("css:dialog td.gone")
        page.sees("delete new.cfg", "to be deleted")
        page.press("Cancel")
        page.press("css:.edits > li:nth-child(2) > button")
        page.press("Undo this edit")
        page.sees("Undo complete.")
    assert daemon.get("b.cfg") == b"edited after the preview\n"
    assert daemon.get("new.cfg") == b"to be deleted\n"
    daemon.stop()


def test_an_undo_preview_names_neighbors_and_an_uncertain_beginning(make_daemon, page):
    daemon = make_daemon().start()
    daemon.put("a.cfg", b"old\n")
    undo_oracle.await_isolation(daemon)
    cfs.run(*logins.logged_in(65534, "sh", "-c", "echo 1 >'<b>'; echo 2 >a.cfg; echo 3 >>a.cfg"),
            cwd=daemon.mount, check=True)
    own, *others = (str(edit["version"]) for edit in daemon.request("history", count=3)["edits"])
    with Console(*places_of(daemon)) as console:
        page.open(console.address)
        filter_by(page, "Author", "nobody")
        lists(page, ["changed a.cfg", "changed a.cfg", "created <b>"])
        page.press("Undo")
        page.sees("uncertain: a.cfg was appended to", "nobody, sh · created <b>", "After this operation",
                  f"cfsgate undo --edit {own},{','.join(others)}")
        assert page.text().index("After this operation") < page.text().index("write a.cfg")
        assert page.run('return document.querySelector("dialog .main").disabled')
        keep_picture(page, "neighbors")
        check_accessibility(page)
        page.press("css:dialog .warn button")
        page.sees("Restore an earlier version", "1\told")
        page.press("Cancel")
        page.press("Undo")
        page.press("Use the beginning shown here")
        page.press("Undo this edit")
        page.sees("Undo complete.", f"cfsgate undo --edit {','.join(others)}")
    assert daemon.get("a.cfg") == b"2\n"
    daemon.stop()


def test_a_trial_is_rolled_back(make_daemon, page):
    daemon = make_daemon().start()
    daemon.put("datacenter.cfg", b"keyboard: de\n")
    daemon.client("try", "datacenter.cfg")
    daemon.put("datacenter.cfg", b"keyboard: fr\n")
    with Console(*places_of(daemon)) as console:
        page.open(console.address)
        page.press("Cluster")
        page.press("Roll back")
        page.sees("was rolled back")
    assert daemon.get("datacenter.cfg") == b"keyboard: de\n"
    daemon.stop()


WEB = """agent: 1
boot: order=scsi0
cores: 2
cpu: x86-64-v2-AES
description: Web server
ide2: none,media=cdrom
machine: q35
memory: 4096
name: web
net0: virtio=BC:24:11:5E:70:01,bridge=vmbr0,tag=10
onboot: 1
ostype: l26
"""


def test_a_guest_edit_is_reviewed_and_restored(make_daemon, page):
    daemon = make_daemon().start()
    os.makedirs(os.path.dirname(daemon.path(GUEST)))
    save(daemon, GUEST, WEB + "lock: backup\n")
    save(daemon, "datacenter.cfg", "keyboard: de\n")
    cfs.run("sed", "-i", "/^lock/d", daemon.path(GUEST), check=True)
    cfs.run("sed", "-i", "s/4096/8192/; s/tag=10/tag=20/", daemon.path(GUEST), check=True)
    save(daemon, "storage.cfg", "dir: local\n")
    with Console(*places_of(daemon)) as console:
        page.open(console.address)
        page.press("changed 100 (web): memory, net0")
        page.sees("tag=20", "History of guest 100")
        assert marked_words(page) == [["4096", "10"], ["8192", "20"]]
        keep_picture(page, "history")
        check_accessibility(page)
        page.press("css:.edits > li:nth-child(2) > button")
        page.sees("After this operation")
        keep_picture(page, "undo")
        check_accessibility(page)
        assert "The result will differ" not in page.text()
        page.keys("Escape")

        page.press("changed 100 (web): memory, net0")
        page.press("css:.edits > li:nth-child(3) summary")
        page.press("Restore the previous version")
        page.sees("The result will differ from this version")
        page.press("Restore")
        page.sees("Restore complete.")
    assert daemon.get(GUEST) == WEB.encode()
    daemon.stop()


def test_an_edit_among_heartbeats_is_undone_in_two_clicks(make_daemon, page):
    daemon = make_daemon().start()
    os.mkdir(daemon.path("ha"))
    for content in (b"dir: local\n", b"dir: typo\n"):
        cfs.replace(daemon.path("storage.cfg"), content)
        for beat in range(100):
            cfs.replace(daemon.path("ha/manager_status"), b"%d" % beat)
    with Console(*places_of(daemon)) as console:
        page.open(console.address)
        page.sees("changed storage.cfg")
        assert "manager_status" not in page.text()
        check_accessibility(page)
        page.press("Undo")
        page.sees("dir: typo", "write storage.cfg")
        assert marked_words(page) == [["typo"], ["local"]]
        page.press("Undo this edit")
        page.sees("Undo complete.")
        assert daemon.get("storage.cfg") == b"dir: local\n"
        page.press("Close")
        lists(page, ["changed storage.cfg", "changed storage.cfg", "created storage.cfg", "created ha",
                     "created cluster-id"])
    daemon.stop()


MANY = 200_000


@pytest.mark.seconds(400)
def test_a_directory_of_200_000_entries_opens_at_once(page):
    rows = [(2, 0, 4, "many", None)] + [(i, 2, 8, f"file-{i:06}", b"x") for i in range(3, MANY + 3)]
    daemon = cfs.imported(rows)
    try:
        daemon.start(seconds=120)
        with Console(*places_of(daemon)) as console:
            page.open(console.address)
            page.press("Files")
            page.sees("many/")
            times = page.run("""
                const row = (text) => [...document.querySelectorAll("[role=option]")]
                    .find((one) => one.textContent.startsWith(text));
                const until = async (condition) => {
                    while (!condition()) await new Promise((done) => setTimeout(done));
                };
                const times = [];
                for (let i = 0; i < 10; ++i) {
                    location.hash = "#/tree?path=";
                    await until(() => row("many/"));
                    const begin = performance.now();
                    row("many/").click();
                    await until(() => row("file-000003"));
                    times.push(performance.now() - begin);
                }
                return times""")
            print(f"opened within {min(times):.0f} to {max(times):.0f} ms")
            # 300 ms on a quiet machine; here others are at work, and the build may be one for finding faults.
            assert min(times) < 3000, times
            page.run('document.querySelector(".list").focus()')
            page.keys("End")
            page.sees(f"file-{MANY + 2:06}")
            assert page.run('return document.querySelectorAll("[role=option]").length') < 100
        daemon.stop()
    finally:
        daemon.remove()


# --- Clusters ---

needs_hosts = pytest.mark.needs(machines.why_not)


@needs_hosts
@pytest.mark.seconds(400)
def test_a_ring_that_is_cut_and_healed_while_the_page_is_open(page):
    with cluster.Cluster(3) as ring:
        start_cluster(ring)
        for node in ring.nodes:  # as the management stack does
            os.makedirs(f"{ring[1].tree}/nodes/{node.name}/qemu-server", exist_ok=True)
        cfs.write(f"{ring[1].tree}/nodes/n3/qemu-server/100.conf", b"name: web\n")
        with Console(node=ring[1]) as console:
            page.open(console.address)
            page.press("Cluster")
            page.sees("The cluster has quorum: 3 of 3 votes", "Node failures tolerated: 1")
            ring[2].exec(cfs.program("cfsgate"), "try", "--for", "5m", "datacenter.cfg", check=True)
            page.sees("pending trial", "will be rolled back in")
            assert node_marks(page) == {"n1": "healthy", "n2": "warning", "n3": "healthy"}
            keep_picture(page, "cluster")
            check_accessibility(page)
            page.press("Confirm")
            page.sees(HEALTHY)

            ring.partition([2, 3], [1])
            page.sees("No quorum", "1 of 3 votes, 2 required", "This node has no quorum")
            cfs.wait_for(lambda: "healthy" not in node_marks(page).values(), "no node is green",
                         browser.SECONDS, browser.LOOK_EVERY)
            assert node_marks(page)["n1"] == "problem"
            page.find("css:.link.broken ~ .link.broken")
            keep_picture(page, "cut")
            check_accessibility(page)
            ring.heal()
            page.sees("The cluster has quorum: 3 of 3 votes", HEALTHY)

            # The guest of a dead node goes to another one.
            ring[3].kill()
            page.sees("n3 is offline")
            assert node_marks(page)["n3"] == "problem"
            page.press("Show guests")
            page.sees("n3 OFFLINE", "100", "web")
            page.press("Recover guests from a failed node")
            page.choose("Target node", "n2")
            page.press("Preview")
            page.sees("Preflight checks failed")
            # Its links go down some seconds later.
            while "corosync on n3 is still connected" in page.text():
                page.press("Check again")
                page.sees("Preflight checks failed")
            page.sees("cannot verify that n3 is powered off")
            keep_picture(page, "guests")
            check_accessibility(page)
            page.press("Override this check")
            page.press("Check again")
            page.sees("move nodes/n3/qemu-server/100.conf to nodes/n2/qemu-server/100.conf")
            page.press("Apply")
            page.sees("Done.")
            assert os.path.exists(f"{ring[1].tree}/nodes/n2/qemu-server/100.conf")


def do_steps(page):
    page.press("Preview")
    page.press("Apply")
    page.sees("Done: ", seconds=3 * browser.SECONDS)


def witness_line(witness, name):
    said = witness.cfsgate("cluster", "witness", name).stdout.splitlines()
    return next(line for line in said if line.startswith("cfsgate-witness:"))


@needs_hosts
@pytest.mark.seconds(600)
def test_a_cluster_is_made_joined_and_left_in_the_page(page):
    with machines.Machines(3) as hosts:
        first, second, witness = hosts.nodes
        with Console(node=first) as one, Console(node=second) as other:
            page.open(one.address)
            page.press("Membership")
            page.press("Create a cluster")
            page.type("Cluster name", "lab")
            page.choose("Link 0", f"eth0: {first.address}")
            page.press("Preview")
            page.sees("Planned steps:", "write /etc/corosync/corosync.conf")
            keep_picture(page, "membership")
            check_accessibility(page)
            page.press("Apply")
            page.sees("Done: ")
            assert machines.nodes(first) == {"n1": (1, True)}

            page.press("Cluster")
            page.press("Membership")
            page.press("Invite a host")
            page.type("New node name", "n2")
            page.press("Create token")
            line = page.run("return a[0].value", {browser.ELEMENT: page.find("Join token")})
            assert line.startswith("cfsgate-invitation:")
            page.sees("Expires")

            with Browser() as there:
                there.open(other.address)
                there.press("Membership")
                there.press("Join a cluster")
                there.type("Join token or member name", line)
                do_steps(there)
                there.sees("this node is a member of the cluster lab")
            machines.agree([first, second], {"n1": 1, "n2": 1})

            page.type("New node name", "n7")
            page.press("Create token")
            page.sees("n7\t")  # in the list, in the place of the one that was used
            page.press("Revoke")
            page.sees("No active join tokens.")

            page.press("Cluster")
            page.sees("2 of 2 votes")
            version = json.loads(second.cfsgate("status", "--json").stdout)["version"]
            cfs.wait_for(lambda: version in page.run("""
                return [...document.querySelectorAll("tr")].find((row) => row.innerText.startsWith("n2")).innerText"""),
                         "n2 tells its version", 60, browser.LOOK_EVERY)
            second.exec(*logins.logged_in(0, "sh", "-c", "echo keyboard: de >/etc/pve/datacenter.cfg"),
                        check=True)
            page.run('location.hash = "#/tree?path=datacenter.cfg"')
            page.sees("root, sh")  # the author travels with the change

            witness.exec("mkdir", "-p", "/etc/corosync/qnetd", check=True)
            page.press("Membership")
            page.press("Set up a QDevice")
            page.type("QDevice token or QNetd server", witness_line(witness, "other"))
            page.press("Preview")
            page.sees("for the cluster other")
            page.type("QDevice token or QNetd server", witness_line(witness, "lab"))
            page.press("Preview")
            page.sees("Planned steps:")
            if cfs.LONG:  # two minutes until it votes, and is gone again
                witness.spawn("corosync-qnetd", "-f", log="qnetd")
                page.press("Apply")
                page.sees("Done: ", seconds=3 * browser.SECONDS)
                page.press("Cluster")
                page.sees("3 of 3 votes", "alive, voting")
                page.press("Membership")
                page.press("Remove the QDevice")
                do_steps(page)

            page.press("Cluster")
            page.press("Membership")
            page.press("Remove a node")
            page.choose("Node", "n2")
            do_steps(page)
            assert machines.nodes(first) == {"n1": (1, True)}
