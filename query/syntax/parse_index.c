/*
 * The rest of these commands, in Neo4j's syntax:
 *
 *   CREATE [RANGE | TEXT | FULLTEXT | VECTOR] INDEX [name] [IF NOT EXISTS] FOR pattern ON properties [OPTIONS map]
 *   DROP INDEX name [IF EXISTS]
 *
 *   pattern      (n:Label) or ()-[r:TYPE]-(), with any direction; alternatives are joined by |
 *   properties   n.a, (n.a, ...) or EACH [n.a, ...]
 */
#include "query/graph/graph_index.h"
#include "query/syntax/parser.h"

static sluice_status parse_target(qy_parser *p, qy_index_command *command, uint32_t *ret_symbol)
{
    PF_TRY(qy_expect(p, '('));
    command->edges = qy_accept(p, ')');
    if (command->edges) {
        qy_accept(p, '<');
        PF_TRY(qy_expect(p, '-'));
        PF_TRY(qy_expect(p, '['));
    }
    PF_TRY(qy_parse_symbol(p, ret_symbol));
    PF_TRY(qy_expect(p, ':'));
    do {
        qy_name label;
        PF_TRY(qy_parse_name(p, command->edges ? "a relationship type" : "a label", &label));
        PF_TRY(qy_names_add(p->arena, &command->labels, label, p->err));
    } while (qy_accept(p, '|'));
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
    if (p->token->kind != QY_T_END && p->token[1].kind == '[')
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
    } while (closing && qy_accept(p, ','));
    return closing ? qy_expect(p, closing) : SLUICE_OK;
}

sluice_status qy_parse_create_index(qy_parser *p, qy_clause *clause)
{
    qy_update update = {.kind = QY_U_CREATE_INDEX};
    const qy_token *word = p->token - 2;
    uint32_t variable;

    PF_TRY(QY_NEW(p, update.index));
    update.index->kind = qy_is_words(p, word, "FULLTEXT") ? ST_INDEX_TEXT
                         : qy_is_words(p, word, "VECTOR") ? ST_INDEX_VECTOR
                                                          : ST_INDEX_SORTED;
    if (qy_is_words(p, p->token, "ON") && p->token[1].kind == ':')
        return QY_HINT(p, QY_REFUSE(p, p->token->at, "CREATE INDEX ON"),
                       "write CREATE INDEX FOR (n:Label) ON (n.name)");
    if (qy_is_name(p->token) && !qy_is_words(p, p->token, "IF NOT") && p->token[1].kind != '(')
        PF_TRY(qy_parse_name(p, "the name of an index", &update.index->name));
    update.index->lenient = qy_accept_words(p, "IF NOT EXISTS");
    PF_TRY(qy_expect_words(p, "FOR"));
    PF_TRY(parse_target(p, update.index, &variable));
    PF_TRY(qy_expect_words(p, "ON"));
    PF_TRY(parse_properties(p, variable, &update.index->properties));
    if (qy_accept_words(p, "OPTIONS"))
        PF_TRY(qy_parse_atom(p, &update.value));
    return QY_PUSH(p, &clause->updates, update);
}

sluice_status qy_parse_drop_index(qy_parser *p, qy_clause *clause)
{
    qy_update update = {.kind = QY_U_DROP_INDEX};
    PF_TRY(QY_NEW(p, update.index));
    PF_TRY(qy_parse_name(p, "the name of an index", &update.index->name));
    update.index->lenient = qy_accept_words(p, "IF EXISTS");
    return QY_PUSH(p, &clause->updates, update);
}
