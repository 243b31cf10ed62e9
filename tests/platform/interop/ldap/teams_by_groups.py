"""teams_matrix.py with every user in the directory, and every ALLOW and DENY given to a group. Team b's groups are nested."""

from tests.harness.paths import BINARY
from tests.harness.schema_registry import ok
from tests.harness.security.ldap_platform import Company, directory_entries
from tests.platform.support import teams_matrix


class TeamsByGroups(teams_matrix.TwoTeams):
    MECHANISM, LOGIN_MODULE = "PLAIN", "plain.PlainLoginModule"

    @classmethod
    def start_platform(cls, users):
        groups = {f"role-{name}": [name] for name in users} | {"role-team-b": ["department"], "department": ["unit"], "unit": ["team-b"]}
        return Company(BINARY, directory_entries(list(users), groups))

    @classmethod
    def add_users(cls, console, users):
        ok(console.post("/api/acls", {"acls": [acl | {"principal": f"Group:role-{name}"} for name, entries in users.items() for acl in entries]}))
