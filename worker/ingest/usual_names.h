/*
 * The names that columns usually have. They are the only sign of a header row above a table of text.
 */
#ifndef WORKER_INGEST_USUAL_NAMES_H
#define WORKER_INGEST_USUAL_NAMES_H

#include <stddef.h>

/* Is the text such a name, like "City", or a short phrase with one of the most telling ones, like "Player Name" or "userId"? */
bool wk_is_usual_name(const char *text, size_t length);
/* Is the text one of the words, in any case? They are separated by spaces. */
bool wk_is_one_of(const char *text, size_t length, const char *words);

#endif
