#!/usr/bin/env python3
"""The help lists everyday commands and options first."""

import re

from support.program import ProgramTest, main


def options_in(text):
    return re.findall(r"(?m)^  (?:-\w, )?(--[a-z-]+)", text)


class Help(ProgramTest):
    def test_the_first_screen_has_the_commands_of_the_readme(self):
        screen = "\n".join(self.done("help").out.splitlines()[:24])
        listed = set(re.findall(r"(?m)^  ([a-z]+)  ", screen))
        self.assertLessEqual({"import", "query", "sql", "ui", "load", "branch", "diff", "merge", "serve"}, listed)

    def test_everyday_options_come_first_and_only_once(self):
        for command, first in ("load", "--mode"), ("import", "--key"):
            everyday, others = map(options_in, self.done("help", command).out.split("\nmore options:\n"))
            self.assertEqual(everyday[0], first)
            self.assertIn("--dry-run", everyday)
            self.assertLessEqual({"--plan", "--delimiter", "--json"}, set(others))
            self.assertEqual(len(set(everyday + others)), len(everyday + others))

    def test_a_short_list_of_options_is_not_divided(self):
        self.assertNotIn("more options", self.done("help", "count").out)


if __name__ == "__main__":
    main()
