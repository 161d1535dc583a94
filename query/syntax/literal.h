/*
 * Translates literal data from the text of a statement to tagged JSON (query/value/convert.h), without a syntax tree. A dump
 * consists almost entirely of such data, and compiling it takes several times as long as storing it.
 *
 * A **literal** is null, a boolean, a number, a string, a temporal constructor of one string, or a list or map of literals.
 * The JSON has the same bytes as qy_to_json gives for the expression's value. Rare forms, such as comments, repeated keys
 * and U+0000, count as no literal. So does invalid text, since the parser is the one to report it.
 */
#ifndef QUERY_SYNTAX_LITERAL_H
#define QUERY_SYNTAX_LITERAL_H

#include "platform/buffer.h"

/* If the text starts with a literal, appends its JSON and sets *ret_rest to the next character that is no space.
 * Otherwise it appends nothing, and sets *ret_rest to NULL. Fails only without memory. */
sluice_status qy_translate_literal(const char *text, pf_buffer *json, const char **ret_rest, sluice_error *err);

#endif
