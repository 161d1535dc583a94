/*
 * Clauses, queries and commands. Some are rewritten into others:
 *
 *   REMOVE n.name              SET n.name = null
 *   FOREACH (x IN list | c)    CALL (*) { UNWIND list AS x CALL (*) { c } }
 *   a lone ORDER BY or LIMIT   WITH * ORDER BY ...
 *   FINISH                     RETURN without columns
 *   a CALL that stands alone   the same, with a RETURN of its fields
 */
#include "query/syntax/parser.h"

#include "query/run/procedure_server.h"
#include "query/run/procedures.h"
#include "store/schema/nearest.h"

static sluice_status parse_clauses(qy_parser *p, qy_query **query);

sluice_status qy_add_clause(qy_parser *p, qy_query **query, uint8_t kind, qy_clause **ret)
{
    if (!*query) {
        PF_TRY(QY_NEW(p, *query));
        PF_TRY(QY_PUSH(p, &(*query)->branches, (qy_branch){0}));
    }
    PF_TRY(QY_NEW(p, *ret));
    **ret = (qy_clause){.kind = kind, .at = p->token->at, .end = p->token->at};
    return QY_PUSH(p, &(*query)->branches.items[(*query)->branches.count - 1].clauses, *ret);
}

/* ---- reading ---- */

static sluice_status parse_optional_match(qy_parser *p, qy_clause *clause)
{
    clause->optional = true;
    return qy_parse_hinted_match(p, clause);
}

static sluice_status parse_unwind(qy_parser *p, qy_clause *clause)
{
    qy_expr *list;
    PF_TRY(qy_parse_expression(p, &list));
    return qy_parse_alias(p, clause, list);
}

static sluice_status parse_column(qy_parser *p, qy_clause *clause)
{
    qy_item item = {.at = p->token->at, .field = (uint32_t)(p->token - p->tokens), .named = true};
    PF_TRY(qy_parse_expression(p, &item.expr));
    if (qy_accept_words(p, "AS")) {
        PF_TRY(qy_parse_symbol(p, &item.symbol));
    } else if (item.expr->kind == QY_X_VARIABLE) {
        item.symbol = item.expr->symbol;
    } else if (item.expr->kind == QY_X_PROJECTION) {
        item.symbol = item.expr->args.items[0]->symbol;
    } else {
        item.named = false;
        PF_TRY(qy_intern(p, p->ast->text + item.at, p->token[-1].end - item.at, &item.symbol));
    }
    return QY_PUSH(p, &clause->items, item);
}

static sluice_status parse_sort_key(qy_parser *p, qy_clause *clause)
{
    qy_item key = {.at = p->token->at, .field = (uint32_t)(p->token - p->tokens)};
    PF_TRY(qy_parse_expression(p, &key.expr));
    key.descending = qy_accept_words(p, "DESC") || qy_accept_words(p, "DESCENDING");
    if (!key.descending && !qy_accept_words(p, "ASC"))
        qy_accept_words(p, "ASCENDING");
    return QY_PUSH(p, &clause->order, key);
}

/* The tokens of the item's expression, from the one whose index is item->field, each followed by a space. */
static sluice_status spell_item(qy_parser *p, const qy_item *item, qy_value *ret)
{
    char *text;
    PF_TRY(PF_ARENA_NEW(p->symbols.arena, text, 2 * (size_t)(item->expr->end - item->at), p->err));
    *ret = qy_string(text, 0);
    for (const qy_token *t = &p->tokens[item->field]; t < p->token && t->end <= item->expr->end; t++) {
        memcpy(text + ret->length, p->ast->text + t->at, t->end - t->at);
        ret->length += t->end - t->at;
        text[ret->length++] = ' ';
    }
    return SLUICE_OK;
}

