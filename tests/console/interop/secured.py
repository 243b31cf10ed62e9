"""A browser test on SecuredPlatform, logged in as its super user."""

import atexit
import functools

from tests.console.interop.browser import BrowserTest
from tests.console.secured_platform import SecuredPlatform
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until


@functools.cache
def shared_platform():
    platform = SecuredPlatform(BINARY)
    atexit.register(platform.close)
    return platform


class SecuredTest(BrowserTest):
    """The classes of a run share one platform. One that breaks it, or sets any of the other attributes, needs `own_platform`."""

    own_platform = False
    broker_settings: dict[str, object] | None = None
    service_settings: dict[str, dict[str, object]] | None = None
    package_count: int | None = 3000

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        if cls.own_platform:
            cls.platform = cls.enterClassContext(SecuredPlatform(BINARY, cls.broker_settings, cls.service_settings, cls.package_count))
        else:
            cls.platform = shared_platform()
        cls.console, cls.registry, cls.worker, cls.sql = cls.platform.console, cls.platform.registry, cls.platform.worker, cls.platform.sql

    def setUp(self):
        super().setUp()
        self.log_in("admin")

    def log_in(self, name, password="secret"):
        """For the pages that are opened from now on. A new user may take a moment to reach every broker."""
        self.page.context.clear_cookies()
        until(PATIENCE, f"the login of {name}", lambda: self.page.request.post("/api/login", data={"user": name, "password": password}).ok)
