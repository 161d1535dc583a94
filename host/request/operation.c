/*
 * Finds the operation of a request or a command line, without decoding its fields.
 */
#include "host/request/operation.h"
#include "host/access/access.h"
#include "host/request/copy.h"
#include "ops/cypher/statement.h"
#include "ops/remote/origin.h"
#include "ops/table.h"
#include <string.h>

bool host_words_are_good(const st_node *words)
{
    if (words->kind != ST_NODE_ARRAY || words->count > HOST_WORDS_MAX)
        return false;
    for (const st_node *word = words->first; word; word = word->next) {
        if (word->kind != ST_NODE_STRING || strlen(word->text) != word->length)
            return false;
    }
    return true;
}

/* Unless the first word is a verb, a command with verbs counts as one of its writes. */
static const op_def *find_command(const char *command, const st_node *first)
{
    const op_def *found = NULL;
    for (const op_def *const *op = op_all; *op; op++) {
        if (strcmp((*op)->name, command) != 0)
            continue;
        if (!(*op)->verb || (first && strcmp((*op)->verb, first->text) == 0))
            return *op;
        found = (*op)->traits & OP_WRITES ? *op : found;
    }
    return found;
}

/* The gateways state the effect, so the supervisor parses no text from the network. The runner refuses a statement that needs more.
 * Of a command line, any word may be the statement, so the one that needs the highest role decides. */
static const op_def *find_statement(const st_node *params)
{
    const st_node *request = op_member(params, "request");
    const char *text = op_member_text(request, "query"), *effect = op_member_text(params, "effect");
    if (effect)
        return strcmp(effect, "schema") == 0 ? &op_query_schema_def
               : strcmp(effect, "rows") == 0 ? &op_query_write_def
                                             : &op_query_def;
    const op_def *found = text && !op_member_text(request, "at") ? op_query_def_for(text) : &op_query_def;
    for (const st_node *word = op_member_first(params, "words"); word; word = word->next) {
        const op_def *def = op_query_def_for(word->text);
        found = host_role_of(def) > host_role_of(found) ? def : found;
    }
    return found;
}

const op_def *host_find_operation(const char *command, const st_node *params)
{
    static const op_def *const transfers[] = {&host_copy_def, &op_send_commits_def, &op_send_files_def,
                                              &op_accept_push_def};
    const st_node *words = op_member(params, "words");
    const char *name = words ? command : op_member_text(params, "operation");
    if (!name || (words && !host_words_are_good(words)))
        return NULL;
    for (size_t i = 0; !words && i < sizeof transfers / sizeof(const op_def *); i++)
        if (strcmp(name, transfers[i]->name) == 0)
            return transfers[i];
    const op_def *op = words ? find_command(name, words->first) : op_find(name);
    if (op == &op_query_def)
        return find_statement(params);
    return op && !(op->traits & OP_LOCAL) ? op : NULL;
}

/* Only a runner parses a command line, so any may name a file. */
bool host_uses_unlisted_files(const st_node *params)
{
    const op_def *op = host_find_operation(op_member_text(params, "command"), params);
    if (!op || !op->fields || op_member_first(params, "inputs"))
        return false;
    for (const op_field *field = op->fields; field->name; field++) {
        if (field->traits & OP_INPUT &&
            (op_member(params, "words") || op_member(op_member(params, "request"), field->name)))
            return true;
    }
    return false;
}

bool host_has_callers_id(const st_node *params)
{
    const st_node *request = op_member(params, "request");
    const op_def *op = host_find_operation(op_member_text(params, "command"), params);
    if (!op)
        return false;
    if (op_member_text(request, "transaction") || op_member_text(op_member(request, "transaction"), "operation"))
        return true;
    return op->traits & OP_WRITES && (op_member_text(request, "op_id") || op_member_text(params, "operation_id"));
}

bool host_wants_attempt_outcome(const st_node *params)
{
    return op_member_bool(params, "stream") && op_member_bool(params, "binary") && op_member_bool(params, "progress");
}