/* A sort key that repeats a column's expression means that column, even if an alias hides the variables in it. */
static sluice_status alias_sort_keys(qy_parser *p, qy_clause *clause)
{
    qy_set spellings = {.arena = p->symbols.arena, .width = 1};
    qy_value spelling;
    uint32_t *aliases, index;
    PF_TRY(PF_ARENA_NEW(spellings.arena, aliases, clause->items.count, p->err));
    QY_EACH (item, clause->items)
        if (item->expr->kind > QY_X_VARIABLE && !(item->expr->flags & QY_HAS_RANDOM)) {
            PF_TRY(spell_item(p, item, &spelling));
            PF_TRY(qy_set_add(&spellings, &spelling, &index, p->err));
            aliases[index] = item->symbol;
        }
    QY_EACH (key, clause->order) {
        PF_TRY(spell_item(p, key, &spelling));
        if ((index = qy_set_find(&spellings, &spelling)) != QY_ABSENT && aliases[index])
            *key->expr =
                (qy_expr){.kind = QY_X_VARIABLE, .at = key->at, .end = key->expr->end, .symbol = aliases[index]};
    }
    return SLUICE_OK;
}

static sluice_status parse_modifiers(qy_parser *p, qy_clause *clause)
{
    if (qy_accept_words(p, "ORDER BY")) {
        p->ast->sorts = true;
        do
            PF_TRY(parse_sort_key(p, clause));
        while (qy_accept(p, ','));
        PF_TRY(alias_sort_keys(p, clause));
    }
    if (qy_accept_words(p, "SKIP") || qy_accept_words(p, "OFFSET"))
        PF_TRY(qy_parse_expression(p, &clause->skip));
    return qy_accept_words(p, "LIMIT") ? qy_parse_expression(p, &clause->limit) : SLUICE_OK;
}

static sluice_status parse_lone_modifiers(qy_parser *p, qy_clause *clause)
{
    while (p->token->at > clause->at)
        p->token--;
    clause->star = true;
    return parse_modifiers(p, clause);
}

static sluice_status parse_finish(qy_parser *p, qy_clause *clause)
{
    (void)p, (void)clause;
    return SLUICE_OK;
}

sluice_status qy_parse_projection(qy_parser *p, qy_clause *clause)
{
    clause->distinct = qy_accept_words(p, "DISTINCT");
    clause->star = qy_accept(p, '*');
    if (!clause->star)
        PF_TRY(parse_column(p, clause));
    while (qy_accept(p, ','))
        PF_TRY(parse_column(p, clause));
    PF_TRY(parse_modifiers(p, clause));
    if (clause->kind == QY_C_WITH && qy_accept_words(p, "WHERE"))
        PF_TRY(qy_parse_expression(p, &clause->where));
    return SLUICE_OK;
}

/* ---- writing ---- */

static sluice_status parse_create(qy_parser *p, qy_clause *clause)
{
    do {
        qy_update create = {.kind = QY_U_CREATE};
        PF_TRY(QY_NEW(p, create.pattern));
        PF_TRY(qy_parse_pattern(p, create.pattern));
        PF_TRY(QY_PUSH(p, &clause->updates, create));
    } while (qy_accept(p, ','));
    return SLUICE_OK;
}

static sluice_status parse_change(qy_parser *p, bool remove, qy_update *update)
{
    PF_TRY(qy_parse_postfix(p, &update->target));
    const qy_expr *target = update->target;
    if (target->kind == QY_X_PROPERTY || (target->kind == QY_X_BINARY && target->variant == QY_INDEX)) {
        update->kind = QY_U_SET_PROPERTY;
        if (remove)
            return qy_literal(p, qy_null(), &update->value);
    } else if (target->kind == QY_X_VARIABLE && (p->token->kind == ':' || qy_is_words(p, p->token, "IS"))) {
        update->kind = remove ? QY_U_REMOVE_LABELS : QY_U_ADD_LABELS;
        return qy_parse_changed_labels(p, update);
    } else if (target->kind == QY_X_VARIABLE && !remove) {
        update->kind = qy_accept(p, QY_T_PLUS_EQUAL) ? QY_U_EXTEND : QY_U_REPLACE;
    } else {
        return QY_INVALID(p, target->at, "UnexpectedSyntax", "expected a property such as n.name, or n:Label");
    }
    if (update->kind != QY_U_EXTEND)
        PF_TRY(qy_expect(p, '='));
    return qy_parse_expression(p, &update->value);
}

/* The text decides: in `SET a.n = a.n - 1, b.n = b.n + 1` both items must count even if a and b are one node. */
static bool assign_same_element(const qy_parser *p, const qy_update *first, const qy_update *second)
{
    if (first->kind != QY_U_SET_PROPERTY || second->kind != QY_U_SET_PROPERTY)
        return false;
    const qy_expr *a = first->target->args.items[0], *b = second->target->args.items[0];
    if (a->kind == QY_X_VARIABLE && b->kind == QY_X_VARIABLE)
        return a->symbol == b->symbol;
    return a->end - a->at == b->end - b->at && memcmp(p->ast->text + a->at, p->ast->text + b->at, a->end - a->at) == 0;
}

