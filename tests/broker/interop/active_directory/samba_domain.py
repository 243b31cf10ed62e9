"""The domain corp.test on a private Samba, which serves only LDAP. The password of a user is the name plus "-secret"."""

import base64
import os
import subprocess

from tests.harness.security.certificates import RSA, Authority
from tests.harness.servers import Server
from tests.harness.waiting import PATIENCE

DOMAIN = "DC=corp,DC=test"
PEOPLE = f"CN=Users,{DOMAIN}"
URL = "ldaps://127.0.0.1"
ADMIN_PASSWORD = "Administrator-secret-1"
ENABLED, DISABLED = 512, 514  # userAccountControl


def dn(name):
    return f"CN={name},{PEOPLE}"


def user(full_name, account, *lines, control=ENABLED):
    password = base64.b64encode(f'"{account}-secret"'.encode("utf-16-le")).decode()
    return "\n".join([f"dn: {dn(full_name)}", "objectClass: user", f"sAMAccountName: {account}", f"unicodePwd:: {password}",
                      f"userAccountControl: {control}", *lines]) + "\n\n"


def group(name, *members):
    return "\n".join([f"dn: {dn(name)}", "objectClass: group", f"sAMAccountName: {name}", *(f"member: {dn(each)}" for each in members)]) + "\n\n"


class Domain(Server):
    def __init__(self, folder):
        self.authority = Authority(f"{folder}/authority", RSA)
        identity = self.authority.issue("/CN=dc")
        os.chmod(identity, 0o600)
        options = {"interfaces": "127.0.0.1", "bind interfaces only": "yes", "server services": "ldap", "tls keyfile": identity,
                   "tls certfile": identity, "tls cafile": self.authority.certificate, "vfs objects": "dfs_samba4 acl_xattr xattr_tdb",
                   "log file": f"{folder}/samba.log", "pid directory": folder, "ncalrpc dir": f"{folder}/ncalrpc"}
        subprocess.run(["samba-tool", "domain", "provision", f"--targetdir={folder}/dc", "--realm=CORP.TEST", "--domain=CORP", "--host-name=dc",
                        "--host-ip=127.0.0.1", "--server-role=dc", "--dns-backend=NONE", f"--adminpass={ADMIN_PASSWORD}", "--configfile=/dev/null",
                        "--quiet", *(f"--option={key}={value}" for key, value in options.items())], check=True, timeout=5 * PATIENCE)
        super().__init__(["/usr/sbin/samba", "--foreground", "--debug-stdout", "--model=single", f"--configfile={folder}/dc/etc/smb.conf",
                          *(f"--option={key}={value}" for key, value in options.items())], 636, f"{folder}/log")
        self.change(f"dn: {DOMAIN}\nchangetype: modify\nreplace: pwdProperties\npwdProperties: 0\n")  # no rules of complexity

    def change(self, ldif):
        subprocess.run(["ldapmodify", "-a", "-x", "-H", URL, "-D", "Administrator@corp.test", "-w", ADMIN_PASSWORD], input=ldif.encode(), check=True,
                       stdout=subprocess.DEVNULL, timeout=PATIENCE, env=os.environ | {"LDAPTLS_CACERT": self.authority.certificate})

    def replace(self, name, attribute, value):
        self.change(f"dn: {dn(name)}\nchangetype: modify\nreplace: {attribute}\n{attribute}: {value}\n")
