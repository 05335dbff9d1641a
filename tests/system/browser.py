# SPDX-License-Identifier: Apache-2.0
"""A headless Chromium that looks at the console, driven by the W3C's WebDriver protocol.

    with Console(["cfsgate", "web"]) as console, Browser() as browser:
        browser.open(console.address)
        browser.press("Files")
        browser.sees("storage.cfg")

Waiting is always for what a person would see. Nothing leaves this machine.
"""
import base64
import ctypes
import hashlib
import hmac
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
import urllib.error
import urllib.request

import cfs

ELEMENT = "element-6066-11e4-a52e-4f735466cecf"  # the protocol's name for a reference
SECONDS = 60  # for what takes moments on a quiet machine
LOOK_EVERY = 0.1  # each look costs the browser some work
KEYS = {"Enter": "\ue007", "Tab": "\ue004", "Escape": "\ue00c", "ArrowDown": "\ue015", "ArrowUp": "\ue013",
        "End": "\ue010", "Home": "\ue011", "F5": "\ue035"}
FLAGS = ["--headless=new", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
         "--disable-component-update", "--disable-sync", "--disable-dev-shm-usage", "--hide-scrollbars",
         "--force-device-scale-factor=1"]


def why_not():
    """The reason for which there is no browser here, or nothing: for pytest.mark.needs."""
    missing = [name for name in ("chromium", "chromedriver") if not shutil.which(name)]
    return f"missing programs: {' '.join(missing)} (packages chromium and chromium-driver)" if missing else None


class Browser:
    """`dark`, `width` and `language`: as the person's device has them."""

    def __init__(self, width=1200, height=900, dark=False, language="en-US"):
        self.profile = tempfile.mkdtemp(prefix="cfs.browser.", dir="/tmp")
        environment = {**os.environ, "HOME": self.profile, "LANGUAGE": language.replace("-", "_")}
        self.log = open(os.path.join(self.profile, "log"), "w+", encoding="utf-8")
        self.driver = subprocess.Popen(["chromedriver", "--port=0"], stdout=self.log, stderr=self.log,
                                       env=environment, start_new_session=True)
        flags = [*FLAGS, f"--window-size={width},{height}", f"--user-data-dir={self.profile}/data",
                 f"--lang={language}"]
        flags += ["--no-sandbox"] if os.geteuid() == 0 else []
        try:
            port = cfs.wait_for(self._port, "chromedriver listens", SECONDS)
            self.url = f"http://127.0.0.1:{port}"
            options = {"binary": shutil.which("chromium"), "args": flags,
                       "prefs": {"intl.accept_languages": language}}
            made = self.call("POST", "/session", {"capabilities": {"alwaysMatch": {"goog:chromeOptions": options}}})
            self.url += f"/session/{made['sessionId']}"
            scheme = "dark" if dark else "light"
            self.develop("Emulation.setEmulatedMedia",
                         features=[{"name": "prefers-color-scheme", "value": scheme}])
            if width < 500:  # windows are wider
                self.develop("Emulation.setDeviceMetricsOverride", width=width, height=height,
                             deviceScaleFactor=1, mobile=True)
        except BaseException:
            self.close()
            raise

    def _port(self):
        with open(self.log.name, encoding="utf-8", errors="replace") as log:
            found = re.search(r"started successfully on port (\d+)", log.read())
        return found and int(found[1])

    def call(self, method, path, body=None):
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(self.url + path, data=data, method=method)
        try:
            with urllib.request.urlopen(request, timeout=3 * SECONDS) as answer:
                return json.load(answer)["value"]
        except urllib.error.HTTPError as error:
            raise BrowserError(json.load(error)["value"]["message"].split("\n")[0]) from None

    def develop(self, command, **parameters):
        """A command of the browser's developer tools."""
        return self.call("POST", "/goog/cdp/execute", {"cmd": command, "params": parameters})

    def open(self, address):
        self.call("POST", "/url", {"url": address})

    def run(self, script, *arguments):
        """The value of a function's body in the page, which may wait."""
        text = ("const done = arguments[arguments.length - 1];"
                f"(async (...a) => {{ {script} }})(...arguments).then(value => done({{value}}), "
                "error => done({error: String(error?.stack ?? error)}))")
        answer = self.call("POST", "/execute/async", {"script": text, "args": list(arguments)})
        assert "error" not in answer, answer["error"]
        return answer.get("value")

    def text(self):
        return self.run("return document.body.innerText")

    def sees(self, *texts, seconds=SECONDS):
        """Waits until the page shows them all."""
        try:
            cfs.wait_for(lambda: all(text in self.text() for text in texts), f"the page shows {texts}", seconds,
                         LOOK_EVERY)
        except cfs.NotInTime as error:
            raise cfs.NotInTime(f"{error}; it shows: {self.text()}") from None

    def find(self, how):
        """Waits for the first visible control with this name, or element with this selector ("css:...")."""
        selector = how.removeprefix("css:") if how.startswith("css:") else None
        script = """
            const name = (one) => (one.getAttribute("aria-label") ??
                [...(one.labels ?? [])].map((label) => label.innerText).join(" ")) || one.innerText;
            const all = a[0] ? document.querySelectorAll(a[0])
                : document.querySelectorAll("a,button,input,select,textarea,summary,[role=option]");
            return [...all].find((one) => one.checkVisibility() && !one.disabled
                && (a[0] || name(one).trim().split("\\n")[0].trim() === a[1])) ?? null"""

        def look():
            return self.run(script, selector, how)
        try:
            return cfs.wait_for(look, how, SECONDS, LOOK_EVERY)[ELEMENT]
        except cfs.NotInTime as error:
            raise cfs.NotInTime(f"{error}; the page shows: {self.text()}") from None

    def act(self, how, action, **parameters):
        """What is drawn anew under the hand is tried once more."""
        def attempt():
            try:
                self.call("POST", f"/element/{self.find(how)}/{action}", parameters)
                return True
            except BrowserError as error:
                if not re.search("stale|intercepted|interactable", str(error)):
                    raise
                return False
        cfs.wait_for(attempt, f"{action} {how}", SECONDS, LOOK_EVERY)

    def press(self, how):
        self.act(how, "click")

    def type(self, how, text):
        """Into a field, in the place of what is there; at once, like a paste."""
        self.act(how, "clear")
        self.act(how, "click")
        self.develop("Input.insertText", text=text)

    def keys(self, *names):
        """On whatever has the focus."""
        strokes = [{"type": kind, "value": KEYS.get(name, name)} for name in names for kind in ("keyDown", "keyUp")]
        self.call("POST", "/actions", {"actions": [{"type": "key", "id": "keyboard", "actions": strokes}]})

    def choose(self, how, value):
        """An entry of a list, by its value or text."""
        element = {ELEMENT: self.find(how)}
        assert self.run("""
            const found = [...a[0].options].find((one) => one.value === a[1] || one.text === a[1]);
            if (!found) return false;
            a[0].value = found.value;
            a[0].dispatchEvent(new Event("change", {bubbles: true}));
            return true""", element, value), f"{how}: no {value}"

    def picture(self, path):
        with open(path, "wb") as file:
            file.write(base64.b64decode(self.call("GET", "/screenshot")))

    def close(self):
        try:
            if "/session/" in getattr(self, "url", ""):
                self.call("DELETE", "")
        except (OSError, BrowserError):
            pass
        finally:
            # The driver's own group, with the browser.
            os.killpg(self.driver.pid, signal.SIGKILL)
            self.driver.wait()
            self.log.close()
            shutil.rmtree(self.profile, ignore_errors=True)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()