static sluice_status parse_changes(qy_parser *p, bool remove, qy_updates *updates)
{
    const size_t first = updates->count;
    do {
        qy_update update = {0};
        PF_TRY(parse_change(p, remove, &update));
        update.continues =
            updates->count > first && assign_same_element(p, &updates->items[updates->count - 1], &update);
        PF_TRY(QY_PUSH(p, updates, update));
    } while (qy_accept(p, ','));
    return SLUICE_OK;
}

static sluice_status parse_set(qy_parser *p, qy_clause *clause)
{
    return parse_changes(p, false, &clause->updates);
}

static sluice_status parse_remove(qy_parser *p, qy_clause *clause)
{
    return parse_changes(p, true, &clause->updates);
}

static sluice_status parse_delete(qy_parser *p, qy_clause *clause)
{
    bool detach = p->token - p->tokens >= 2 && qy_is_words(p, p->token - 2, "DETACH") && p->token[-2].at == clause->at;
    do {
        qy_update update = {.kind = detach ? QY_U_DETACH_DELETE : QY_U_DELETE};
        PF_TRY(qy_parse_expression(p, &update.target));
        PF_TRY(QY_PUSH(p, &clause->updates, update));
    } while (qy_accept(p, ','));
    return SLUICE_OK;
}

static sluice_status parse_merge(qy_parser *p, qy_clause *clause)
{
    qy_pattern pattern;
    PF_TRY(qy_parse_pattern(p, &pattern));
    PF_TRY(QY_PUSH(p, &clause->patterns, pattern));
    PF_TRY(QY_PUSH(p, &clause->updates, (qy_update){.kind = QY_U_CREATE, .pattern = clause->patterns.items}));
    while (qy_accept_words(p, "ON")) {
        bool create = qy_accept_words(p, "CREATE");
        if (!create && !qy_accept_words(p, "MATCH"))
            return qy_unexpected(p, "CREATE or MATCH");
        PF_TRY(qy_expect_words(p, "SET"));
        PF_TRY(parse_changes(p, false, create ? &clause->updates : &clause->on_match));
    }
    return SLUICE_OK;
}

static sluice_status parse_foreach(qy_parser *p, qy_clause *clause)
{
    qy_clause *unwind, *body;
    qy_item item = {0};
    PF_TRY(qy_expect(p, '('));
    item.at = p->token->at;
    PF_TRY(qy_parse_symbol(p, &item.symbol));
    PF_TRY(qy_expect_words(p, "IN"));
    PF_TRY(qy_parse_expression(p, &item.expr));
    PF_TRY(qy_expect(p, '|'));
    PF_TRY(qy_add_clause(p, &clause->query, QY_C_UNWIND, &unwind));
    PF_TRY(QY_PUSH(p, &unwind->items, item));
    PF_TRY(qy_add_clause(p, &clause->query, QY_C_SUBQUERY, &body));
    PF_TRY(parse_clauses(p, &body->query));
    QY_EACH (inner, body->query->branches.items[0].clauses)
        if (!(*inner)->writes)
            return QY_HINT(p, QY_INVALID(p, (*inner)->at, "InvalidClauseComposition", "FOREACH can only write"),
                           "use UNWIND to read for each item of a list");
    clause->imports = body->imports = QY_IMPORT_ALL;
    clause->query->writes = body->writes = true;
    return qy_expect(p, ')');
}

/* ---- CALL ---- */

static sluice_status find_procedure(qy_parser *p, uint32_t at, const char *name, const qy_procedure **ret)
{
    st_nearest nearest;
    st_nearest_begin(&nearest, name);
    for (size_t i = 0; (*ret = i < p->procedure_count ? &p->procedures[i] : qy_procedure_at(i - p->procedure_count));
         i++) {
        if (strcmp((*ret)->name, name) == 0)
            return SLUICE_OK;
        st_nearest_offer(&nearest, (*ret)->name);
    }
    (void)QY_FAIL_AT(p, at, QY_PROCEDURE_ERROR, "ProcedureNotFound", "unknown or unsupported procedure %s", name);
    if (nearest.best)
        pf_hint(p->err, "did you mean %s?", nearest.best);
    else if (strncmp(name, "gds.", 4) == 0 || strstr(name, "algo."))
        pf_hint(p->err, "use algo.pageRank, algo.betweenness, algo.components, algo.strongComponents, algo.communities "
                        "or algo.cheapestPath, which need no projection");
    else
        pf_hint(p->err, "SHOW PROCEDURES lists the procedures");
    return SLUICE_INPUT_SYNTAX;
}

