"""A headless Chromium with one tab, driven by Selenium."""

import json
import subprocess

from selenium import webdriver

from tests.harness import toolchains
from tests.harness.programs import ROOT, need
from tests.harness.timing import wait_until

PICTURES = ROOT / ".build/pictures"  # of each view; docs/pictures has some
WAIT_S = 60
FLAGS = "headless no-sandbox disable-gpu no-proxy-server hide-scrollbars"
AXE = "axe-core@4.14.2"


def axe_source():
    folder = ROOT / ".build" / AXE
    script = folder / "node_modules/axe-core/axe.min.js"
    if not script.exists():
        toolchains.require("npm")
        subprocess.run(
            ["npm", "install", "--no-audit", "--ignore-scripts", "--prefix", folder, AXE],
            check=True,
        )
    return script.read_text()


class Browser:
    def __enter__(self):
        need("chromium", "chromium-driver", "fonts-inter", "pngquant")
        options = webdriver.ChromeOptions()
        for flag in FLAGS.split():
            options.add_argument(f"--{flag}")
        options.accept_insecure_certs = True
        options.ignore_local_proxy_environment_variables()
        options.set_capability("goog:loggingPrefs", {"browser": "ALL", "performance": "ALL"})
        service = webdriver.chrome.service.Service("/usr/bin/chromedriver")
        self.driver = webdriver.Chrome(options=options, service=service)
        self.driver.set_script_timeout(10 * WAIT_S)
        return self

    def __exit__(self, *_):
        self.driver.quit()

    def open(self, url):
        self.driver.get(url)

    def call(self, method, **params):
        """Calls the DevTools protocol, for what WebDriver lacks."""
        return self.driver.execute_cdp_cmd(method, params)

    def errors(self):
        """Uncaught exceptions and violations of the security policy since the last call."""
        log = self.driver.get_log("browser")
        return [entry for entry in log if entry["source"] in ("javascript", "security")]

    def violations(self):
        """What axe-core finds with its default rules: WCAG A and AA, and best practices."""
        if not self.value("'axe' in window"):
            self.call("Runtime.evaluate", expression=axe_source())
        return self.value("""axe.run({resultTypes: ['violations'], preload: false}).then(found =>
            found.violations.flatMap(rule =>
                rule.nodes.map(node => [rule.id, node.html, node.failureSummary])))""")

    def check_accessibility(self):
        for screen in (360, 1000, "dark"), (1280, 800, "light"):
            self.screen(*screen)
            found = self.violations()
            assert not found, (screen, found)

    def requested_urls(self):
        """Since the last call."""
        log = self.driver.get_log("performance")
        events = (json.loads(entry["message"])["message"] for entry in log)
        sent = (event for event in events if event["method"] == "Network.requestWillBeSent")
        return {event["params"]["request"]["url"] for event in sent} - {"data:,"}  # the empty tab

    def value(self, expression):
        return self.driver.execute_script(f"return {expression}")

    def text(self):
        return self.value("document.body?.innerText ?? ''")

    def texts(self, selector):
        return self.value(f"[...document.querySelectorAll({selector!r})].map(e => e.textContent)")

    def attributes(self, selector, name):
        elements = f"[...document.querySelectorAll({selector!r})]"
        return self.value(f"{elements}.map(e => e.getAttribute({name!r}))")

    def point_at(self, selector):
        box = self.value(f"document.querySelector({selector!r}).getBoundingClientRect()")
        x, y = box["x"] + box["width"] / 2, box["y"] + box["height"] / 2
        self.call("Input.dispatchMouseEvent", type="mouseMoved", x=x, y=y)

    def until(self, holds):
        """Adds the page's text and the browser's log to the error of a wait."""
        wait_until(
            holds,
            WAIT_S,
            lambda: f"{self.text()}\n{self.driver.get_log('browser')[-3:]}",
            interval_s=0.1,
            factor=1,
        )

    def click(self, selector):
        self.until(lambda: self.texts(selector))
        # In one script, because a refresh can move the element at any time.
        assert self.driver.execute_script(f"""
            const element = document.querySelector({selector!r})
            element.scrollIntoView({{block: 'center'}})
            const box = element.getBoundingClientRect()
            const top = document.elementFromPoint(box.x + box.width / 2, box.y + box.height / 2)
            element.focus()
            element.click()
            return element.contains(top)"""), f"{selector} is hidden"

    def confirm(self, button, **fields):
        """Presses a button of the view, fills in its dialog, and confirms."""
        self.click(f"main button[name={button}]")
        for name, text in fields.items():
            self.enter(name, text)
        self.check_accessibility()
        self.click("dialog[open] .primary")

    def enter(self, name, text):
        """Replaces the text of a field."""
        self.click(f"input[name={name}]")
        self.value("document.activeElement.select()")
        self.call("Input.insertText", text=text)

    def choose(self, name, value):
        self.driver.execute_script(f"""
            const element = document.querySelector('select[name={name}]')
            element.value = {value!r}
            element.dispatchEvent(new Event('input', {{bubbles: true}}))""")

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
        png = self.driver.get_screenshot_as_png()
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(subprocess.check_output(["pngquant", "--nofs", "128", "-"], input=png))
