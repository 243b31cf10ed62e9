"""A persistent query that lacks a right says so, and recovers when the right is granted."""

import unittest

from tests.sql.support.server import eventually, stream
from tests.sql.support.topics import COPY, TopicsTest


class Recovery(TopicsTest):
    secure = True

    def test_a_query_recovers_when_the_server_and_its_owner_have_their_rights(self):
        platform = self.platform
        name, password = platform.add_user("server")
        owner = platform.add_user("owner")
        prefixed = ("--resource-pattern-type", "prefixed")
        platform.allow(name, "All", "--topic", "_confluent-ksql-", "--group", "_confluent-ksql-", "--transactional-id", "_confluent-ksql-",
                       *prefixed)
        platform.allow(name, "Describe", "--cluster")
        platform.allow(name, "Read", "--topic", "guarded")
        platform.allow("owner", "All", "--topic", "_confluent-ksql-", "--topic", "GUARDED", *prefixed)
        platform.allow("owner", "All", "--topic", "guarded")
        login = f'org.apache.kafka.common.security.scram.ScramLoginModule required username="{name}" password="{password}";'
        self.start({"sasl.mechanism": "SCRAM-SHA-512", "sasl.jaas.config": login, "highwater.login.cache.ms": 100,
                    "ksql.query.retry.backoff.max.ms": 400})
        self.sql.auth = owner
        self.ksql(stream("guarded", 1))
        self.assertIn("User:server needs WRITE on topic GUARDED_C", self.ksql(COPY.format("guarded"), status=403)["message"])
        platform.allow(name, "Write", "--topic", "GUARDED_C")
        query = self.create(COPY.format("guarded"))
        platform.tool("acls", "--remove", "--force", "--allow-principal", f"User:{name}", "--operation", "Write", "--topic", "GUARDED_C")
        self.insert("guarded", [("a", 1)])
        self.await_error(query, "GUARDED_C")
        platform.allow(name, "Write", "--topic", "GUARDED_C")
        self.assert_rows("SELECT v FROM guarded_c;", [[1]])
        eventually("the recovery", lambda: self.explain(query)["state"] == "RUNNING")

        platform.tool("acls", "--remove", "--force", "--allow-principal", "User:owner", "--operation", "All", "--topic", "guarded")
        eventually("the hold", lambda: self.explain(query)["phase"] == "PAUSED")
        self.assertIn("guarded", self.explain(query)["holdReason"])
        self.assertIn(f"{query} is held", self.explain(query)["condition"])
        platform.allow("owner", "All", "--topic", "guarded")
        eventually("the release", lambda: (found := self.explain(query))["phase"] == "RUNNING" and not found["holdReason"])


if __name__ == "__main__":
    unittest.main()