static sluice_status parse_field(qy_parser *p, qy_clause *clause)
{
    const qy_procedure *procedure = clause->procedure;
    qy_item item = {.at = p->token->at};
    PF_TRY(qy_parse_symbol(p, &item.symbol));
    const char *name = p->ast->symbols.items[item.symbol];
    while (item.field < procedure->output_count && strcmp(procedure->outputs[item.field].name, name) != 0)
        item.field++;
    if (item.field == procedure->output_count)
        return QY_HINT(p, QY_INVALID(p, item.at, "UndefinedVariable", "%s has no field %s", procedure->name, name),
                       "call it without YIELD to see its fields");
    if (qy_accept_words(p, "AS"))
        PF_TRY(qy_parse_symbol(p, &item.symbol));
    return QY_PUSH(p, &clause->items, item);
}

/* Does the statement end here, with the clause as its only one? */
static bool stands_alone(const qy_parser *p, const qy_clause *clause)
{
    return clause->at == p->first->at && (p->token->kind == QY_T_END || p->token->kind == ';');
}

static sluice_status parse_yield(qy_parser *p, qy_clause *clause)
{
    const qy_procedure *procedure = clause->procedure;
    if (qy_accept_words(p, "YIELD")) {
        clause->star = qy_accept(p, '*');
        if (!clause->star)
            do
                PF_TRY(parse_field(p, clause));
            while (qy_accept(p, ','));
    }
    if (qy_accept_words(p, "WHERE"))
        PF_TRY(qy_parse_expression(p, &clause->where));
    if (clause->items.count)
        return SLUICE_OK;
    if (!stands_alone(p, clause))
        return clause->star
                   ? QY_INVALID(p, clause->at, "UnexpectedSyntax", "inside a query, YIELD must name its fields")
                   : SLUICE_OK;
    for (uint32_t i = 0; i < qy_default_output_count(procedure); i++) {
        qy_item item = {.at = clause->at, .field = i};
        PF_TRY(qy_intern(p, procedure->outputs[i].name, strlen(procedure->outputs[i].name), &item.symbol));
        PF_TRY(QY_PUSH(p, &clause->items, item));
    }
    return SLUICE_OK;
}

static sluice_status parse_arguments(qy_parser *p, qy_clause *clause)
{
    if (qy_accept(p, ')'))
        return SLUICE_OK;
    do {
        qy_expr *argument;
        PF_TRY(qy_parse_expression(p, &argument));
        PF_TRY(QY_PUSH(p, &clause->arguments, argument));
    } while (qy_accept(p, ','));
    return qy_expect(p, ')');
}

static void require_access(qy_parser *p, qy_clause *clause, qy_access access)
{
    clause->writes = access != QY_READS;
    if ((!p->ast->explain || p->ast->profile) && access > p->ast->access)
        p->ast->access = access;
}

