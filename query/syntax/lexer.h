/*
 * The tokens of a statement. Keywords are names: the parser recognizes them by position.
 */
#ifndef QUERY_SYNTAX_LEXER_H
#define QUERY_SYNTAX_LEXER_H

#include "platform/array.h"
#include <stdint.h>

/* Any other ASCII character is a token whose kind is that character. */
enum {
    QY_T_END = 128,
    QY_T_NAME,
    QY_T_QUOTED_NAME,
    QY_T_STRING,
    QY_T_INTEGER,
    QY_T_FLOAT,
    QY_T_BAD_NUMBER,
    QY_T_BAD_CHARACTER,
    QY_T_UNTERMINATED, /* a string, quoted name or comment */
    QY_T_NOT_EQUAL,
    QY_T_LESS_EQUAL,
    QY_T_GREATER_EQUAL,
    QY_T_MATCHES,
    QY_T_PLUS_EQUAL,
    QY_T_RANGE,
    QY_T_CONCATENATE
};

typedef struct qy_token {
    uint32_t kind;
    uint32_t at, end; /* byte offsets */
    uint32_t closer;  /* of an opening bracket: the index of its closing one, or else of the END token */
} qy_token;
typedef PF_ARRAY(qy_token) qy_tokens;

/* The last token is QY_T_END. Malformed text becomes tokens too, so this fails only without memory, or beyond
 * QY_MAX_TOKENS. */
sluice_status qy_tokenize(const char *text, size_t length, qy_tokens *tokens, sluice_error *err);
/* Only the first token from byte `at` on, without its `closer`. */
qy_token qy_next_token(const char *text, size_t length, size_t at);

#endif
