"""Sources that would disturb each other do not meet in a unity file; all others do."""

import os
import subprocess
import tempfile
import unittest

from build_support import unity

PRIVATE = "namespace a {{\n\nnamespace {{\n\n{}\n\n}}  // namespace\n\n}}  // namespace a\n"


DECLARATIONS = ("int taken(int x) {\n  return x;\n}", "constexpr int taken = 1;", "struct taken {\n  int x;\n};", "using taken = int;",
                "int first() {\n  return 1;\n}\n\nint taken() {\n  return 2;\n}", "template <class T>\nT taken(T x) {\n  return x;\n}")
MEMBER = "int y = other.taken;\n"  # a macro would rename this too


class Meeting(unittest.TestCase):
    def join(self, *texts: str, size: int = 100, header: str = "") -> list[list[unity.Source]]:
        """`header` is the text of a.h."""
        self.folder = self.enterContext(tempfile.TemporaryDirectory())
        self.reader = unity.Reader([self.folder])
        paths = [os.path.join(self.folder, f"{number}.cc") for number in range(len(texts))]
        for path, text in [*zip(paths, texts), (os.path.join(self.folder, "a.h"), header)]:
            unity.write(path, text)
        return unity.join(self.reader, paths, size)

    def groups(self, *texts: str, size: int = 100, header: str = "") -> list[str]:
        """The numbers of the sources in each group, in their order."""
        return ["".join(os.path.basename(source.path)[0] for source in group) for group in self.join(*texts, size=size, header=header)]

    def exit_status(self, *texts: str, header: str = "") -> int:
        """Of the program that the sources make as one unity file."""
        (group,) = self.join(*texts, header=header)
        unity.write(os.path.join(self.folder, "unity.cc"), unity.unity_text(self.reader, group, self.folder))
        subprocess.run(["clang++-19", "-Wshadow", "-Werror", "unity.cc"], cwd=self.folder, check=True)
        return subprocess.run([os.path.join(self.folder, "a.out")]).returncode

    def test_sources_without_a_common_name_meet(self) -> None:
        self.assertEqual(["01"], self.groups(PRIVATE.format("int one() {\n  return 1;\n}"), PRIVATE.format("int two() {\n  return 2;\n}")))

    def test_sources_whose_headers_define_an_alias_differently_do_not_meet(self) -> None:
        other = os.path.join(self.enterContext(tempfile.TemporaryDirectory()), "b.h")
        for alias, groups in (("using Script = long;\n", ["0", "1"]), ("using Script = int;\n", ["01"]),
                              ("namespace b {\nusing Script = long;\n}\n", ["01"])):
            unity.write(other, alias)
            self.assertEqual(groups, self.groups('#include "a.h"\n', f'#include "{other}"\n', header="using Script = int;\n"))

    def test_a_macro_call_or_the_definition_of_a_member_declares_no_name(self) -> None:
        text = PRIVATE.format('TEST_CASE("x") {\n}\n\nint Own::member() {\n  return 1;\n}')
        self.assertEqual({}, unity.scan(text).private)

    def test_a_group_has_a_maximum_of_lines(self) -> None:
        self.assertEqual(["01", "2"], self.groups("int a;\n", "int b;\n", "int c;\n", size=2))

    def test_each_source_keeps_the_meaning_of_its_private_names(self) -> None:
        first = PRIVATE.format("constexpr int base = 1;\nint pick(int) {\n  return base;\n}")
        first = first.replace("}  // namespace a", "int pick2() { return pick(0); }\n}  // namespace a")
        second = PRIVATE.format("constexpr int base = 20;\nint pick(long) {\n  return base;\n}")
        second = second.replace("}  // namespace a", "int pick3() { return pick(0); }\n}  // namespace a")
        main = '#include "a.h"\nint main() { return a::pick2() + a::pick3() + a::base; }\n'
        self.assertEqual(121, self.exit_status(first, second, main, header="#pragma once\nnamespace a { int base = 100; }\n"))

    def test_a_name_that_cannot_be_renamed_comes_after_its_readers(self) -> None:
        for declared in DECLARATIONS:
            with self.subTest(declared=declared):
                self.assertEqual(["01"], self.groups(PRIVATE.format(declared), "int x = taken;\n"))
                self.assertEqual(["10"], self.groups(PRIVATE.format(declared) + MEMBER, "int x = taken;\n"))
        self.assertEqual(["10"], self.groups("#define taken 1\n", "int x = taken;\n"))
        self.assertEqual(["10"], self.groups("static int taken = 1;\n" + MEMBER, "int x = taken;\n"))

    def test_two_such_names_keep_their_sources_apart(self) -> None:
        private = PRIVATE.format("constexpr int taken = 1;") + MEMBER
        self.assertEqual(["0", "1"], self.groups(private, private))

    def test_a_function_that_may_overload_one_of_a_header_is_not_renamed(self) -> None:
        private = '#include "a.h"\n' + PRIVATE.format(DECLARATIONS[0])
        self.assertEqual(["0", "1"], self.groups(private, private, header="int taken(long x);\n"))
        self.assertEqual(["01"], self.groups(private, private, header="int other(long taken);\n"))

    def test_a_header_that_comes_later_is_a_reader_too(self) -> None:
        private = PRIVATE.format("struct taken {\n  int x;\n};") + MEMBER
        self.assertEqual(["10"], self.groups(private, '#include "a.h"\n', header="taken x();\n"))
        self.assertEqual(["01"], self.groups('#include "a.h"\n' + private, '#include "a.h"\n', header="taken x();\n"))

    def test_a_name_of_something_else_does_no_harm(self) -> None:
        private = PRIVATE.format("constexpr int taken = 1;") + MEMBER
        self.assertEqual(["01"], self.groups(private, "int x = other::taken + y.taken + z->taken;  // taken\n"))

    def test_equal_aliases_meet_and_different_ones_do_not(self) -> None:
        self.assertEqual(["01"], self.groups("using a::Name;\nName x;\n", "using a::Name;\nName y;\n"))
        self.assertEqual(["0", "1"], self.groups("using a::Name;\nName x;\n", "using b::Name;\nName y;\n"))
        alias = "using Name = a::Name;"
        self.assertEqual(["01"], self.groups(f"{alias}\n", f"{alias}\n"))
        self.assertEqual(["0", "1"], self.groups(f"{alias}\n", PRIVATE.format(alias)))


if __name__ == "__main__":
    unittest.main()
