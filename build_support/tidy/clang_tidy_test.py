"""No changed file escapes clang-tidy."""

import json
import shutil
import sys
import unittest

from build_support.gate.scratch_repository import ScratchRepositoryTest

CLEAN = "inline int one() { return 1; }\n"
FAULTY = "inline unsigned long size() { return sizeof(sizeof(int)); }\n"
UNLINTED = "build_support/tidy/unlinted.txt"


@unittest.skipUnless(shutil.which("clang-tidy-22"), "needs clang-tidy, which `make setup-lint` installs")
class Scope(ScratchRepositoryTest):
    def setUp(self):
        super().setUp()
        self.copy(".clang-tidy", "build_support/gate/changes.py", "build_support/tidy/clang_tidy.py")
        self.set_version("0.1.0")
        self.commit({".gitignore": "/build/\n", UNLINTED: "include/highwater/old.h\nsrc/deleted.h\n", "include/highwater/old.h": FAULTY,
                     "src/a.cc": '#include "a.h"\n', "src/a.h": CLEAN, "src/b.cc": "#include <highwater/old.h>\n",
                     "src/unchanged.cc": FAULTY, "build_support/fixture.cc": FAULTY + CLEAN})
        self.set_version("1.0.0")
        self.commit({})

    def lint(self, *options):
        entries = [{"file": str(path), "command": f"clang++ -std=c++23 -I{self.root}/include -c {path}"} for path in self.root.glob("src/*.cc")]
        self.write("build/compile_commands.json", json.dumps(entries))
        return self.execute(sys.executable, "-m", "build_support.tidy.clang_tidy", "build", *options)

    def assert_finding_in(self, name, *options, text="bugprone-sizeof-expression"):
        status, output = self.lint(*options)
        self.assertEqual(status, 1, output)
        self.assertRegex(output, rf"{name}:.*{text}")

    def assert_clean(self):
        status, output = self.lint()
        self.assertEqual(status, 0, output)

    def commit_three_with_a_fault_in_the_first(self):
        self.commit({"src/a.cc": FAULTY})
        self.commit({"README": "1"})
        self.commit({"README": "2"})

    def test_the_first_of_three_commits_is_checked(self):
        self.commit_three_with_a_fault_in_the_first()
        self.assert_finding_in("src/a.cc")

    def test_it_is_checked_in_a_clone_of_those_commits(self):
        self.commit_three_with_a_fault_in_the_first()
        self.move_to_clone()
        self.assert_finding_in("src/a.cc")

    def test_it_is_checked_in_a_shallow_clone(self):
        self.commit_three_with_a_fault_in_the_first()
        self.move_to_clone("--depth=1")
        self.assert_finding_in("src/a.cc")

    def test_it_is_checked_ahead_of_the_upstream(self):
        self.move_to_clone()
        self.commit_three_with_a_fault_in_the_first()
        self.assert_finding_in("src/a.cc")

    def test_a_new_version_in_the_newest_commit_hides_nothing(self):
        self.commit_three_with_a_fault_in_the_first()
        self.set_version("1.1.0")
        self.assert_finding_in("src/a.cc")

    def test_a_moved_file_is_checked_once_its_code_changes(self):
        self.move("src/unchanged.cc", "src/moved.cc")
        self.commit({"src/moved.cc": '#include "a.h"\n// A comment.\n' + FAULTY})
        self.assert_clean()
        self.write("src/moved.cc", CLEAN + FAULTY)
        self.assert_finding_in("src/moved.cc")

    def test_a_file_that_moves_into_a_checked_folder_is_checked(self):
        self.move("build_support/fixture.cc", "src/fixture.cc")
        self.assert_finding_in("src/fixture.cc")

    def test_everything_is_checked_without_a_history(self):
        shutil.rmtree(self.root / ".git")
        self.assert_finding_in("src/unchanged.cc")

    def test_a_header_is_checked_after_its_unit_has_passed(self):
        self.commit({"src/a.cc": '#include "a.h"\nint two();\n'})
        self.assert_clean()
        self.write("src/a.h", FAULTY)
        self.assert_finding_in("src/a.h")

    def test_new_files_that_no_unit_includes_are_checked(self):
        for name in ("include/highwater/new.h", "examples/new.cc"):
            self.write(name, FAULTY)
            self.assert_finding_in(name)

    def test_a_new_public_header_is_checked_in_its_unit(self):
        self.commit({"include/highwater/new.h": FAULTY, "src/a.cc": "#include <highwater/new.h>\n"})
        self.assert_finding_in("include/highwater/new.h")

    def test_an_older_file_is_exempt_but_must_compile(self):
        self.commit({"src/b.cc": "#include <highwater/old.h>\nint two();\n"})
        self.assert_clean()
        self.write("include/highwater/old.h", "int broken(\n;")
        self.assert_finding_in("include/highwater/old.h", text="clang-diagnostic-error")

    def test_a_new_file_cannot_be_made_exempt(self):
        self.commit({"src/old.h": FAULTY, UNLINTED: "include/highwater/old.h\nsrc/old.h\n"})
        self.assert_finding_in("src/old.h", text="only files older than the check")

    def test_a_new_file_cannot_take_the_exemption_of_a_deleted_one_with_its_name(self):
        self.git("rm", "include/highwater/old.h")
        self.commit({"src/old.h": CLEAN, UNLINTED: "src/old.h\n"})
        self.assert_finding_in("src/old.h", text="only files older than the check")

    def test_a_new_file_cannot_use_an_entry_that_named_no_file(self):
        self.write("src/deleted.h", FAULTY)
        self.assert_finding_in("src/deleted.h", text="only files older than the check")

    def test_a_renamed_file_stays_exempt_but_its_copy_does_not(self):
        self.move("include/highwater/old.h", "tests/renamed.h")
        self.write(UNLINTED, "tests/renamed.h\n")
        self.assert_clean()
        self.commit({})
        self.commit({"tests/copy.h": FAULTY, UNLINTED: "tests/copy.h\ntests/renamed.h\n"})
        self.assert_finding_in("tests/copy.h", text="only files older than the check")

    def test_a_file_stays_exempt_through_edits_and_moves(self):
        rewritten = "".join(FAULTY.replace("size()", f"size_{number}()") for number in range(9))
        self.commit({"include/highwater/old.h": rewritten})
        self.move("include/highwater/old.h", "tests/first.h")
        self.commit({"tests/first.h": rewritten + CLEAN, UNLINTED: "tests/first.h\n"})
        self.git("mv", "tests/first.h", "tests/second.h")
        self.write(UNLINTED, "tests/second.h\n")
        self.assert_clean()

    def test_a_moved_file_that_is_no_longer_listed_is_checked(self):
        self.move("include/highwater/old.h", "tests/old.h")
        self.assert_finding_in("tests/old.h")

    def test_a_file_that_loses_its_exemption_is_checked(self):
        self.commit({UNLINTED: ""})
        self.assert_finding_in("include/highwater/old.h")

    def test_unchanged_files_are_checked_on_request_and_with_new_checks(self):
        self.assert_clean()
        self.assert_finding_in("src/unchanged.cc", "--all")
        self.write(".clang-tidy", (self.root / ".clang-tidy").read_text() + "# changed\n")
        self.assert_finding_in("src/unchanged.cc")


if __name__ == "__main__":
    unittest.main()
