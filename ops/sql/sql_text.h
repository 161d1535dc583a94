/*
 * The little that Sluice reads of SQL text itself: where a statement ends, and which parameters a condition uses.
 * Comments, strings and quoted names follow DuckDB's rules. Any text is safe to scan; DuckDB reports what is wrong.
 */
#ifndef OPS_SQL_SQL_TEXT_H
#define OPS_SQL_SQL_TEXT_H

#include <stddef.h>

typedef struct sql_token {
    const char *text;
    size_t length; /* 0: the end of the text */
} sql_token;

/* The first token at or after `text`. An unclosed string or comment reaches to the end. */
sql_token sql_first_token(const char *text);
static inline sql_token sql_next_token(sql_token token)
{
    return sql_first_token(token.text + token.length);
}
/* Whether it is one of `words`, which spaces separate. Case does not matter. */
bool sql_token_in(sql_token token, const char *words);

bool sql_is_parameter(sql_token token);
/* The position of a ? or a numbered parameter. Pass each token in order; *highest starts at 0. */
unsigned long sql_parameter_position(sql_token token, unsigned long *highest);
#define SQL_NAME_BYTES 320
/* Without its $; that of a ? is its position. */
void sql_parameter_name(sql_token token, unsigned long position, char name[SQL_NAME_BYTES]);

/* The length of the first statement with its semicolon; 0 if there is none yet. */
size_t sql_statement_length(const char *text);
/* A single statement without the comments and semicolons around it, so that it can be a subquery. */
sql_token sql_statement_body(const char *text);
/* Calls `each` for every use of a parameter within a condition: an expression that compares, or any part of WHERE,
 * HAVING, ON, QUALIFY or WHEN. The name has no $, and is the position for a ?. False without memory. */
bool sql_each_compared(const char *text, void (*each)(void *context, const char *name), void *context);

#endif
