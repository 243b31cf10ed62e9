#!/usr/bin/env python3
"""build.sh on a small project whose system header, library and compiler are updated as dpkg does it: with an old date."""

import json
import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

HERE = Path(__file__).resolve().parent
PROJECT = """cmake_minimum_required(VERSION 3.25)
project(small CXX)
add_executable(small main.cc)
target_include_directories(small SYSTEM PRIVATE {system})
target_precompile_headers(small PRIVATE <system.h>)
target_link_libraries(small PRIVATE {system}/libsystem.a)
"""
MAIN = "int from_library();\nint main() { return FROM_HEADER + FROM_COMPILER + from_library(); }\n"


class SystemUpdate(unittest.TestCase):
    def install(self, name, content):
        new = self.system / "new"
        new.write_bytes(content)
        new.chmod(0o755)
        os.utime(new, (1_000_000_000, 1_000_000_000))
        new.replace(self.system / name)

    def install_compiler(self, value):
        self.install("clang++", b'#!/bin/sh\nexec clang++-19 -DFROM_COMPILER=%d "$@"\n' % value)

    def install_library(self, value):
        subprocess.run("clang++-19 -xc++ -c - -o one.o && ar rcs built.a one.o", shell=True, cwd=self.system, check=True,
                       input=b"int from_library() { return %d; }" % value)
        self.install("libsystem.a", (self.system / "built.a").read_bytes())

    def setUp(self):
        root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.system, self.tree = root / "system", root / "tree"
        self.system.mkdir()
        (self.tree / "build_support").mkdir(parents=True)
        for script in ("build.sh", "stale_outputs.py"):
            shutil.copy(HERE / script, self.tree / "build_support")
        (self.tree / "CMakeLists.txt").write_text(PROJECT.format(system=self.system))
        (self.tree / "main.cc").write_text(MAIN)
        preset = {"name": "p", "generator": "Ninja", "binaryDir": "build/p", "cacheVariables": {"CMAKE_CXX_COMPILER": f"{self.system}/clang++"}}
        (self.tree / "CMakePresets.json").write_text(json.dumps({"version": 5, "configurePresets": [preset]}))

    def build_and_run(self):
        subprocess.run([self.tree / "build_support/build.sh", "p", "small"], check=True)
        return subprocess.run([self.tree / "build/p/small"]).returncode

    def test_each_update_reaches_the_program(self):
        self.install("system.h", b"#define FROM_HEADER 0\n")
        self.install_compiler(0)
        self.install_library(0)
        self.assertEqual(self.build_and_run(), 0)

        self.install("system.h", b"#define FROM_HEADER 100\n")
        (self.tree / "main.cc").touch()
        plain = subprocess.run(["ninja"], cwd=self.tree / "build/p", capture_output=True, text=True)
        self.assertIn("has been modified since the precompiled header", plain.stdout)
        self.assertEqual(self.build_and_run(), 100)

        self.install_library(20)
        self.assertEqual(self.build_and_run(), 120)
        self.install_compiler(3)
        self.assertEqual(self.build_and_run(), 123)

        self.build_and_run()
        self.assertIn("no work to do", (self.tree / "build/p.log").read_text())


if __name__ == "__main__":
    unittest.main()
