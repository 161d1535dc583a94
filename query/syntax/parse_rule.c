/*
 * The rest of these commands, in Neo4j's syntax:
 *
 *   CREATE [RANGE | TEXT | POINT | FULLTEXT | VECTOR] INDEX [name] [IF NOT EXISTS] FOR pattern ON properties [OPTIONS map]
 *   CREATE LOOKUP INDEX [name] [IF NOT EXISTS] FOR (n) ON EACH labels(n), or FOR ()-[r]-() ON EACH type(r)
 *   CREATE CONSTRAINT [name] [IF NOT EXISTS] FOR pattern REQUIRE properties IS UNIQUE [OPTIONS map]
 *   DROP INDEX | CONSTRAINT name [IF EXISTS]
 *
 * A vector index may have WITH properties before its options. A search can filter by any property, so they are ignored.
 *
 * Dumps of Memgraph, and of Neo4j 3 and 4, have ON and ASSERT for FOR and REQUIRE, and these:
 *
 *   CREATE [EDGE] INDEX ON :Label[(a, ...)]     without properties, it is the LOOKUP index
 *   DROP INDEX ON :Label(a, ...)
 *   DROP CONSTRAINT ON pattern ASSERT properties IS UNIQUE
 *
 *   name         a name, or a parameter, which becomes the update's target
 *   pattern      (n:Label) or ()-[r:TYPE]-(), with any direction; the alternatives of an index are joined by |
 *   properties   n.a, ..., with or without parentheses, or EACH [n.a, ...]
 */
#include "query/graph/graph_rules.h"
#include "query/syntax/parser.h"

static sluice_status parse_target(qy_parser *p, qy_rule_command *command, bool labeled, uint32_t *ret_symbol)
{
    PF_TRY(qy_expect(p, '('));
    command->edges = qy_accept(p, ')');
    if (command->edges) {
        qy_accept(p, '<');
        PF_TRY(qy_expect(p, '-'));
        PF_TRY(qy_expect(p, '['));
    }
    PF_TRY(qy_parse_symbol(p, ret_symbol));
    PF_TRY(labeled ? qy_expect(p, ':') : SLUICE_OK);
    for (bool more = labeled; more; more = command->kind != ST_RULE_UNIQUE && qy_accept(p, '|')) {
        qy_name label;
        PF_TRY(qy_parse_name(p, command->edges ? "a relationship type" : "a label", &label));
        PF_TRY(qy_names_add(p->arena, &command->labels, label, p->err));
    }
    if (command->edges) {
        PF_TRY(qy_expect(p, ']'));
        PF_TRY(qy_expect(p, '-'));
        qy_accept(p, '>');
        PF_TRY(qy_expect(p, '('));
    }
    return qy_expect(p, ')');
}

static sluice_status parse_properties(qy_parser *p, uint32_t variable, qy_names *properties)
{
    if (p->token->kind != QY_T_END && p->token->kind != '[' && p->token[1].kind == '[')
        PF_TRY(qy_expect_words(p, "EACH"));
    const char closing = qy_accept(p, '[') ? ']' : qy_accept(p, '(') ? ')' : '\0';
    do {
        qy_name name;
        uint32_t symbol;
        PF_TRY(qy_parse_symbol(p, &symbol));
        if (symbol != variable)
            return QY_INVALID(p, p->token[-1].at, "UndefinedVariable", "expected the variable %s",
                              p->ast->symbols.items[variable]);
        PF_TRY(qy_expect(p, '.'));
        PF_TRY(qy_parse_name(p, "the name of a property", &name));
        PF_TRY(qy_names_add(p->arena, properties, name, p->err));
    } while (qy_accept(p, ','));
    return closing ? qy_expect(p, closing) : SLUICE_OK;
}

static sluice_status parse_rule_name(qy_parser *p, qy_update *update)
{
    const char *expected = update->rule->kind == ST_RULE_UNIQUE ? "the name of a constraint" : "the name of an index";
    return p->token->kind == '$' ? qy_parse_atom(p, &update->target) : qy_parse_name(p, expected, &update->rule->name);
}

static sluice_status parse_new_name(qy_parser *p, qy_update *update)
{
    if (p->token->kind == '$' ||
        (qy_is_name(p->token) && !qy_is_words(p, p->token, "IF NOT") && p->token[1].kind != '('))
        PF_TRY(parse_rule_name(p, update));
    update->rule->lenient = qy_accept_words(p, "IF NOT EXISTS");
    return SLUICE_OK;
}

static sluice_status parse_options(qy_parser *p, qy_clause *clause, qy_update *update)
{
    if (qy_accept_words(p, "OPTIONS"))
        PF_TRY(qy_parse_atom(p, &update->value));
    return QY_PUSH(p, &clause->updates, *update);
}

static sluice_status parse_lookup(qy_parser *p, bool edges)
{
    qy_accept_words(p, "EACH");
    PF_TRY(qy_expect_words(p, edges ? "TYPE" : "LABELS"));
    PF_TRY(qy_expect(p, '('));
    PF_TRY(qy_parse_symbol(p, &(uint32_t){0}));
    return qy_expect(p, ')');
}