class BrowserError(Exception):
    """What the driver says."""


def proof(entered, count, call, body):
    """As the page makes it. `entered`: the answer to its ticket."""
    text = f"{count} /api/{call} {json.dumps(body)}"
    return f"{entered['page']} {count} {hmac.digest(entered['key'].encode(), text.encode(), hashlib.sha256).hex()}"


class Console:
    """`cfsgate web`, on this host or on a node of a cluster: then the browser comes through a tunnel, as by ssh."""

    def __init__(self, *arguments, node=None):
        command = [cfs.program("cfsgate"), "web", *arguments]
        if node:
            self.keeper = node.spawn(*command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
            self.process = self.keeper.popen
        else:
            self.process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.printed = ""
        self.port = self.ticket = None
        self.read_address()
        self.tunnel = Tunnel(node, self.port) if node else None

    def read_address(self):
        """The next one that is printed: at the start, and for another page when one has entered."""
        for line in map(bytes.decode, self.process.stdout):
            self.printed += line
            found = re.search(r"^http://127.0.0.1:(\d+)/#(\w+)$", line)
            if found:
                self.port, self.ticket = self.port or int(found[1]), found[2]
                return
        raise AssertionError(self.printed)

    @property
    def address(self):
        port = self.tunnel.port if self.tunnel else self.port
        return f"http://127.0.0.1:{port}/#{self.ticket}"

    def end(self):
        """Returns the exit code."""
        if self.tunnel:
            self.tunnel.close()
            self.keeper.end(signal.SIGTERM)
            return None
        self.process.send_signal(signal.SIGTERM)
        return self.process.wait(SECONDS)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        if self.process.poll() is None:
            self.end()
        self.process.stdout.close()


class Tunnel:
    """Takes connections here on to a loopback port of a node, or of this host."""

    def __init__(self, node, port):
        self.node, self.target = node, port
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        self.ends = []
        self.thread = threading.Thread(target=self._accept, daemon=True)
        self.thread.start()

    def _accept(self):
        if self.node:  # the thread alone goes into its network; its sockets stay there
            with open(f"/proc/{self.node.init.pid}/ns/net", "rb") as network:
                assert ctypes.CDLL(None, use_errno=True).setns(network.fileno(), 0) == 0
        while True:
            try:
                near, _ = self.listener.accept()
                far = socket.create_connection(("127.0.0.1", self.target))
            except OSError:
                return
            self.ends += near, far
            for one, other in ((near, far), (far, near)):
                threading.Thread(target=self._carry, args=(one, other), daemon=True).start()

    @staticmethod
    def _carry(one, other):
        try:
            while data := one.recv(65536):
                other.sendall(data)
        except OSError:
            pass
        for end in (one, other):
            try:
                end.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass

    def close(self):
        """With the connections, as when ssh ends."""
        for end in (self.listener, *self.ends):
            try:
                end.shutdown(socket.SHUT_RDWR)  # wakes whoever waits for it
            except OSError:
                pass
            end.close()
        self.thread.join(SECONDS)  # it keeps the port until then
