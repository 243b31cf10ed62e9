"""The rule error-text finds branches on an error's text, and leaves other uses of text alone."""

import unittest

from build_support.tidy.error_text import error_text
from build_support.tidy.source import load


def lines_found(text: str, path: str = "src/common/a.cc") -> list[int]:
    return [finding.line for finding in error_text(load(path, text))]


class ErrorTextTest(unittest.TestCase):
    def test_finds_searches_and_comparisons(self) -> None:
        for condition in (
            'read.error().text.ends_with("55P03)")',
            'error.text.contains("OAuth provider")',
            "last_error_->text.find(marker) != npos",
            "read.error().text == not_captured",
            'failure.message != "refused"',
            'e.text.contains("timed out")',
            'err.message === "not found"',
            'std::string_view(error.text).starts_with("timed out")',
            '"timed out" == read.error().text',
            'reason.contains("surrogate-key")',
            'error_message(*response).starts_with("HTTP 404")',
            'strstr(exception.what(), "full")',
            "std::regex_search(done.error().text, pattern)",
            'response->body.contains("No such object")',
        ):
            with self.subTest(condition):
                self.assertEqual(lines_found(f"if ({condition}) return;\n"), [1])

    def test_allows_causes_and_other_text(self) -> None:
        for condition in (
            "read.error().cause == Cause::not_captured",
            'read.error().sql_state == "55P03"',
            'error.text == ""',
            "error.text != last_error_->text",
            "error.text.find('\\n') != npos",
            'message.find(": ") != npos',
            'token.text.starts_with("--")',
            "errors.contains(topic)",
            'response.body.contains("</ListBucketResult>")',
            'log("error.text.contains(x)")',
        ):
            with self.subTest(condition):
                self.assertEqual(lines_found(f"if ({condition}) return;\n"), [])

    def test_follows_a_variable_to_the_end_of_its_function(self) -> None:
        search = '  return text.contains("full");\n}\n'
        source = f"bool f() {{\n  const std::string& text = done.error().text;\n{search}bool g(Text text) {{\n{search}"
        self.assertEqual(lines_found(source), [3])

    def test_marker_needs_a_reason_and_ends_with_its_paragraph(self) -> None:
        branch = 'a = message.contains("eof");\n'
        self.assertEqual(lines_found(f"// Foreign text: libcurl has no code.\n{branch}{branch}\n{branch}"), [5])
        self.assertEqual(lines_found(f"// Own text: only the wording.\n{branch}}}\n{branch}"), [4])
        self.assertEqual(lines_found(f"// Foreign text:\n{branch}"), [2])

    def test_covers_the_console_and_the_simulator_but_no_tests(self) -> None:
        script = 'error.message.startsWith("Unauthorized");\n/^line/.exec(message);\n'
        self.assertEqual(lines_found(script, "console/src/a.tsx"), [1, 2])
        branch = 'a = line.text.contains("is suspect");\n'
        self.assertEqual(lines_found(branch, "sim/a.cc"), [1])
        self.assertEqual(lines_found(branch, "src/common/a_test.cc"), [])
        self.assertEqual(lines_found(branch, "bench/a.cc"), [])


if __name__ == "__main__":
    unittest.main()