static sluice_status parse_procedure(qy_parser *p, qy_clause *clause)
{
    qy_name name;
    uint32_t at = p->token->at;
    PF_TRY(qy_parse_dotted_name(p, "a procedure, or a subquery in braces", &name));
    PF_TRY(find_procedure(p, at, name.text, &clause->procedure));
    require_access(p, clause, clause->procedure->access);
    p->ast->describes_client |= qy_reads_client(clause->procedure);
    const size_t most = clause->procedure->input_count, inputs = most - clause->procedure->optional_count;
    bool implicit = !qy_accept(p, '(');
    if (!implicit)
        PF_TRY(parse_arguments(p, clause));
    PF_TRY(parse_yield(p, clause));
    if (implicit && inputs && !stands_alone(p, clause))
        return QY_INVALID(p, at, "InvalidArgumentPassingMode", "inside a query, give the arguments in parentheses");
    for (size_t i = 0; implicit && i < inputs; i++) {
        qy_expr *parameter;
        PF_TRY(qy_parameter(p, at, clause->procedure->inputs[i].name, &parameter));
        PF_TRY(QY_PUSH(p, &clause->arguments, parameter));
    }
    const size_t given = clause->arguments.count, bound = given < inputs ? inputs : most;
    if (given < inputs || given > most)
        return QY_INVALID(p, at, "InvalidNumberOfArguments", "%s takes %s%zu argument%s, not %zu", name.text,
                          inputs == most   ? ""
                          : given < inputs ? "at least "
                                           : "at most ",
                          bound, bound == 1 ? "" : "s", given);
    while (clause->arguments.count < most) {
        qy_expr *omitted;
        PF_TRY(qy_literal(p, qy_null(), &omitted));
        PF_TRY(QY_PUSH(p, &clause->arguments, omitted));
    }
    return SLUICE_OK;
}

static sluice_status parse_call(qy_parser *p, qy_clause *clause)
{
    if (p->token->kind != '(' && p->token->kind != '{')
        return parse_procedure(p, clause);
    clause->kind = QY_C_SUBQUERY;
    if (qy_accept(p, '(')) {
        clause->imports = qy_accept(p, '*') ? QY_IMPORT_ALL : QY_IMPORT_LISTED;
        PF_TRY(clause->imports == QY_IMPORT_ALL ? qy_expect(p, ')') : parse_arguments(p, clause));
    }
    PF_TRY(qy_expect(p, '{'));
    PF_TRY(qy_parse_query(p, &clause->query));
    clause->writes = clause->query->writes;
    PF_TRY(qy_expect(p, '}'));
    PF_TRY(qy_parse_batches(p, clause));
    clause->query->copies = clause->optional || clause->on_error != QY_ON_ERROR_FAIL; /* they may be set to null */
    return SLUICE_OK;
}

static sluice_status parse_optional_call(qy_parser *p, qy_clause *clause)
{
    clause->optional = true;
    return parse_call(p, clause);
}

/* ---- queries ---- */

typedef struct clause_form {
    const char *words;
    sluice_status (*parse)(qy_parser *p, qy_clause *clause); /* NULL: refused */
    uint8_t kind;
    qy_access access; /* at least */
    bool command;     /* must start the statement */
    const char *hint;
} clause_form;

