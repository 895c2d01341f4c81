"""A headless Chromium with one tab, which is driven through its debugging pipe."""

import base64
import json
import subprocess
import tempfile
import time

WAIT_S = 60


class Browser:
    def __enter__(self):
        self.profile = tempfile.TemporaryDirectory(ignore_cleanup_errors=True)
        self.process = subprocess.Popen(
            [
                "sh",
                "-c",
                'exec chromium "$@" 3<&0 4>&1 </dev/null >/dev/null 2>&1',
                "sh",
                "--headless",
                "--no-sandbox",
                "--disable-gpu",
                "--disable-background-networking",
                "--no-proxy-server",
                "--hide-scrollbars",
                "--remote-debugging-pipe",
                f"--user-data-dir={self.profile.name}",
            ],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
        )
        self.unread, self.session, self.events = b"", {}, []
        tab = self.call("Target.createTarget", url="about:blank")
        self.session = self.call("Target.attachToTarget", flatten=True, **tab)
        for domain in "Runtime", "Log", "Network":
            self.call(f"{domain}.enable")
        return self

    def __exit__(self, *_):
        self.process.communicate()  # it ends when its pipe closes
        self.profile.cleanup()

    def call(self, method, **params):
        request = {
            "id": 1,
            "method": method,
            "params": params,
            **({} if method.startswith("SystemInfo") else self.session),
        }
        self.process.stdin.write(json.dumps(request).encode() + b"\0")
        self.process.stdin.flush()
        while True:
            while b"\0" not in self.unread:
                more = self.process.stdout.read1()
                assert more, "Chromium has ended"
                self.unread += more
            text, self.unread = self.unread.split(b"\0", 1)
            message = json.loads(text)
            if "id" in message:
                assert "result" in message, (request, message)
                return message["result"]
            self.events.append(message)

    def cpu_s(self):
        return sum(one["cpuTime"] for one in self.call("SystemInfo.getProcessInfo")["processInfo"])

    def captured(self, method):
        return [event["params"] for event in self.events if event["method"] == method]

    def value(self, script):
        """None if the script throws."""
        done = self.call("Runtime.evaluate", expression=script, returnByValue=True)
        return None if "exceptionDetails" in done else done["result"].get("value")

    def texts(self, selector):
        return self.value(f"[...document.querySelectorAll({selector!r})].map(e => e.textContent)")

    def until(self, holds):
        deadline = time.monotonic() + WAIT_S
        while not holds():
            assert time.monotonic() < deadline, (
                self.value("document.body.innerText"),
                self.captured("Runtime.consoleAPICalled")[-1:],
            )
            time.sleep(0.02)

    def click(self, selector):
        self.until(lambda: self.texts(selector))
        # In one script, because a refresh can move the element at any time.
        assert self.value(f"""{{
            const element = document.querySelector({selector!r})
            element.scrollIntoView({{block: 'center'}})
            const box = element.getBoundingClientRect()
            const top = document.elementFromPoint(box.x + box.width / 2, box.y + box.height / 2)
            element.focus()
            element.click()
            element.contains(top)}}"""), f"{selector} is hidden"

    def confirm(self, button, **fields):
        """Presses a button of the view, fills in its dialog, and confirms."""
        self.click(f"main button[name={button}]")
        for name, text in fields.items():
            self.enter(name, text)
        self.click("dialog[open] .primary")

    def enter(self, name, text):
        """Replaces the text of a field."""
        self.click(f"input[name={name}]")
        self.value("document.activeElement.select()")
        self.call("Input.insertText", text=text)

    def choose(self, name, value):
        self.value(f"""{{
            const element = document.querySelector('select[name={name}]')
            element.value = {value!r}
            element.dispatchEvent(new Event('input', {{bubbles: true}}))}}""")

    def screen(self, width, height, scheme="light"):
        self.call(
            "Emulation.setDeviceMetricsOverride",
            width=width,
            height=height,
            deviceScaleFactor=1,
            mobile=width < 600,
        )
        self.call(
            "Emulation.setEmulatedMedia",
            features=[
                {"name": "prefers-color-scheme", "value": scheme},
                {"name": "prefers-reduced-motion", "value": "reduce"},
            ],
        )

    def picture(self, path):
        self.value("scrollTo(0, 0)")
        png = base64.b64decode(self.call("Page.captureScreenshot")["data"])
        path.write_bytes(subprocess.check_output(["pngquant", "--nofs", "128", "-"], input=png))
