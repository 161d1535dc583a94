/* See show.h. A column that describes something Sluice does not have, such as usage statistics, is null. */
#include "query/run/show.h"
#include "platform/buffer.h"
#include "platform/check.h"
#include "query/apoc/apoc.h"
#include "query/graph/graph_rules.h"
#include "query/run/procedure_listing.h"
#include "query/run/procedure_server.h"
#include "query/run/procedures.h"
#include "query/value/functions.h"
#include <stdio.h>

enum { COLUMNS_MAX = 17 };
/* The columns that are read or set here, in the order of `listings`. */
enum { NAME, TYPE, ENTITY, LABELS, PROPERTIES, OPTIONS, ID, STATEMENT, STATE, PERCENT, PROVIDER, FAILURE };
enum { DEPRECATED = QY_FUNCTION_FIELDS, BUILT_IN, AGGREGATING };
enum { MODE = QY_PROCEDURE_FIELDS, ON_SYSTEM = DEPRECATED + 1, ADMIN };
enum { ARGUMENTS = 11, RESULT }; /* of procedures and of functions */

typedef struct show {
    qy_procedure procedure;
    qy_procedure_field outputs[COLUMNS_MAX];
    qy_shown shown;
    const char *classes;
} show;

static bool has_word(qy_value text, const char *word)
{
    return memmem(text.text, text.length, word, strlen(word)) != NULL;
}

/* Appends `first` or `between` before each quoted name. */
static sluice_status append_names(pf_buffer *text, const char *first, const char *between, const qy_value *names,
                                  size_t count, sluice_error *err)
{
    for (size_t i = 0; i < count; i++) {
        PF_TRY(pf_buffer_append_format(text, err, "%s`", i ? between : first));
        for (const char *c = names[i].text; c < names[i].text + names[i].length; c++)
            PF_TRY(*c == '`' ? pf_buffer_append_text(text, "``", err) : pf_buffer_append(text, c, 1, err));
        PF_TRY(pf_buffer_append_text(text, "`", err));
    }
    return SLUICE_OK;
}

static sluice_status append_statement(pf_buffer *text, const qy_value *row, sluice_error *err)
{
    const bool index = row[OPTIONS].kind == QY_MAP, nodes = has_word(row[ENTITY], "NODE");
    const bool each = has_word(row[TYPE], "FULLTEXT");
    PF_TRY(pf_buffer_append_format(text, err, "CREATE %.*s", index ? (int)row[TYPE].length : 0, row[TYPE].text));
    PF_TRY(append_names(text, index ? " INDEX " : "CONSTRAINT ", "", &row[NAME], 1, err));
    PF_TRY(append_names(text, nodes ? " FOR (n:" : " FOR ()-[n:", "|", row[LABELS].items, row[LABELS].length, err));
    PF_TRY(pf_buffer_append_format(text, err, "%s %s ", nodes ? ")" : "]-()", index ? "ON" : "REQUIRE"));
    PF_TRY(append_names(text, each ? "EACH [n." : "(n.", ", n.", row[PROPERTIES].items, row[PROPERTIES].length, err));
    PF_TRY(pf_buffer_append_text(text, each ? "]" : ")", err));
    if (!index)
        return pf_buffer_append_text(text, has_word(row[TYPE], "KEY") ? " IS KEY" : " IS UNIQUE", err);
    const qy_value settings = *qy_map_find(row[OPTIONS], qy_cstring("indexConfig"));
    for (uint32_t i = 0; i < settings.length; i++) {
        const qy_value value = settings.entries[i].value;
        PF_TRY(append_names(text, i ? ", " : " OPTIONS {indexConfig: {", "", &settings.entries[i].key, 1, err));
        PF_TRY(value.kind == QY_STRING ? pf_buffer_append_format(text, err, ": '%.*s'", (int)value.length, value.text)
                                       : pf_buffer_append_format(text, err, ": %lld", (long long)value.integer));
    }
    return settings.length ? pf_buffer_append_text(text, "}}", err) : SLUICE_OK;
}

static sluice_status extend_constraint(qy_context *cx, size_t index, qy_value *row)
{
    pf_buffer text = {0};
    row[ID] = qy_integer((int64_t)index + 1);
    sluice_status status = append_statement(&text, row, cx->err);
    if (status == SLUICE_OK)
        status = qy_string_copy(cx, text.data, text.length, &row[STATEMENT]);
    pf_buffer_free(&text);
    return status;
}

/* An index gives complete results from its creation on, whether or not its files are built. */
static sluice_status extend_index(qy_context *cx, size_t index, qy_value *row)
{
    row[STATE] = qy_cstring("ONLINE");
    row[PERCENT] = qy_float(100);
    row[PROVIDER] = qy_cstring("sluice");
    row[FAILURE] = qy_cstring("");
    return extend_constraint(cx, index, row);
}

