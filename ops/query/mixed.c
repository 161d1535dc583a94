/* See mixed.h. */
#include "ops/query/mixed.h"
#include "ops/query/sql_text.h"
#include <stdio.h>
#include <strings.h>

static bool is_used_uncast(const char *text, const char *name)
{
    const size_t length = strlen(name);
    sql_token previous = {text, 0};
    for (sql_token token = sql_first_token(text); token.length > 0; previous = token, token = sql_next_token(token)) {
        const size_t quotes = token.text[0] == '"';
        if (token.length != length + 2 * quotes || strncasecmp(token.text + quotes, name, length) != 0)
            continue;
        const sql_token next = sql_next_token(token);
        const bool cast = strncmp(next.text, "->", 2) == 0 || strncmp(next.text, "::", 2) == 0 ||
                          (sql_token_in(next, "AS") && sql_token_in(sql_next_token(sql_next_token(next)), "( )"));
        if (!cast && !sql_token_in(previous, "AS") && !sql_token_in(next, "IS . ("))
            return true;
    }
    return false;
}

/* Exactly the mixed columns of a label have a facet of type json. */
static const char *find_mixed(const st_source *source, const char *text)
{
    for (uint32_t i = source->count; !source->type && i < source->tested_count; i++)
        if (source->specs[i].type == ST_JSON && is_used_uncast(text, source->specs[i].name))
            return source->specs[i].name;
    return NULL;
}

bool sql_mixed_advice(sql_session *session, const char *text, char ret_advice[SQL_ADVICE_BYTES])
{
    const char *name = NULL;
    sql_lock(session);
    for (const sql_table *table = session->tables; table && !name; table = table->next)
        name = find_mixed(table->source, text);
    if (name)
        (void)snprintf(ret_advice, SQL_ADVICE_BYTES,
                       "%.255s has values of several kinds, so SQL compares and sorts it as JSON text; use "
                       "TRY_CAST(\"%.255s\" AS DOUBLE) for numbers, or (\"%.255s\"->>'$') for strings",
                       name, name, name);
    sql_unlock(session);
    return name != NULL;
}