static const clause_form forms[] = {
    {"MATCH", qy_parse_hinted_match, .kind = QY_C_MATCH},
    {"RETURN", qy_parse_projection, .kind = QY_C_RETURN},
    {"WITH", qy_parse_projection, .kind = QY_C_WITH},
    {"OPTIONAL MATCH", parse_optional_match, .kind = QY_C_MATCH},
    {"UNWIND", parse_unwind, .kind = QY_C_UNWIND},
    {"CREATE CONSTRAINT", qy_parse_create_constraint, QY_C_UPDATE, .access = QY_DEFINES, .command = true},
    {"CREATE INDEX", qy_parse_create_index, QY_C_UPDATE, .access = QY_DEFINES, .command = true},
    {"CREATE RANGE INDEX", qy_parse_create_index, QY_C_UPDATE, .access = QY_DEFINES, .command = true},
    {"CREATE TEXT INDEX", qy_parse_create_index, QY_C_UPDATE, .access = QY_DEFINES, .command = true},
    {"CREATE FULLTEXT INDEX", qy_parse_create_index, QY_C_UPDATE, .access = QY_DEFINES, .command = true},
    {"CREATE VECTOR INDEX", qy_parse_create_index, QY_C_UPDATE, .access = QY_DEFINES, .command = true},
    {"CREATE LOOKUP INDEX", qy_parse_create_index, QY_C_UPDATE, .access = QY_DEFINES, .command = true},
    {"CREATE POINT INDEX", qy_parse_create_index, QY_C_UPDATE, .access = QY_DEFINES, .command = true},
    {"CREATE EDGE INDEX", qy_parse_create_index, QY_C_UPDATE, .access = QY_DEFINES, .command = true},
    {"CREATE BTREE INDEX", .hint = "write CREATE INDEX"},
    {"CREATE NODE TABLE", .hint = "an open graph needs no declarations; for others, apply a schema"},
    {"CREATE REL TABLE", .hint = "an open graph needs no declarations; for others, apply a schema"},
    {"CREATE", parse_create, QY_C_UPDATE, .access = QY_WRITES},
    {"MERGE", parse_merge, QY_C_MERGE, .access = QY_WRITES},
    {"SET", parse_set, QY_C_UPDATE, .access = QY_WRITES},
    {"REMOVE", parse_remove, QY_C_UPDATE, .access = QY_DELETES},
    {"DELETE", parse_delete, QY_C_UPDATE, .access = QY_DELETES},
    {"DETACH DELETE", parse_delete, QY_C_UPDATE, .access = QY_DELETES},
    {"FOREACH", parse_foreach, QY_C_SUBQUERY, .access = QY_DELETES},
    {"CALL", parse_call, .kind = QY_C_PROCEDURE},
    {"SHOW", qy_parse_show, QY_C_WITH, .command = true},
    {"DROP CONSTRAINT", qy_parse_drop_rule, QY_C_UPDATE, .access = QY_DEFINES, .command = true},
    {"DROP INDEX", qy_parse_drop_rule, QY_C_UPDATE, .access = QY_DEFINES, .command = true},
    {"DROP", .hint = "change the schema with `sluice schema apply GRAPH FILE`"},
    {"LOAD CSV", qy_parse_load_csv, .kind = QY_C_UNWIND},
    {"OPTIONAL CALL", parse_optional_call, .kind = QY_C_PROCEDURE},
    {"INSERT INTO", .hint = "this is openCypher, as in CREATE (:Person {name: 'Ann'})"},
    {"INSERT", parse_create, QY_C_UPDATE, .access = QY_WRITES},
    {"NODETACH DELETE", parse_delete, QY_C_UPDATE, .access = QY_DELETES},
    {"ORDER BY", parse_lone_modifiers, .kind = QY_C_WITH},
    {"SKIP", parse_lone_modifiers, .kind = QY_C_WITH},
    {"OFFSET", parse_lone_modifiers, .kind = QY_C_WITH},
    {"LIMIT", parse_lone_modifiers, .kind = QY_C_WITH},
    {"FINISH", parse_finish, .kind = QY_C_RETURN},
    {"FILTER", .hint = "write WITH * WHERE condition"},
    {"LET", .hint = "write WITH *, value AS name"},
    {"NEXT", .hint = "replace the RETURN before it by WITH"},
    {"WHEN", .hint = "use a UNION of parts with opposite conditions"},
    {"USE", .hint = "a statement runs on the graph and branch that it is sent to"},
};

static sluice_status expected_clause(qy_parser *p, const char *expected)
{
    qy_name word;
    (void)qy_unexpected(p, expected);
    if (p->token->kind != QY_T_NAME || (p->err && p->err->hint[0]) || qy_parse_name(p, "", &word) != SLUICE_OK)
        return SLUICE_INPUT_SYNTAX;
    st_nearest nearest;
    st_nearest_begin(&nearest, word.text);
    st_nearest_offer(&nearest, "WHERE");
    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++)
        if (forms[i].parse)
            st_nearest_offer(&nearest, forms[i].words);
    if (nearest.best && !qy_is_words(p, p->token - 1, nearest.best))
        pf_hint(p->err, "did you mean %s?", nearest.best);
    return SLUICE_INPUT_SYNTAX;
}

static const clause_form *find_form(const qy_parser *p)
{
    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++) {
        size_t words = qy_is_words(p, p->token, forms[i].words);
        if (words && (words == 1 || p->token[words].kind != '=')) /* CREATE index = (a)... names a path */
            return &forms[i];
    }
    return NULL;
}

static bool only_creates(const qy_clause *clause)
{
    return clause->kind == QY_C_UPDATE && clause->updates.items[0].kind == QY_U_CREATE;
}