static sluice_status extend_procedure(qy_context *cx, size_t index, qy_value *row)
{
    const qy_procedure *procedure = qy_procedure_at(index);
    const qy_access access = procedure->access;
    row[MODE] = qy_cstring(access == QY_READS ? "READ" : access == QY_DEFINES ? "SCHEMA" : "WRITE");
    row[ON_SYSTEM] = qy_boolean(qy_works_on_system(procedure));
    row[DEPRECATED] = row[ADMIN] = qy_boolean(false);
    PF_TRY(qy_describe_fields(cx, procedure->inputs, procedure->input_count, &row[ARGUMENTS]));
    return qy_describe_fields(cx, procedure->outputs, procedure->output_count, &row[RESULT]);
}

static sluice_status extend_function(qy_context *cx, size_t index, qy_value *row)
{
    row[DEPRECATED] = qy_boolean(false);
    row[BUILT_IN] = qy_boolean(!has_word(row[NAME], "apoc."));
    row[AGGREGATING] = qy_boolean(qy_is_aggregate(qy_function_at(index)) || has_word(row[NAME], APOC_AGGREGATES));
    return qy_describe_signature(cx, qy_function_at(index), &row[ARGUMENTS], &row[RESULT]);
}

#define RULE_COLUMNS    "name", "type", "entityType", "labelsOrTypes", "properties", "options", "id", "createStatement"
#define ROUTINE_COLUMNS "name", "signature", "description", "example"
#define UNSET_COLUMNS   "deprecatedBy", "rolesExecution", "rolesBoostedExecution"
#define FIELD_COLUMNS   "argumentDescription", "returnDescription"

static const struct {
    const char *name;
    sluice_status (*extend)(qy_context *cx, size_t index, qy_value *row);
    const char *columns[COLUMNS_MAX];
} listings[] = {
    [QY_SHOW_INDEXES] = {"SHOW INDEXES",
                         extend_index,
                         {RULE_COLUMNS, "state", "populationPercent", "indexProvider", "failureMessage",
                          "owningConstraint", "lastRead", "readCount", "trackedSince"}},
    [QY_SHOW_CONSTRAINTS] = {"SHOW CONSTRAINTS", extend_constraint, {RULE_COLUMNS, "ownedIndex", "propertyType"}},
    [QY_SHOW_PROCEDURES] = {"SHOW PROCEDURES",
                            extend_procedure,
                            {ROUTINE_COLUMNS, "mode", "isDeprecated", "worksOnSystem", "admin", UNSET_COLUMNS,
                             FIELD_COLUMNS}},
    [QY_SHOW_FUNCTIONS] = {"SHOW FUNCTIONS",
                           extend_function,
                           {ROUTINE_COLUMNS, "category", "isDeprecated", "isBuiltIn", "aggregating", UNSET_COLUMNS,
                            FIELD_COLUMNS}},
};

static bool is_selected(const show *command, const qy_value *row)
{
    char word[32];
    const qy_value name = command->shown != QY_SHOW_FUNCTIONS
                              ? row[TYPE]
                              : qy_cstring(row[BUILT_IN].boolean ? "BUILT_IN" : "USER_DEFINED");
    (void)snprintf(word, sizeof word, " %.*s ", (int)name.length, name.text);
    return !command->classes || strstr(command->classes, word);
}

static sluice_status call_show(const qy_procedure *self, qy_graph *graph, const qy_value *arguments, pf_arena *arena,
                               qy_value *rows, sluice_error *err)
{
    const show *command = self->context;
    qy_context cx = {.arena = arena, .err = err};
    qy_value listed, *selected, *row;
    size_t count = 0;
    PF_TRY(command->shown == QY_SHOW_FUNCTIONS ? qy_describe_functions(self, graph, arguments, arena, &listed, err)
           : command->shown == QY_SHOW_PROCEDURES
               ? qy_describe_procedures(self, graph, arguments, arena, &listed, err)
               : qy_graph_rules(graph, command->shown == QY_SHOW_CONSTRAINTS, arena, &listed, err));
    PF_TRY(PF_ARENA_NEW(arena, selected, listed.length, err));
    for (size_t i = 0; i < listed.length; i++) {
        PF_ASSERT(listed.items[i].length <= ID);
        PF_TRY(PF_ARENA_NEW(arena, row, COLUMNS_MAX, err));
        for (size_t k = 0; k < COLUMNS_MAX; k++)
            row[k] = k < listed.items[i].length ? listed.items[i].items[k] : qy_null();
        PF_TRY(listings[command->shown].extend(&cx, i, row));
        if (is_selected(command, row))
            PF_TRY(qy_list(&cx, row, self->output_count, &selected[count++]));
    }
    return qy_list(&cx, selected, count, rows);
}

sluice_status qy_show_procedure(qy_shown shown, const char *classes, pf_arena *arena, const qy_procedure **ret,
                                sluice_error *err)
{
    show *command;
    PF_TRY(PF_ARENA_NEW(arena, command, 1, err));
    *command = (show){{listings[shown].name, .outputs = command->outputs, .call = call_show, .context = command},
                      .shown = shown,
                      .classes = classes};
    for (const char *const *column = listings[shown].columns; *column; column++)
        command->outputs[command->procedure.output_count++] = (qy_procedure_field){.name = *column, .type = "ANY"};
    *ret = &command->procedure;
    return SLUICE_OK;
}
