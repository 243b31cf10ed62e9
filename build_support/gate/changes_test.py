"""What counts as changed, and since which commit."""

import unittest

from build_support.gate.changes import CHART, changes, cpp_code
from build_support.gate.scratch_repository import ScratchRepositoryTest

SOURCE = '#include "b/b.h"\n#include "c/c.h"\n// See b/b.h.\nint one() { return 1; }\n'
REWRITTEN = '#include "a/c/c.h"\n#include "z/b/b.h"\n// See\n// z/b/b.h.\nint one() {\n  return 1;\n}\n'


class ReleasedTreeTest(ScratchRepositoryTest):
    def setUp(self):
        super().setUp()
        self.set_version("0.9.0")
        self.commit({"src/a.cc": SOURCE, "tests/data.txt": "a b\n"})
        self.set_version("0.10.0")
        self.commit({})

    def changed(self):
        return {str(path.relative_to(self.root)) for path in changes(self.root).files} - {CHART}


class Base(ReleasedTreeTest):
    def setUp(self):
        super().setUp()
        self.commit({"work": "1"})

    def test_a_raised_version_ends_the_changes_in_every_clone(self):
        self.set_version("1.0.0")
        self.commit({"later": "2"})
        self.assertEqual(self.changed(), {"later"})
        self.move_to_clone()
        self.assertEqual(self.changed(), {"later"})

    def test_the_newest_commit_cannot_end_them(self):
        self.set_version("1.0.0")
        self.assertEqual(self.changed(), {"work"})

    def test_a_commit_cannot_exempt_itself(self):
        self.write("beside", "2")
        self.set_version("1.0.0")
        self.commit({})
        self.assertEqual(self.changed(), {"beside"})

    def test_a_branch_ahead_of_the_upstream_cannot_end_them(self):
        self.move_to_clone()
        self.commit({"ahead": "2"})
        self.set_version("1.0.0")
        self.commit({})
        self.assertEqual(self.changed(), {"ahead"})

    def test_a_merged_branch_cannot_exempt_its_work(self):
        self.git("switch", "--create", "branch")
        self.commit({"merged": "2"})
        self.set_version("1.0.0")
        self.git("switch", "main")
        self.git("merge", "--no-ff", "--no-edit", "branch")
        self.commit({})
        self.assertEqual(self.changed(), {"merged"})

    def test_other_edits_of_the_version_end_nothing(self):
        for versions in (['"0.10.0"  # quoted'], ["0.9.5", "0.10.0"], ["", "0.10.0"], ["0.11.0-rc1"], ["1.0.0", "0.10.0"]):
            for version in versions:
                self.set_version(version)
            self.commit({})
            self.assertEqual(self.changed(), {"work"}, versions)

    def test_everything_has_changed_if_no_raised_version_is_left(self):
        self.set_version("0.9.0")
        self.commit({})
        self.assertIsNone(changes(self.root))


class Moves(ReleasedTreeTest):
    def test_includes_comments_and_white_space_are_no_change_in_cpp_alone(self):
        self.commit({"src/a.cc": REWRITTEN, "tests/data.txt": "a  b\n"})
        self.assertEqual(self.changed(), {"tests/data.txt"})

    def test_a_move_is_no_change_before_or_after_its_commit(self):
        self.move("src/a.cc", "src/z/renamed.cc")
        self.move("tests/data.txt", "tests/z/data.txt")
        self.write("src/z/renamed.cc", REWRITTEN)
        self.assertEqual(self.changed(), set())
        self.commit({})
        self.assertEqual(self.changed(), set())

    def test_a_move_with_an_edit_changes_both_paths(self):
        self.move("src/a.cc", "src/z/a.cc")
        self.write("src/z/a.cc", SOURCE.replace("1", "2"))
        self.assertEqual(self.changed(), {"src/a.cc", "src/z/a.cc"})

    def test_a_copy_and_a_deletion_are_changes(self):
        self.write("src/copy.cc", SOURCE)
        self.assertEqual(self.changed(), {"src/copy.cc"})
        self.move("src/a.cc", "src/z/a.cc")
        self.git("rm", "tests/data.txt")
        self.assertEqual(self.changed(), {"src/copy.cc", "tests/data.txt"})


class Code(unittest.TestCase):
    def test_literals_and_nolint_directives_are_code(self):
        for template in ('f("a%sb");', 'f("http://a%s");', 'f("\\" // %s");', 'f(R"x(\n)"\n// %s\n)x");', 'f(R"(\n#include "%s"\n)");',
                         "f('%s');", "f('\"', \"//%s\");", "f('\\x1f','\"', \"/*%s*/\");", "f(1'000, '\"', \"//%s\");", "f();  // NOLINT(a%s)"):
            self.assertNotEqual(cpp_code((template % " ").encode()), cpp_code((template % "x").encode()), template)
        self.assertNotEqual(cpp_code(b'f("a b");'), cpp_code(b'f("ab");'))
        self.assertNotEqual(cpp_code(b"f();  // NOLINT"), cpp_code(b"f();"))

    def test_comments_are_not(self):
        for template in ("f(1'000);  // it's %s", 'f(/* "%s\n */ 1);', "f();  // NOLINT(a): see %s", "#include <a>  // %s"):
            self.assertEqual(cpp_code((template % "a").encode()), cpp_code((template % "b").encode()), template)


if __name__ == "__main__":
    unittest.main()
