"""Runs the `sh` blocks of a documentation page against `highwater dev` with all services on free ports.

It only moves the default ports. A command gets no address that it would lack on a reader's machine.
"""

import re

from tests.harness.cases.doc_runner import DocTest
from tests.harness.paths import DOCS
from tests.harness.services import Http
from tests.harness.waiting import PATIENCE, until

# By a word of the service's title: its default port and the variable of its command-line client.
SERVICES = {"Registry": (8081, "REGISTRY"), "REST": (8082, None), "Connect": (8083, "CONNECT"), "SQL": (8088, "SQL"),
            "onsole": (9021, None)}
# These commands find the services at their default ports only if they are given no cluster.
WRAPPER = """highwater() {{
  case "$1" in
    apply|export|status|topic|group|acl)
      case " $* " in
        *" -b "*|*" --bootstrap-server"*|*" --command-config"*) command highwater "$@";;
        *) {services} command highwater "$@" -b {broker};;
      esac;;
    produce|consume)
      case " $* " in
        *" -b "*|*" --bootstrap-server"*) {services} command highwater "$@";;
        *) {services} command highwater "$@" -b {broker};;
      esac;;
    *) {services} command highwater "$@";;
  esac
}}
"""


def commands_of(page, without=None):
    """`without` is the heading of a section to leave out."""
    text = (DOCS / page).read_text(encoding="utf-8")
    if without:
        (section,) = re.findall(rf"(?ms)^## {without}\n.*?(?=^## )", text)
        text = text.replace(section, "")
    return "\n".join(re.findall(r"(?ms)^```sh\n(.*?)^```$", text))


class PageTest(DocTest):
    def run_with_services(self, script):
        """Returns the output. Afterwards, self.urls has each service's URL by its default port."""
        self.node = self.dev(services=True)
        table = until(PATIENCE, "the services", lambda: re.search(r"Services:\n\n((?:.+\n)*)\n", self.node.output))[1]
        self.urls = {}
        defaults = []
        for title, url in re.findall(r"(?m)^(.*?)(http\S+)", table):
            port, variable = next(service for word, service in SERVICES.items() if word in title)
            until(PATIENCE, url, lambda url=url: Http(url).get("/readyz").status == 200)
            self.urls[port] = url
            if variable:
                defaults.append(f"HIGHWATER_{variable}_URL=${{HIGHWATER_{variable}_URL:-{url}}}")
        prelude = WRAPPER.format(services=" ".join(defaults), broker=f"localhost:{self.node.port}")
        script = re.sub(r"http://localhost:(\d+)", lambda match: self.urls.get(int(match[1]), match[0]), script)
        for address in re.findall(r"postgresql://([^/]+)", table):
            script = script.replace("localhost:5488", address)
        script = script.replace("$PWD/highwater-data-services", f"{self.data}-services")
        return self.shell(prelude + script.replace("localhost:9092", f"localhost:{self.node.port}"))
