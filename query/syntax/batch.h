/*
 * A **batch** is a statement `UNWIND rows AS row ...` that gives the same graph whether it runs once for each of several
 * lists, or once for their concatenation. Its **action** is the text from AS on.
 *
 * That holds if no row can see what another has written. So an action may only
 *
 *   - MATCH single nodes, by labels and properties;
 *   - then CREATE relationships, or also nodes if it has matched none;
 *   - and SET properties and labels of what it has created.
 *
 * Each of its expressions depends only on the row.
 */
#ifndef QUERY_SYNTAX_BATCH_H
#define QUERY_SYNTAX_BATCH_H

#include "platform/buffer.h"

/* False also if the statement is invalid, or memory runs out. */
bool qy_is_batch(const char *text);

#endif