static bool is_old_index(const qy_parser *p)
{
    return qy_is_words(p, p->token, "ON") && p->token[1].kind == ':';
}

static sluice_status parse_old_index(qy_parser *p, qy_clause *clause, qy_update *update)
{
    qy_name name;
    p->token += 2;
    PF_TRY(qy_parse_name(p, "a label", &name));
    if (p->token->kind != '(' && update->kind == QY_U_CREATE_RULE && update->rule->kind == ST_RULE_SORTED) {
        update->rule->lenient = true;
        return QY_PUSH(p, &clause->updates, *update);
    }
    PF_TRY(qy_names_add(p->arena, &update->rule->labels, name, p->err));
    PF_TRY(qy_expect(p, '('));
    do {
        PF_TRY(qy_parse_name(p, "the name of a property", &name));
        PF_TRY(qy_names_add(p->arena, &update->rule->properties, name, p->err));
    } while (qy_accept(p, ','));
    PF_TRY(qy_expect(p, ')'));
    return QY_PUSH(p, &clause->updates, *update);
}

sluice_status qy_parse_create_index(qy_parser *p, qy_clause *clause)
{
    qy_update update = {.kind = QY_U_CREATE_RULE};
    const qy_token *word = p->token - 2;
    const bool lookup = qy_is_words(p, word, "LOOKUP");
    uint32_t variable;

    PF_TRY(QY_NEW(p, update.rule));
    update.rule->kind = qy_is_words(p, word, "FULLTEXT") ? ST_RULE_TEXT
                        : qy_is_words(p, word, "VECTOR") ? ST_RULE_VECTOR
                        : qy_is_words(p, word, "TEXT")   ? ST_RULE_STRING
                        : qy_is_words(p, word, "POINT")  ? ST_RULE_POINT
                                                         : ST_RULE_SORTED;
    update.rule->edges = qy_is_words(p, word, "EDGE");
    if (!lookup && is_old_index(p))
        return parse_old_index(p, clause, &update);
    if (update.rule->edges)
        return qy_unexpected(p, "ON and a relationship type");
    PF_TRY(parse_new_name(p, &update));
    PF_TRY(qy_expect_words(p, "FOR"));
    PF_TRY(parse_target(p, update.rule, !lookup, &variable));
    PF_TRY(qy_expect_words(p, "ON"));
    PF_TRY(lookup ? parse_lookup(p, update.rule->edges) : parse_properties(p, variable, &update.rule->properties));
    if (update.rule->kind == ST_RULE_VECTOR && qy_accept_words(p, "WITH"))
        PF_TRY(parse_properties(p, variable, &(qy_names){0}));
    return parse_options(p, clause, &update);
}

sluice_status qy_parse_create_constraint(qy_parser *p, qy_clause *clause)
{
    qy_update update = {.kind = QY_U_CREATE_RULE};
    uint32_t variable;

    PF_TRY(QY_NEW(p, update.rule));
    update.rule->kind = ST_RULE_UNIQUE;
    PF_TRY(parse_new_name(p, &update));
    if (!qy_accept_words(p, "ON"))
        PF_TRY(qy_expect_words(p, "FOR"));
    PF_TRY(parse_target(p, update.rule, true, &variable));
    if (!qy_accept_words(p, "ASSERT"))
        PF_TRY(qy_expect_words(p, "REQUIRE"));
    PF_TRY(parse_properties(p, variable, &update.rule->properties));
    if (qy_accept_words(p, "IS UNIQUE") ||
        (update.rule->edges ? qy_accept_words(p, "IS RELATIONSHIP UNIQUE") || qy_accept_words(p, "IS REL UNIQUE")
                            : qy_accept_words(p, "IS NODE UNIQUE")))
        return parse_options(p, clause, &update);
    return QY_REFUSE(p, p->token->at, "a constraint other than IS UNIQUE");
}

sluice_status qy_parse_drop_rule(qy_parser *p, qy_clause *clause)
{
    const bool constraint = qy_is_words(p, p->token - 1, "CONSTRAINT");
    qy_update update = {.kind = QY_U_DROP_RULE};
    if (constraint && qy_is_name(p->token) && p->token[1].kind == '(') {
        PF_TRY(qy_parse_create_constraint(p, clause));
        clause->updates.items->kind = QY_U_DROP_RULE;
        return SLUICE_OK;
    }
    PF_TRY(QY_NEW(p, update.rule));
    update.rule->kind = constraint ? ST_RULE_UNIQUE : ST_RULE_SORTED;
    if (!constraint && is_old_index(p))
        return parse_old_index(p, clause, &update);
    PF_TRY(parse_rule_name(p, &update));
    update.rule->lenient = qy_accept_words(p, "IF EXISTS");
    update.names = (qy_names){&update.rule->name, constraint && update.rule->lenient && !update.target};
    return QY_PUSH(p, &clause->updates, update);
}
