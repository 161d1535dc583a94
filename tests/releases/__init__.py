"""Runs generated programs on the last releases and on the current build: what was right there must be right here.

program.py     a program, its text and its smaller variants
grammar.py     generates a program from a seed, with statements.py and inputs.py
steps.py       runs a program inside one build, and records what is compared
builds.py      starts steps.py for a build
compare.py     finds the differences between two runs, and shrinks a program that has one
imports.py     compares the rows that the text cases of import and load give
exceptions.py  the differences that are intended, each with its reason
main.py        the options and the report of scripts/test-releases
"""
