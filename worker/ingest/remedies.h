/*
 * Remedies for text that looks like a local date or number: the flags, or changes to the file, that make it readable.
 * A set of remedies is a bit mask, so that a column can keep those that fit all its values. They are found in spelling.c.
 */
#ifndef WORKER_INGEST_REMEDIES_H
#define WORKER_INGEST_REMEDIES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

uint64_t wk_find_remedies(const char *text, size_t length, uint64_t candidates);
const char *wk_remedy_hint(uint64_t remedies, bool csv); /* NULL if there is none */

#endif
