"""The comparison of tools ignores what depends on chance and timing, and nothing else."""

import unittest

from tests.cli.interop.tool_normalization import normal


def dumped(*payloads):
    text = "".join(f'| payload: {{"type":"{kind}","version":0,"data":{data}}}\n' for kind, data in payloads)
    return normal("kafka-dump-log --cluster-metadata-decoder", text, {})


FENCED = ("BROKER_REGISTRATION_CHANGE_RECORD", '{"brokerId":1,"fenced":1}')
UNFENCED = ("BROKER_REGISTRATION_CHANGE_RECORD", '{"brokerId":1,"fenced":-1}')
NO_OP = ("NO_OP_RECORD", "{}")


class MetadataLog(unittest.TestCase):
    def test_a_repeated_last_heartbeat_is_no_difference(self):
        self.assertEqual(dumped(UNFENCED, FENCED, NO_OP, FENCED), dumped(UNFENCED, FENCED))

    def test_a_broker_that_was_fenced_in_between_is_a_difference(self):
        self.assertNotEqual(dumped(UNFENCED, FENCED, UNFENCED, FENCED), dumped(UNFENCED, FENCED))

    def test_an_id_without_small_letters_is_an_id(self):
        self.assertEqual(dumped(("REMOVE_TOPIC_RECORD", '{"topicId":"K7_2ZD9AQ1-0MMX3PL8B5A"}')),
                         dumped(("REMOVE_TOPIC_RECORD", '{"topicId":"k7a2ZD9AQ1x0MMX3PL8B5w"}')))

    def test_attempts_to_reach_a_closed_port_are_not_counted(self) -> None:
        attempt = "WARN [AdminClient clientId=adminclient-3] Connection to node -1 (/127.0.0.1:9) could not be established.\n"
        self.assertEqual(normal("kafka-topics --list", f"{attempt}Timed out\n{attempt}", {"9": "NOBODY"}), ["Timed out"])


if __name__ == "__main__":
    unittest.main()
