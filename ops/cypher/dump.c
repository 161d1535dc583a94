/* See dump.h. */
#include "ops/cypher/dump.h"
#include "ops/output/cypher.h"
#include "query/query.h"
#include "query/syntax/batch.h"
#include "query/syntax/lexer.h"
#include "query/syntax/literal.h"
#include <strings.h>

#define APOC_LABEL      "`" QY_APOC_LABEL "`"
#define APOC_CONSTRAINT "UNIQUE_IMPORT_NAME"

static bool starts_with(const char *text, const char *prefix)
{
    return strncasecmp(text, prefix, strlen(prefix)) == 0;
}

/* Without its literals and comments, which may quote anything. The caller frees it; NULL without memory. */
static char *mask(const char *text)
{
    char *masked = malloc(strlen(text) + 1);
    if (masked)
        qy_mask(text, strlen(text), masked);
    return masked;
}

/* ---- brackets ---- */

typedef enum bracket { OF_SLUICE, OF_APOC, OF_MEMGRAPH, BRACKETS } bracket;

static const char *const missing_ends[BRACKETS] = {[OF_SLUICE] = "it lacks its last line, \"" OP_CYPHER_END "\"",
                                                   [OF_APOC] = "it does not drop its constraint " APOC_CONSTRAINT,
                                                   [OF_MEMGRAPH] = "it does not remove its label " QY_MEMGRAPH_LABEL};

/* APOC's MERGE opens nothing, since its formats addStructure and updateStructure leave the label for good. */
static const struct {
    const char *first_word, *part;
    bracket bracket;
    bool opens;
} signs[] = {{"CREATE", APOC_LABEL, OF_APOC, true}, /* the constraint, or one node */
             {"UNWIND", "CREATE (n:" APOC_LABEL, OF_APOC, true},
             {"DROP", APOC_CONSTRAINT, OF_APOC, false},
             {"DROP", APOC_LABEL, OF_APOC, false}, /* before constraints had names */
             {"CREATE", ":" QY_MEMGRAPH_LABEL, OF_MEMGRAPH, true},
             {"MATCH", "REMOVE u:" QY_MEMGRAPH_LABEL, OF_MEMGRAPH, false}};

static bool is_open(const op_dump *dump, bracket which)
{
    return dump->open & (1u << which);
}

static sluice_status refuse_truncated(op_dump *dump, bracket which, sluice_error *err)
{
    dump->open = 0;
    pf_fail(err, SLUICE_USAGE, "the dump is truncated: %s", missing_ends[which]);
    if (dump->is_restored)
        pf_hint(err, "the graph is incomplete; run --restore with the complete file, which continues from here");
    else
        pf_hint(err, "the graph has only a part of it; run the complete file in a new graph. If a dump has several "
                     "files, give them all to one shell");
    return SLUICE_USAGE;
}

sluice_status op_dump_note_blanks(op_dump *dump, const char *text, size_t length, sluice_error *err)
{
    for (const char *end = text + length; (text = memchr(text, '/', (size_t)(end - text)));) {
        if (starts_with(text, OP_CYPHER_HEADER) && is_open(dump, OF_SLUICE))
            return refuse_truncated(dump, OF_SLUICE, err);
        if (starts_with(text, OP_CYPHER_HEADER))
            dump->open |= 1u << OF_SLUICE;
        if (starts_with(text, OP_CYPHER_END))
            dump->open &= ~(1u << OF_SLUICE);
        while (text < end && *text != '\n' && *text != '\r')
            text++;
    }
    return SLUICE_OK;
}

sluice_status op_dump_note_statement(op_dump *dump, const char *text, sluice_error *err)
{
    for (size_t i = 0; i < sizeof signs / sizeof *signs; i++) {
        if (is_open(dump, signs[i].bracket) == signs[i].opens)
            continue;
        if (!starts_with(text, signs[i].first_word) || !strstr(text, signs[i].part))
            continue;
        char *masked = mask(text);
        if (!masked)
            return pf_fail_memory(err);
        if (strstr(masked, signs[i].part))
            dump->open ^= 1u << signs[i].bracket;
        free(masked);
    }
    return SLUICE_OK;
}

sluice_status op_dump_check_end(op_dump *dump, sluice_error *err)
{
    for (bracket which = 0; which < BRACKETS; which++)
        if (is_open(dump, which))
            return refuse_truncated(dump, which, err);
    return SLUICE_OK;
}

/* ---- the names of indexes ---- */

typedef struct index_line {
    const char *name, *after_name, *end;
} index_line;

static bool is_word(const char *text, const qy_token *token, const char *word)
{
    return token->end - token->at == strlen(word) && starts_with(text + token->at, word);
}

/* Does the token belong rather to a statement that a person has typed, in another form or misspelled, than to a name? */
static bool is_keyword(const char *text, const qy_token *token)
{
    return is_word(text, token, "IF") || (is_word(text, token, "FOR") && token[1].kind == '(');
}

/* Is it nothing, one name, a parameter, or more than a name? */
static bool needs_no_quotes(const char *name, size_t length)
{
    qy_tokens tokens = {0};
    if (qy_tokenize(name, length, &tokens, NULL) != SLUICE_OK) {
        PF_ARRAY_FREE(&tokens);
        return true; /* running the statement reports the lack of memory */
    }
    const qy_token *first = tokens.items;
    bool is_valid = first->kind == QY_T_END || first->kind == QY_T_QUOTED_NAME || first->kind == '$';
    is_valid |= first->kind == QY_T_NAME && first[1].kind == QY_T_END;
    for (size_t i = 0; i < tokens.count; i++)
        is_valid |= is_keyword(name, &tokens.items[i]);
    PF_ARRAY_FREE(&tokens);
    return is_valid;
}

