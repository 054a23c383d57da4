"""The status page of a node in a browser, its data, and screenshots of it."""

import json
import os
import re
from pathlib import Path

from browser import Browser, chromium
from harness import Skipped, wait_for
from metrics import get

PICTURES = os.environ.get("E2E_PICTURES")  # if set, tests save screenshots in this folder
NAMES = ["alpha", "beta", "gamma"]


def picture(page, name):
    for scheme in ("light", "dark"):
        page.scheme(scheme)
        page.screenshot(Path(PICTURES) / f"page-{name}-{scheme}.png")
    page.screenshot(Path(PICTURES) / f"page-{name}-narrow.png", 420, 1700)


def printed_port(host):
    return int(host.wait_said(r"the status page is at http://127\.0\.0\.1:(\d+)/")[1])


def default_port(host):
    return int(host.address.split(":")[1]) + 10000


def overview(port):
    return json.loads(get(port, "/api/status")[2]).get("overview")


class StatusPage(Browser):
    def __init__(self, directory):
        if chromium() is None:
            raise Skipped("no chromium here (make test-web installs it)")
        super().__init__(directory, "about:blank")

    def open(self, host):
        self.call("Page.navigate", url=f"http://127.0.0.1:{printed_port(host)}/")
        wait_for(lambda: any(f"as seen from {host.name} " in text for text in self.texts("#version")), 30, f"the page of {host.name}")

    def texts(self, selector):
        """The texts of the elements that are not hidden."""
        return self.value(f"[...document.querySelectorAll('{selector}')].filter(e => !e.closest('[hidden]')).map(e => e.textContent)")

    def wait_texts(self, selector, *wanted):
        wait_for(lambda: self.texts(selector) == list(wanted), 30, f"{selector} to show {wanted}", every=0.1)

    def figure(self, name):
        """The value of a tile, or of a line in the list of figures."""
        return dict(zip(self.texts(".tile span, #figures dt"), self.texts(".tile b, #figures dd"))).get(name, "")

    def wait_figure(self, name, pattern):
        wait_for(lambda: re.fullmatch(pattern, self.figure(name)), 30, f"{name} to show {pattern}", every=0.1)

    def wait_headline(self, level, headline):
        self.wait_texts(f"#verdict.{level} #headline", headline)

    def wait_advice(self, words):
        wait_for(lambda: words in self.texts("#advice")[0], 30, f"the advice to say: {words}", every=0.1)
