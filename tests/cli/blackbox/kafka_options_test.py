"""A short command accepts each option of the matching tool of Kafka, or names its equivalent. The options come from the tools' help."""

import json
import re
import unittest
from functools import cache

from tests.harness.cases.doc_runner import DocTest
from tests.harness.cases.node_case import run

TOPIC = tuple(("topic", name) for name in ("list", "show", "create", "alter", "delete"))
MATCHING: dict[str, tuple[tuple[str, ...], ...]] = {
    "topics": TOPIC,
    "configs": (("topic", "show"), ("topic", "alter")),
    "console-producer": (("produce",),),
    "console-consumer": (("consume",),),
    "consumer-groups": tuple(("group", name) for name in ("list", "show", "reset", "delete")),
    "acls": tuple(("acl", name) for name in ("list", "allow", "deny", "delete")),
}


@cache
def help_of(*command: str) -> str:
    done = run(*command, "--help")
    return done.stdout + done.stderr


def options_of_tool(tool: str) -> dict[str, bool]:
    """Whether each takes a value."""
    return {name: bool(value) for name, value in re.findall(r"(?m)^(--[a-z.-]+)( [<\[]|$(?=\n [<\[]))?", help_of(tool)) if name[2] != "-"}


def options_of(*command: str) -> set[str]:
    return set(re.findall(r"(?m)^ {0,2}(--[a-z.-]+)", help_of(*command)))


class Generated(unittest.TestCase):
    def check_advice(self, command: tuple[str, ...], option: str, advice: str) -> None:
        """What it names exists."""
        self.assertRegex(advice, r"^(use|set|put|it belongs to) ")
        named = re.search(r"highwater ([a-z-]+)( list| show| create| alter| delete| reset| allow| deny)?", advice)
        if option == "--version":
            self.assertEqual(advice, "use highwater --version")
            return
        target = tuple(named[0].split()[1:]) if named else command
        self.assertIn("--help", options_of(*target))
        is_forwarded = advice.startswith("it belongs") or "which has the options" in advice
        self.assertLessEqual({option} if is_forwarded else set(re.findall(r"--[a-z-]+", advice)), options_of(*target))

    def test_each_option_is_accepted_or_has_an_equivalent(self) -> None:
        for tool, commands in MATCHING.items():
            options = options_of_tool(tool)
            self.assertGreater(len(options), 20, tool)
            for command in commands:
                for option, takes_value in options.items():
                    with self.subTest(tool=tool, command=command, option=option):
                        # --help is read last, and keeps the command from running.
                        done = run(*command, option, *(["1"] if takes_value else []), "--help")
                        if done.returncode == 0:
                            own = options_of(*command)
                            self.assertTrue(option in own or not any(name.startswith(option) for name in own), "it abbreviates another option")
                            continue
                        refusal = re.fullmatch(rf".*there is no option {option}; (.*) \(see highwater {' '.join(command)} --help\)\n", done.stderr)
                        assert refusal, done.stderr
                        self.check_advice(command, option, refusal[1])

    def test_advice_keeps_allow_and_deny_apart(self) -> None:
        for command, option, advice in (("delete", "--deny-principal", "with --deny"), ("delete", "--deny-host", "with --deny"),
                                        ("allow", "--deny-principal", "acl deny --user"), ("deny", "--allow-host", "acl allow --host")):
            self.assertIn(advice, run("acl", command, option, "x").stderr)


class Accepted(DocTest):
    def test_they_do_what_they_do_in_kafka(self) -> None:
        address = self.dev().bootstrap

        def highwater(words: str, status: int = 0) -> str:
            return str(self.shell(f"seq 5 | highwater {words} -b {address}", status))

        def committed() -> int:
            return int(json.loads(highwater("group describe --group g --offsets --json"))["partitions"][0]["committed"])

        self.assertIn("2 replicas need 2 brokers", highwater("topic create --topic t --replication-factor 2", 1))
        create = "topic create --topic t --partitions 1 --replication-factor=1 --if-not-exists --json --config retention.ms=-1"
        self.assertEqual([json.loads(highwater(create))["created"] for _ in range(2)], [True, False])
        highwater("topic alter t --delete-config retention.ms --yes")
        self.assertEqual(json.loads(highwater("topic describe --topic t --json"))["settings"], {})
        highwater("produce --topic t")
        self.assertEqual(highwater("consume --topic t --from-beginning --max-messages 2 --group g"), "1\n2\n")
        self.assertEqual([row["topic"] for row in json.loads(highwater("topic --list --exclude-internal --json"))], ["t"])

        for words in ("g --to-latest", "--group g --shift-by 1", "g --all-topics --shift-by 1"):
            self.assertIn("needs --execute or --dry-run", highwater(f"group reset {words}", 1))
        highwater("group reset --group g --to-latest --dry-run")
        self.assertEqual(committed(), 2)
        for scenario, offset in (("--to-latest", 5), ("--to-earliest", 0), ("--to-offset 3", 3), ("--to-datetime 2020-01-01T00:00:00.000", 0)):
            highwater(f"group reset --group g --all-topics {scenario} --execute")
            self.assertEqual(committed(), offset, scenario)

        for words, error in (("consume t --from-beginning --new", "--from-beginning contradicts --new"),
                             ("consume t --from-beginning=false", "--from-beginning takes no value"),
                             ("group reset g --to latest --dry-run --execute", "--execute contradicts --dry-run"),
                             ("group reset g --to-latest --to-earliest --execute", "--to, which is already given"),
                             ("topic delete u --topic t", "already given"), ("topic delete --topic t u", "unexpected argument 'u'")):
            self.assertIn(error, highwater(words, 1))

    def test_only_a_similar_name_is_suggested(self) -> None:
        address = self.dev().bootstrap
        self.assertNotIn("Did you mean", self.shell(f"for topic in ev csv; do echo 1 | highwater produce $topic -b {address}; done"))


if __name__ == "__main__":
    unittest.main()
