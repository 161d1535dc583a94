/* See shell_sql.h. */
#include "cli/shell_sql.h"
#include "cli/error.h"
#include "ops/sql/sql_text.h"
#include <string.h>
#include <strings.h>

/* `words` has a space after each. */
static bool is_one_of(sql_token token, const char *words)
{
    for (; *words; words += strcspn(words, " ") + 1)
        if (strcspn(words, " ") == token.length && strncasecmp(words, token.text, token.length) == 0)
            return true;
    return false;
}

static bool looks_like_sql(const char *statement)
{
    const sql_token first = sql_first_token(statement), second = sql_next_token(first);
    if (is_one_of(first, "SHOW "))
        return is_one_of(is_one_of(second, "ALL ") ? sql_next_token(second) : second, "TABLES ");
    if (is_one_of(first, "PIVOT UNPIVOT VALUES TABLE DESC "))
        return true;
    for (sql_token token = first; is_one_of(first, "WITH EXPLAIN ( ") && token.length > 0;
         token = sql_next_token(token))
        if (is_one_of(token, "( EXPLAIN ANALYZE ") && is_one_of(sql_next_token(token), "SELECT FROM VALUES "))
            return true;
    return false;
}

void cli_shell_hint_at_sql(const char *statement)
{
    if (looks_like_sql(statement))
        cli_say("hint: this was read as openCypher; to run it as SQL, put the word SQL before it");
}