/* Appends clauses to the last branch, up to RETURN or a token that starts none. */
static sluice_status parse_clauses(qy_parser *p, qy_query **query)
{
    qy_clause *last = NULL;
    uint32_t subqueries = 0; /* before the last clause */
    PF_TRY(qy_descend(p));
    for (const clause_form *form; (!last || last->kind != QY_C_RETURN) && (form = find_form(p));) {
        qy_clause *clause;
        uint32_t before = p->subquery_count;
        if (!form->parse)
            return QY_HINT(p, QY_REFUSE(p, p->token->at, form->words), "%s", form->hint);
        if (form->command && p->token != p->first)
            return QY_INVALID(p, p->token->at, "InvalidClauseComposition", "%s must start a statement", form->words);
        PF_TRY(qy_add_clause(p, query, form->kind, &clause));
        qy_accept_words(p, form->words);
        require_access(p, clause, form->access);
        PF_TRY(form->parse(p, clause));
        clause->end = p->token[-1].end;
        (*query)->writes |= clause->writes;
        /* A script of thousands of CREATE clauses becomes one operator. Only a subquery could notice. */
        if (last && only_creates(last) && only_creates(clause) && p->subquery_count == subqueries) {
            QY_EACH (update, clause->updates)
                PF_TRY(QY_PUSH(p, &last->updates, *update));
            (*query)->branches.items[(*query)->branches.count - 1].clauses.count--;
            last->end = clause->end;
        } else {
            last = clause;
            subqueries = before;
        }
        if (form->access == QY_DEFINES)
            break;
    }
    p->depth--;
    return last ? SLUICE_OK : expected_clause(p, "a clause such as MATCH, CREATE or RETURN");
}

sluice_status qy_parse_query(qy_parser *p, qy_query **ret)
{
    *ret = NULL;
    PF_TRY(parse_clauses(p, ret));
    while (qy_accept_words(p, "UNION")) {
        bool distinct = qy_accept_words(p, "DISTINCT") || !qy_accept_words(p, "ALL");
        if ((*ret)->branches.count > 1 && distinct != (*ret)->distinct)
            return QY_INVALID(p, p->token[-1].at, "InvalidClauseComposition", "UNION and UNION ALL cannot be mixed");
        (*ret)->distinct = distinct;
        PF_TRY(QY_PUSH(p, &(*ret)->branches, (qy_branch){0}));
        PF_TRY(parse_clauses(p, ret));
    }
    return SLUICE_OK;
}

static sluice_status parse_statement(qy_parser *p)
{
    uint32_t none;
    PF_TRY(qy_intern(p, "", 0, &none));
    qy_parse_prefix(p);
    PF_TRY(qy_parse_command(p));
    const qy_clause *first = p->ast->query->branches.items[0].clauses.items[0];
    if (first->kind == QY_C_PROCEDURE && first->items.count && first->end == p->token[-1].end &&
        !qy_is_words(p, p->first, "SHOW")) {
        qy_clause *result;
        PF_TRY(qy_add_clause(p, &p->ast->query, QY_C_RETURN, &result));
        QY_EACH (field, first->items) {
            qy_item column = {.at = field->at, .symbol = field->symbol, .named = true};
            PF_TRY(qy_variable_expr(p, field->symbol, &column.expr));
            PF_TRY(QY_PUSH(p, &result->items, column));
        }
    }
    if (qy_accept(p, ';') && p->token->kind != QY_T_END)
        return QY_HINT(p, qy_unexpected(p, "the end of the text"), "send one statement at a time");
    if (p->token->kind == QY_T_END)
        return SLUICE_OK;
    const clause_form *form = find_form(p);
    if (form && !form->parse)
        return QY_HINT(p, QY_REFUSE(p, p->token->at, form->words), "%s", form->hint);
    if (form && form->parse != parse_lone_modifiers)
        return QY_HINT(p, qy_unexpected(p, "the end of the statement"), "RETURN ends a query; use WITH to go on");
    return expected_clause(p, "another clause or the end of the statement");
}

sluice_status qy_parse(qy_ast *ast, const qy_procedure *procedures, size_t count, pf_arena *arena, sluice_error *err)
{
    qy_tokens tokens = {0};
    pf_arena scratch = {.limit = arena->limit};
    sluice_status status = qy_tokenize(ast->text, ast->length, &tokens, err);
    qy_parser p = {.ast = ast,
                   .arena = arena,
                   .err = err,
                   .tokens = tokens.items,
                   .token = tokens.items,
                   .symbols = {.arena = &scratch, .width = 1},
                   .parameters = {.arena = &scratch, .width = 1},
                   .procedures = procedures,
                   .procedure_count = count};
    if (status == SLUICE_OK)
        status = parse_statement(&p);
    pf_arena_free(&scratch);
    PF_ARRAY_FREE(&tokens);
    return status;
}
