/*
 * The words with which the error about a missing graph names the ways to create one. ops/spell.c replaces them for Python.
 */
#ifndef STORE_GRAPH_CREATION_HINT_H
#define STORE_GRAPH_CREATION_HINT_H

#define ST_CREATION_HINT                                                                                               \
    "to create a graph, run `sluice import GRAPH FILE`, `sluice init GRAPH --open` or `sluice init GRAPH --schema "    \
    "FILE`"

#endif
