#!/usr/bin/env python3
"""Each rule of tidy.py fires on a tree that breaks it, and on nothing else."""

import os
import subprocess
import tempfile
import unittest

import tidy


class TidyTest(unittest.TestCase):
    def found(self, files):
        with tempfile.TemporaryDirectory() as root:
            subprocess.run(["git", "init", "-q", root], check=True)
            listed = " ".join(os.path.basename(f) for f in files)
            for path, text in {**files, "CMakeLists.txt": listed}.items():
                full = os.path.join(root, path)
                os.makedirs(os.path.dirname(full), exist_ok=True)
                with open(full, "w", encoding="utf-8") as f:
                    f.write(text)
            return [text for _, _, text in tidy.findings(root)]

    def expect(self, path, text, part):
        found = self.found({path: text})
        self.assertEqual(len(found), 1, found)
        self.assertIn(part, found[0])

    def test_clean_tree(self):
        self.assertEqual(self.found({"lib/raft/a.cc": '#include "lib/base/status.h"\n'}), [])

    def test_include_upwards(self):
        self.expect("lib/raft/a.cc", '#include "server/node/node.h"\n', "must not include")

    def test_programs_do_not_meet(self):
        self.expect("pd/core/a.cc", '#include "server/codec/key.h"\n', "pd must not include server")

    def test_siblings(self):
        self.expect("server/storage/txn/a.cc", '#include "server/raftstore/x.h"\n', "must not include")

    def test_every_folder_has_a_layer(self):
        self.expect("pd/new/a.cc", "int x;\n", "has no layer")
        self.expect("pd/core/new/a.cc", "int x;\n", "has no layer")
        for folder, header in (("lib/base", "pd/cluster"), ("pd/cluster", "server/node"), ("pd/core", "pd/cluster"),
                               ("operator/api", "operator/node"), ("client/txn", "client/ctl"), ("pd/node", "e2e/sim"),
                               ("server/raftstore/store", "server/storage/raw"), ("pd/node", "pd/meta/testing")):
            self.expect(f"{folder}/a.cc", f'#include "{header}/x.h"\n', "must not include")

    def test_examples_see_only_installed_headers(self):
        self.assertEqual(self.found({"examples/cpp/a.cc": '#include "client/txn_client.h"\n'}), [])
        self.expect("examples/cpp/a.cc", '#include "lib/base/status.h"\n', "not installed")

    def test_class_size(self):
        def header(methods):
            members = "".join(f"  void M{i}();\n  std::function<void(int)> f{i}_;\n" for i in range(methods))
            return f"// A class.\nclass A {{\n  A();\n{members}}};\n"
        self.assertEqual(self.found({"lib/raft/a.h": header(40)}), [])
        self.expect("lib/raft/a.h", header(41), "A has 41 methods")

    def test_adapter(self):
        self.expect("server/node/a.cc", "#include <rocksdb/db.h>\n", "may only be included")

    def test_banned_call(self):
        self.expect("lib/raft/a.cc", "auto t = std::chrono::steady_clock::now();\n", "banned call")

    def test_std_format_is_refused_everywhere(self):
        for path in ("lib/raft/a.cc", "lib/raft/a_test.cc", "lib/env/posix/a.cc"):
            for call in ("std::format", "std::format_to", "std::println"):
                self.expect(path, call + '("{}", 1);\n', "use fmt")
        self.assertEqual(self.found({"lib/raft/a.cc": 'std::printf("a"); fmt::format("b");\n'}), [])

    def test_every_ban(self):
        for code in ("std::this_thread::sleep_for(1s);", "std::thread t;", "int64_t t = time(nullptr);",
                     "std::random_device d;", "int fd = ::open(path, 0);", "int fd = socket(a, b, c);",
                     "std::ifstream f(path);", "std::filesystem::path p;", 'getenv("HOME");',
                     "std::locale l;", "std::hash<Peer*> h;"):
            self.expect("lib/raft/a.cc", code + "\n", "")

    def test_what_only_looks_banned(self):
        for code in ("bool open() const { return open_; }", "file->open(path);", "int runtime(int x);",
                     "std::map<uint64_t, Peer*> all;", "std::unordered_map<std::string, Peer*> all;",
                     "std::vector<Peer*> all;", "std::thread::id id;"):
            self.assertEqual(self.found({"lib/raft/a.cc": code + "\n"}), [], code)

    def test_banned_call_is_free_at_the_edge(self):
        self.assertEqual(self.found({"lib/env/posix/a.cc": "std::thread t;\n"}), [])
        self.expect("e2e/sim/world/a.cc", "std::thread t;\n", "banned call")
        self.assertEqual(self.found({"e2e/sim/main.cc": "std::filesystem::path p;\n"}), [])

    def test_walk_over_an_order_of_chance(self):
        header = "// A.\nclass A {\n  absl::flat_hash_map<int, int> all_;\n};\n"
        for walk in ("for (auto& [a, b] : all_) Use(a);", "for (int a : other->all_) Use(a);",
                     "Use(all_.begin());"):
            found = self.found({"lib/raft/a.h": header, "lib/raft/a.cc": walk + "\n"})
            self.assertEqual(len(found), 1, walk)
            self.assertIn("order differs", found[0])
        for kind in ("std::unordered_set<const Peer*>", "std::map<std::shared_ptr<Peer>, int>"):
            self.expect("lib/raft/a.cc", f"{kind} all;\nfor (auto& a : all) Use(a);\n", "order differs")
        for kind in ("std::map<uint64_t, Peer*>", "std::vector<Peer*>", "std::set<std::string>"):
            code = f"{kind} all;\nfor (auto& a : all) Use(a);\n"
            self.assertEqual(self.found({"lib/raft/a.cc": code}), [], kind)
        fine = {"lib/raft/a.h": header, "lib/raft/a.cc": "for (int a : list) Use(all_.find(a));\n"}
        self.assertEqual(self.found(fine), [])

    def test_throw(self):
        self.expect("lib/raft/a.cc", "void F() { throw Error(); }\n", "errors are values")

    def test_size(self):
        self.expect("lib/raft/a.cc", "int x;\n" * (tidy.MAX_LINES + 1), "split it")

    def test_comment_on_public_type(self):
        self.expect("lib/raft/a.h", "class Log {\n};\n", "Log needs a comment")
        self.assertEqual(self.found({"lib/raft/a.h": "// The log.\nclass Log {\n};\n"}), [])

    def test_unfinished(self):
        self.expect("lib/raft/a.cc", "// TO" + "DO: later\n", "unfinished")

    def test_marks_that_nothing_reaches(self):
        marked = {"lib/raft/a.cc": '#include "lib/base/probe.h"\n',
                  "lib/raft/CMakeLists.txt": "tikv_library(NAME lib_raft SOURCES a.cc)",
                  "e2e/sim/marks/CMakeLists.txt": "set(marked lib_raftlog)"}
        self.assertIn("has marks", self.found(marked)[0])
        listed = {**marked, "e2e/sim/marks/CMakeLists.txt": "set(marked lib_raft)"}
        self.assertEqual(self.found(listed), [])

    def test_mutant_in_the_product(self):
        self.expect("lib/raft/a.cc", 'bool b = MUTANT("m", true, false);\n', "a deliberate bug")

    def test_mutants_still_apply(self):
        tree = {"lib/raft/a.cc": "bool b = x < y;\n",
                "lib/raft/CMakeLists.txt": "tikv_library(NAME lib_raft SOURCES a.cc)",
                "e2e/sim/marks/CMakeLists.txt": "set(marked lib_raft)",
                "e2e/sim/mutants/a.mutants":
                    "file: lib/raft/a.cc\nmutant: m\nright: x < y\nwrong: x <= y\n"}
        self.assertEqual(self.found(tree), [])
        for path, text, part in (("lib/raft/a.cc", "bool b = y > x;\n", "occurs 0 times"),
                                 ("e2e/sim/marks/CMakeLists.txt", "", "in no library"),
                                 ("e2e/sim/mutants/a.mutants", "nonsense\n", "expected")):
            self.assertIn(part, self.found({**tree, path: text})[0])

    def test_unlisted(self):
        with tempfile.TemporaryDirectory() as root:
            subprocess.run(["git", "init", "-q", root], check=True)
            os.mkdir(os.path.join(root, "proto"))
            with open(os.path.join(root, "proto/a.cc"), "w", encoding="utf-8") as f:
                f.write("int x;\n")
            self.assertEqual([t for _, _, t in tidy.findings(root)],
                             ["not listed in any CMakeLists.txt"])


if __name__ == "__main__":
    unittest.main()
