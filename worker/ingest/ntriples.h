/*
 * One line of N-Triples or N-Quads (RDF 1.1). ops/input/rdf makes a graph of such lines.
 *
 * The parser accepts more than the grammar only where the meaning is plain and published files need it: the characters
 * { } | ^ ` in an IRI, a surrogate pair written as two escapes, and a byte order mark at the start of any line.
 */
#ifndef WORKER_INGEST_NTRIPLES_H
#define WORKER_INGEST_NTRIPLES_H

#include "worker/ingest/header.h"

#define WK_TRIPLE_SLACK 16u

/* The texts point into the line, are valid UTF-8, and have their escapes resolved. An IRI has no brackets, starts with a letter
 * and has no control character. A blank node starts with "_:". */
typedef struct wk_triple {
    wk_name subject; /* NULL: the line is blank, a comment or malformed */
    wk_name predicate, object;
    wk_name language, datatype; /* of a literal, or empty. The language is in lower case */
    wk_name graph;              /* of a quad, or empty */
    bool is_literal;
    const char *problem, *hint; /* constants; NULL unless the line is malformed, which is then left unchanged */
    size_t problem_at;          /* bytes before it in the line */
} wk_triple;

/* Parses the line at `line`, and returns its end: the first CR or LF. There must be one, with WK_TRIPLE_SLACK readable bytes
 * after it. `quads`: the name of a graph may follow the object. */
char *wk_triple_parse(char *line, bool quads, wk_triple *ret_triple);

#endif
