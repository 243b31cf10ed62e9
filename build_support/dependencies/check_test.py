"""An include or a dependency that the declarations do not allow is an error that names the place to change."""

import tempfile
import unittest
from pathlib import Path

from build_support.dependencies.check import errors, parse

DECLARATIONS = """\
component common USES= PUBLIC_HEADERS= EXPORTS= FRIENDS=
component client USES=common PUBLIC_HEADERS=client EXPORTS=client/internal FRIENDS=cli
component broker USES=common PUBLIC_HEADERS= EXPORTS= FRIENDS=
component cli USES=common,client PUBLIC_HEADERS= EXPORTS= FRIENDS=
component sql USES=common,client PUBLIC_HEADERS= EXPORTS= FRIENDS=
module common/base DEPS= TEST_DEPS=
module common/io DEPS=common/base TEST_DEPS=
module client/library DEPS=common/io TEST_DEPS=
module client/internal DEPS=client/library TEST_DEPS=
module broker/machines DEPS=common/base TEST_DEPS=common/io
module cli/tools DEPS=client/library TEST_DEPS=
module sql/runtime DEPS=client/internal,client/library TEST_DEPS=
"""


def check(file="src/common/base/a.cc", header="<vector>", declarations=DECLARATIONS):
    with tempfile.TemporaryDirectory() as root:
        path = Path(root, file)
        path.parent.mkdir(parents=True)
        path.write_text(f"// A file.\n#include {header}\n")
        return "\n".join(errors(parse(declarations), Path(root)))


class Includes(unittest.TestCase):
    def test_declared_ones_pass(self):
        for file, header in (("src/broker/machines/a.cc", '"common/base/bytes.h"'), ("src/broker/machines/a.cc", '"broker/machines/a.h"'),
                             ("src/broker/machines/a_test.cc", '"common/io/file.h"'), ("src/broker/machines/a_fuzz.cc", '"tests/fuzz/target.h"'),
                             ("src/sql/runtime/a.cc", "<highwater/client.h>"), ("src/sql/runtime/a.cc", '"client/internal/admin.h"'),
                             ("src/cli/tools/a.cc", '"client/library/loop.h"'), ("include/highwater/a.h", "<highwater/client.h>")):
            self.assertEqual(check(file, header), "")

    def test_others_are_refused_with_the_reason(self):
        for file, header, reason in (
                ("src/broker/machines/a.cc", '"sql/runtime/query.h"', "the component broker does not use sql (USES in src/broker/CMakeLists.txt)"),
                ("src/broker/machines/a.cc", "<sql/runtime/query.h>", "the component broker does not use sql"),
                ("src/broker/machines/a_test.cc", '"sql/runtime/query.h"', "the component broker does not use sql"),
                ("src/broker/machines/a.cc", "<highwater/client.h>", "the component broker does not use client"),
                ("src/broker/machines/a.cc", '"common/io/file.h"', "broker/machines does not depend on common/io (DEPS in"),
                ("src/broker/machines/a.cc", '"../../sql/runtime/query.h"', "write the path from src/ on"),
                ("src/broker/machines/a.cc", '"tests/fuzz/target.h"', "no header of a module"),
                ("src/client/library/a.h", '"common/base/bytes.h"', "client/library does not depend on common/base"),
                ("src/sql/runtime/a.cc", '"client/library/loop.h"', "internal to client; use its public headers or client/internal"),
                ("src/sql/runtime/a.cc", "<highwater/new.h>", "PUBLIC_HEADERS"),
                ("include/highwater/a.h", '"common/base/bytes.h"', "only public headers are installed")):
            found = check(file, header)
            self.assertIn(f"{file}:2: may not include {header[1:-1]}: ", found)
            self.assertIn(reason, found)

    def test_a_subfolder_in_folders_belongs_to_its_module(self):
        declared = DECLARATIONS + "module broker/engine/log/storage DEPS= TEST_DEPS=\n"
        self.assertEqual(check("src/broker/engine/log/storage/commit/a.cc", '"broker/engine/log/storage/files/a.h"', declared), "")
        self.assertIn("does not depend on broker/engine/log/storage (", check("src/broker/machines/a.cc", '"broker/engine/log/storage/files/a.h"', declared))

    def test_a_folder_must_be_declared(self):
        self.assertIn("sql/plan is no module; declare it with highwater_module in src/sql/CMakeLists.txt", check("src/sql/plan/a.cc"))


class Declarations(unittest.TestCase):
    def test_wrong_ones_are_refused(self):
        for old, new, reason in (("broker/machines DEPS=", "broker/machines DEPS=sql/runtime,", "the component broker does not use sql"),
                                 ("broker/machines DEPS=", "broker/machines DEPS=common/bas,", "common/bas, which is no module"),
                                 ("common/base DEPS=", "common/base DEPS=common/io", "common/base -> common/io -> common/base"),
                                 ("client USES=common", "client USES=common,sql", "client -> sql -> client")):
            self.assertIn(reason, check(declarations=DECLARATIONS.replace(old, new)))

    def test_a_service_uses_neither_cli_nor_broker(self):
        for used in ("cli", "broker"):
            declared = DECLARATIONS.replace("sql USES=", f"sql USES={used},")
            self.assertIn(f"src/sql/CMakeLists.txt: sql may not use {used};", check(declarations=declared))
        self.assertEqual(check(declarations=DECLARATIONS.replace("cli USES=", "cli USES=broker,")), "")


if __name__ == "__main__":
    unittest.main()
