#!/usr/bin/env python3
"""Drives one tab of headless Chromium through the DevTools protocol, for tests in shell.

usage: browser.py REQUESTS REPLIES

Both arguments are named pipes. Each request is one of the following, and its reply is a text:

    open URL          load a page
    eval EXPRESSION   evaluate JavaScript in the page
    enter             press the Enter key, and wait for the page that it opens
    no-script         disable the scripts of the pages that are loaded later
    size WIDTH HEIGHT show the pages as a phone with such a screen does
    screenshot FILE   save a PNG file
"""
import base64
import json
import os
import signal
import subprocess
import sys

FLAGS = ["--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-sync",
         "--disable-background-networking", "--disable-component-update", "--no-proxy-server",
         "--host-resolver-rules=MAP * ~NOTFOUND , EXCLUDE 127.0.0.1 , EXCLUDE 192.0.2.1",
         "--window-size=1200,900", "--enable-logging=stderr", "--remote-debugging-pipe"]


class Browser:
    def __init__(self):
        flags = FLAGS + [f"--user-data-dir={os.getcwd()}/profile"]
        if os.geteuid() == 0:
            flags.append("--no-sandbox")
        # Chromium reads commands from descriptor 3, and replies on descriptor 4.
        self.process = subprocess.Popen(
            ["sh", "-c", 'exec chromium "$@" 3<&0 4>&1 </dev/null >&2', "sh", *flags],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.number = 0
        self.unread = b""
        self.session = {}

    def attach(self):
        target = self.call("Target.createTarget", url="about:blank")
        self.session = self.call("Target.attachToTarget", flatten=True, **target)
        self.call("Page.enable")

    def receive(self):
        while b"\0" not in self.unread:
            data = self.process.stdout.read1()
            if not data:
                sys.exit("browser.py: Chromium has exited")
            self.unread += data
        message, self.unread = self.unread.split(b"\0", 1)
        return json.loads(message)

    def call(self, method, **params):
        self.number += 1
        message = {"id": self.number, "method": method, "params": params, **self.session}
        self.process.stdin.write(json.dumps(message).encode() + b"\0")
        self.process.stdin.flush()
        while (reply := self.receive()).get("id") != self.number:
            pass
        return reply.get("result", reply)

    def await_load(self):
        while self.receive().get("method") != "Page.loadEventFired":
            pass

    def execute(self, verb, argument):
        if verb == "open":
            self.call("Page.navigate", url=argument)
            self.await_load()
        elif verb == "enter":
            self.call("Input.dispatchKeyEvent", type="keyDown", key="Enter", text="\r",
                      windowsVirtualKeyCode=13)
            self.await_load()
        elif verb == "no-script":
            self.call("Emulation.setScriptExecutionDisabled", value=True)
        elif verb == "size":
            width, height = map(int, argument.split())
            self.call("Emulation.setDeviceMetricsOverride", width=width, height=height,
                      deviceScaleFactor=2, mobile=True)
        elif verb == "screenshot":
            with open(argument, "wb") as file:
                file.write(base64.b64decode(self.call("Page.captureScreenshot")["data"]))
        else:
            reply = self.call("Runtime.evaluate", expression=argument, returnByValue=True)
            value = reply.get("result", {}).get("value", reply)
            return value if isinstance(value, str) else json.dumps(value)
        return ""


def main():
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    browser = Browser()
    try:
        browser.attach()
        print("ready", flush=True)
        while True:
            with open(sys.argv[1]) as requests:
                verb, _, argument = requests.read().strip().partition(" ")
            with open(sys.argv[2], "w") as replies:
                print(browser.execute(verb, argument), file=replies)
    finally:
        browser.process.stdin.close()  # which ends Chromium
        browser.process.wait()


main()
