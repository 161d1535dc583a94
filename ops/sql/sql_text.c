#include "ops/sql/sql_text.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* ---- tokens ---- */

static size_t word_length(const char *text)
{
    size_t length = 0;
    for (unsigned char c; (c = (unsigned char)text[length]); length++)
        if (c < 0x80 && c != '_' && (c < '0' || c > '9') && ((c | 0x20) < 'a' || (c | 0x20) > 'z'))
            break;
    return length;
}

static bool starts(const char *text, const char *pair)
{
    return text[0] == pair[0] && text[1] == pair[1];
}

static const char *skip_blanks(const char *at)
{
    for (size_t depth = 0; *at;) { /* block comments nest */
        if (starts(at, "/*") || (depth > 0 && starts(at, "*/"))) {
            depth = *at == '/' ? depth + 1 : depth - 1;
            at += 2;
        } else if (depth > 0 || strchr(" \t\r\n\f\v", *at)) {
            at++;
        } else if (starts(at, "--")) {
            at += strcspn(at, "\r\n");
        } else {
            break;
        }
    }
    return at;
}

static const char *skip_quoted(const char *at, bool has_escapes)
{
    for (char quote = *at++; *at; at++) {
        if ((*at == quote && at[1] == quote) || (has_escapes && *at == '\\' && at[1]))
            at++;
        else if (*at == quote)
            return at + 1;
    }
    return at;
}

/* A parameter, or a string between two equal $TAG$. */
static const char *skip_dollar(const char *at)
{
    size_t length = 1 + word_length(at + 1);
    if (at[length] != '$' || (at[1] >= '0' && at[1] <= '9'))
        return at + length;
    const char *end = at + ++length;
    while (*end && (*end != '$' || strncmp(end, at, length) != 0))
        end++;
    return *end ? end + length : end;
}

sql_token sql_first_token(const char *text)
{
    const char *at = skip_blanks(text), *end = at + word_length(at);
    if (end == at + 1 && (*at | 0x20) == 'e' && *end == '\'')
        end = skip_quoted(end, true);
    else if (end > at)
        while (*end == '$')
            end += 1 + word_length(end + 1);
    else if (*at == '\'' || *at == '"')
        end = skip_quoted(at, false);
    else if (*at == '$')
        end = skip_dollar(at);
    else if (*at == '?')
        end = at + 1 + strspn(at + 1, "0123456789");
    else if (starts(at, "->") || starts(at, "<-") || starts(at, ":="))
        end = at + 2 + (at[2] == '>');
    else if (*at)
        end = at + (strchr("<>=!", *at) ? strspn(at, "<>=!") : 1);
    if (end == at + 2 && starts(at, "<-")) /* less than a negative number */
        end--;
    return (sql_token){at, (size_t)(end - at)};
}

bool sql_token_in(sql_token token, const char *words)
{
    for (size_t length; *words; words += length + (words[length] == ' ')) {
        length = strcspn(words, " ");
        if (length == token.length && strncasecmp(words, token.text, length) == 0)
            return true;
    }
    return false;
}

bool sql_is_parameter(sql_token token)
{
    return *token.text == '?' || (*token.text == '$' && token.text[token.length - 1] != '$');
}

unsigned long sql_parameter_position(sql_token token, unsigned long *highest)
{
    if (!sql_is_parameter(token))
        return 0;
    unsigned long number = token.length == 1 ? *highest + 1 : strtoul(token.text + 1, NULL, 10);
    *highest = number > *highest ? number : *highest;
    return number;
}

void sql_parameter_name(sql_token token, unsigned long position, char name[SQL_NAME_BYTES])
{
    if (token.length == 1)
        (void)snprintf(name, SQL_NAME_BYTES, "%lu", position);
    else
        (void)snprintf(name, SQL_NAME_BYTES, "%.*s", (int)token.length - 1, token.text + 1);
}

/* ---- statements ---- */

size_t sql_statement_length(const char *text)
{
    sql_token token = sql_first_token(text);
    while (token.length > 0 && *token.text != ';')
        token = sql_next_token(token);
    return token.length > 0 ? (size_t)(token.text + 1 - text) : 0;
}

sql_token sql_statement_body(const char *text)
{
    sql_token token = sql_first_token(text);
    while (*token.text == ';')
        token = sql_next_token(token);
    sql_token body = {token.text, 0};
    for (; token.length > 0 && *token.text != ';'; token = sql_next_token(token))
        body.length = (size_t)(token.text + token.length - body.text);
    return body;
}

/* ---- conditions ---- */

#define CONDITIONS "WHERE HAVING ON QUALIFY WHEN"
#define SEPARATORS CONDITIONS " , SELECT FROM JOIN BY THEN ELSE LIMIT OFFSET"
#define COMPARISONS                                                                                                    \
    CONDITIONS " = == <> != < <= > >= BETWEEN IN IS nullif contains list_contains list_has list_has_any list_has_all " \
               "list_position list_indexof array_contains array_has array_has_any array_has_all array_position "       \
               "array_indexof"

/* The text between two separators, with the terms in its brackets as children. A parent precedes its children. */
typedef struct term {
    size_t parent; /* 0: none */
    bool compares;
} term;

/* The term of `token`, given that of the token before it. *count is the number of terms so far. */
static size_t term_of(sql_token token, sql_token before, size_t current, term *terms, size_t *count)
{
    if (sql_token_in(token, ") ] } END"))
        return terms[current].parent ? terms[current].parent : current;
    if (sql_token_in(token, "( [ { CASE"))
        terms[++*count].parent = current;
    else if (sql_token_in(token, SEPARATORS) && !sql_token_in(before, "DISTINCT")) /* not IS DISTINCT FROM */
        terms[++*count].parent = terms[current].parent;
    else
        return current;
    return *count;
}

bool sql_each_compared(const char *text, void (*each)(void *context, const char *name), void *context)
{
    term *terms = calloc(strlen(text) + 2, sizeof *terms);
    if (!terms)
        return false;
    /* An operator may follow its parameter, so the first pass only marks the terms. */
    for (int pass = 0; pass < 2; pass++) {
        size_t current = 1, count = 1;
        unsigned long position = 0;
        sql_token before = {text, 0};
        for (sql_token token = sql_first_token(text); token.length > 0; before = token, token = sql_next_token(token)) {
            char name[SQL_NAME_BYTES];
            current = term_of(token, before, current, terms, &count);
            terms[current].compares |= sql_token_in(token, COMPARISONS);
            if (pass == 0 || !sql_is_parameter(token))
                continue;
            sql_parameter_name(token, sql_parameter_position(token, &position), name);
            if (terms[current].compares)
                each(context, name);
        }
        for (size_t i = 1; i <= count; i++)
            terms[i].compares |= terms[terms[i].parent].compares;
    }
    free(terms);
    return true;
}
