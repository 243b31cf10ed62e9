"""Reads answers, with their warnings and errors, over PostgreSQL's protocol."""

from tests.sql.support.postgres_client import Client
from tests.sql.support.postgres_port import PostgresTest
from tests.sql.support.server import eventually
from tests.sql.support.topics import TopicsTest


class AnswersTest(PostgresTest, TopicsTest):
    def attempt(self, text, zone="UTC"):
        """The rows, the warnings and the error."""
        client = Client(self, self.port, zone)
        with client.socket, client.input:
            return client.exchange(b"Q", text + "\0"), " ".join(client.notices), client.error

    def read(self, text, zone="UTC"):
        rows, warnings, error = self.attempt(text, zone)
        self.assertEqual(error, "", text)
        return rows, warnings

    def failure(self, text):
        rows, _, error = self.attempt(text)
        self.assertTrue(error, (text, rows))
        return error

    def await_outcome(self, text, is_expected, zone="UTC"):
        last = [None]
        try:
            eventually(text, lambda: last.append(self.attempt(text, zone)) or is_expected(*last[-1]))
        except AssertionError as timeout:
            raise AssertionError(f"{timeout}: {last[-1]}") from None
        return last[-1]

    def await_answer(self, text, *rows, zone="UTC"):
        self.await_outcome(text, lambda *outcome: outcome == (list(rows), "", ""), zone)

    def await_warning_of(self, text, part):
        return self.await_outcome(text, lambda _rows, warnings, error: part in warnings and not error)[1]

    def await_failure(self, text, part):
        return self.await_outcome(text, lambda rows, _warnings, error: part in error and not rows)[2]

    def replace_server(self, settings=None):
        """The new one has no local state."""
        self.stop()
        self.sql = self.start(settings)
