"""npm's oidc-provider on loopback, and as much of a browser as a login needs."""

import fcntl
import filecmp
import http.cookies
import json
import os
import re
import shutil
import subprocess
import urllib.parse
from pathlib import Path

from tests.harness.servers import Server, free_port
from tests.harness.services import Http

SOURCES = Path(__file__).parent / "openid"


def install(build):
    """Fetches the packages once into the build tree. Returns their folder."""
    folder = Path(build, "openid")
    folder.mkdir(parents=True, exist_ok=True)
    lock, installed = folder / "package-lock.json", folder / "installed.json"
    with open(folder / "lock", "w", encoding="utf-8") as turn:  # tests run in parallel
        fcntl.flock(turn, fcntl.LOCK_EX)
        for source in SOURCES.iterdir():
            if not (folder / source.name).exists() or not filecmp.cmp(source, folder / source.name, shallow=False):
                shutil.copy(source, folder)
        if not installed.exists() or not filecmp.cmp(lock, installed, shallow=False):
            subprocess.run(["npm", "ci", "--silent", "--ignore-scripts", "--no-audit", "--no-fund"], cwd=folder, check=True, timeout=600)
            shutil.copy(lock, installed)
    return folder


class OpenIdProvider(Server):
    """`clients` maps each client id to the console's URL. The secret of a client is `SECRET`, except that "public" has none.
    `machines` are clients for the client credentials grant, whose secret is their name plus "-secret"."""

    SECRET = "a+b:c%-secret"

    def __init__(self, build, folder, clients, machines=(), token_seconds=6):
        self.accounts_file, self.accounts = Path(folder, "accounts.json"), {}
        self.set_account("nobody", None)
        clients_file = Path(folder, "clients.json")
        clients_file.write_text(json.dumps([
            {"client_id": name, "redirect_uris": [f"{url}/api/oidc/callback"], "post_logout_redirect_uris": [f"{url}/"],
             "grant_types": ["authorization_code", "refresh_token"],
             **({"token_endpoint_auth_method": "none"} if name == "public" else {"client_secret": self.SECRET})}
            for name, url in clients.items()] + [
            {"client_id": name, "client_secret": f"{name}-secret", "grant_types": ["client_credentials"], "response_types": []}
            for name in machines]), encoding="utf-8")
        port = free_port()
        self.url = f"http://127.0.0.1:{port}"
        super().__init__(["node", install(build) / "provider.mjs", str(port), clients_file, self.accounts_file, str(token_seconds)], port,
                         os.path.join(folder, "provider.log"))

    def set_account(self, name, claims):
        """None deletes it."""
        self.accounts[name] = claims
        draft = self.accounts_file.with_suffix(".new")
        draft.write_text(json.dumps(self.accounts), encoding="utf-8")
        draft.replace(self.accounts_file)


class Browser:
    """Keeps cookies by host, and withholds those with SameSite=Strict from a navigation that another site began.
    `proxies` maps an origin to the URL that really serves it."""

    def __init__(self, proxies=None):
        self.cookies, self.proxies = {}, proxies or {}

    def cookie_header(self, url, is_cross_site=False):
        parts = urllib.parse.urlsplit(url)
        return "; ".join(f"{name}={cookie.value}" for (host, name), cookie in self.cookies.items()
                         if host == parts.hostname and parts.path.startswith(cookie["path"])
                         and (parts.scheme == "https" or not cookie["secure"])
                         and not (is_cross_site and cookie["samesite"].lower() == "strict"))

    def request(self, method, url, body=None, headers=None):
        parts = urllib.parse.urlsplit(url)
        origin = f"{parts.scheme}://{parts.netloc}"
        fields = {"Host": parts.netloc, "Sec-Fetch-Site": "same-origin"} | (headers or {})
        fields["Cookie"] = self.cookie_header(url, fields["Sec-Fetch-Site"] == "cross-site")
        response = Http(self.proxies.get(origin, origin)).request(method, url.removeprefix(origin), body, fields)
        for line in response.headers.get_all("Set-Cookie") or []:
            for name, cookie in http.cookies.SimpleCookie(line).items():
                self.cookies[parts.hostname, name] = cookie
                if not cookie.value:
                    del self.cookies[parts.hostname, name]
        return response

    def arrive(self, url):
        """A navigation from another site."""
        return self.request("GET", url, None, {"Sec-Fetch-Site": "cross-site", "Sec-Fetch-Dest": "document"})

    def authorize(self, url, user):
        """Follows the console's login link through the provider's pages. Returns the callback URL, not yet visited."""
        while "/api/oidc/callback" not in urllib.parse.urlsplit(url).path:
            response = self.arrive(url)
            if response.status == 200:
                action, prompt = (re.search(pattern, response.text)[1] for pattern in ('action="([^"]*)"', 'name="prompt" value="([a-z]*)"'))
                response = self.request("POST", urllib.parse.urljoin(url, action), f"prompt={prompt}&login={user}&password=x",
                                        {"Content-Type": "application/x-www-form-urlencoded"})
            assert response.status in (302, 303) and "login_error" not in response.headers["Location"], (url, response, str(response.headers))
            url = urllib.parse.urljoin(url, response.headers["Location"])
        return url