/* APOC writes CREATE KIND INDEX name [IF NOT EXISTS] FOR pattern ON properties; on a line of its own. */
static bool find_unquoted_name(const char *text, index_line *ret_line)
{
    static const char *const starts[] = {"CREATE RANGE INDEX ", "CREATE TEXT INDEX ", "CREATE POINT INDEX ",
                                         "CREATE FULLTEXT INDEX ", "CREATE VECTOR INDEX "};
    static const char *const sequels[] = {" IF NOT EXISTS FOR (", " FOR (n:", " FOR ()-[rel:"};
    index_line line = {0};
    for (size_t i = 0; i < sizeof starts / sizeof *starts; i++)
        if (strncmp(text, starts[i], strlen(starts[i])) == 0)
            line.name = text + strlen(starts[i]);
    if (!line.name)
        return false;
    line.end = line.name + strcspn(line.name, "\r\n");
    line.after_name = line.end;
    for (size_t i = 0; i < sizeof sequels / sizeof *sequels; i++) {
        const char *space = line.name - 1; /* the name may be absent */
        const char *found = memmem(space, (size_t)(line.end - space), sequels[i], strlen(sequels[i]));
        if (found && found < line.after_name)
            line.after_name = found;
    }
    if (line.after_name == line.end || line.after_name <= line.name || line.end[-1] != ';')
        return false;
    *ret_line = line;
    return !needs_no_quotes(line.name, (size_t)(line.after_name - line.name));
}

size_t op_dump_index_length(const char *text)
{
    index_line line;
    if (!find_unquoted_name(text, &line))
        return 0;
    const size_t rest = qy_statement_length(line.after_name, (size_t)(line.end - line.after_name));
    return rest > 0 ? (size_t)(line.after_name - text) + rest : 0;
}

static sluice_status quote_name(const char *text, const index_line *line, pf_buffer *quoted, sluice_error *err)
{
    PF_TRY(pf_buffer_append_format(quoted, err, "%.*s`", (int)(line->name - text), text));
    for (const char *at = line->name; at < line->after_name; at++) {
        if (*at == '`')
            PF_TRY(pf_buffer_append(quoted, at, 1, err));
        PF_TRY(pf_buffer_append(quoted, at, 1, err));
    }
    return pf_buffer_append_format(quoted, err, "`%s%c", line->after_name, '\0');
}

/* ---- constraints that no statement can create ---- */

/* If the constraint is a key, the place of the words that say so; else NULL. */
static const char *find_key_words(const char *text)
{
    static const char *const endings[] = {" IS NODE KEY;", " IS RELATIONSHIP KEY;", " IS KEY;"};
    const size_t length = strlen(text);
    for (size_t i = 0; i < sizeof endings / sizeof *endings; i++)
        if (length > strlen(endings[i]) && starts_with(text + length - strlen(endings[i]), endings[i]))
            return text + length - strlen(endings[i]);
    return NULL;
}

static bool requires_value_or_type(const char *text)
{
    static const char *const parts[] = {" IS NOT NULL;", " ASSERT EXISTS (", " ASSERT exists(", " IS TYPED ",
                                        " IS :: "};
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++)
        if (strstr(text, parts[i]))
            return !strstr(text, " IS UNIQUE;"); /* a name may have any of these words */
    return false;
}

static sluice_status weaken_constraint(const op_dump *dump, const char *text, pf_buffer *replacement,
                                       const char **ret_warning, sluice_error *err)
{
    const char *key_words = find_key_words(text);
    if (!key_words && !requires_value_or_type(text))
        return SLUICE_OK;
    if (!dump->may_drop_rules) {
        pf_fail(err, SLUICE_CONSTRAINT_CHECK,
                "a constraint of the dump requires a value or a type, which only a schema can do");
        pf_hint(err,
                "run it again with --allow rule-dropped, which makes a key a unique constraint, and omits the others");
        return SLUICE_CONSTRAINT_CHECK;
    }
    if (!key_words) {
        *ret_warning = "this constraint is omitted";
        return pf_buffer_append(replacement, ";", sizeof ";", err);
    }
    *ret_warning = "this key becomes a unique constraint";
    return pf_buffer_append_format(replacement, err, "%.*s IS UNIQUE;%c", (int)(key_words - text), text, '\0');
}

sluice_status op_dump_adapt(const op_dump *dump, const char *text, pf_buffer *replacement, const char **ret_warning,
                            sluice_error *err)
{
    index_line line;
    *ret_warning = NULL;
    if (find_unquoted_name(text, &line))
        return quote_name(text, &line, replacement, err);
    if ((dump->is_restored || dump->may_drop_rules) && starts_with(text, "CREATE CONSTRAINT "))
        return weaken_constraint(dump, text, replacement, ret_warning, err);
    return SLUICE_OK;
}

/* ---- batches ---- */

sluice_status op_dump_translate_literal(const char *text, pf_buffer *json, const char **ret_rest, sluice_error *err)
{
    return qy_translate_literal(text, json, ret_rest, err);
}

bool op_dump_is_batch(const char *text)
{
    return qy_is_batch(text);
}
