/*
 * The type after `IS ::`, as a value (query/value/value_type.h).
 */
#include "query/syntax/parser.h"

#include "query/value/value_type.h"

#define NULLABLE QY_IS(QY_NULL)
#define STORABLE (QY_NUMBERS | QY_TEMPORALS | QY_IS(QY_STRING) | QY_IS(QY_BOOLEAN) | QY_IS(QY_BYTES) | QY_IS(QY_POINT))

typedef PF_ARRAY(qy_value) type_parts;

static sluice_status begin_type(qy_parser *p, qy_kinds kinds, type_parts *type)
{
    *type = (type_parts){0};
    return QY_PUSH(p, type, qy_integer(kinds));
}

static sluice_status end_type(qy_parser *p, const type_parts *type, qy_value *ret)
{
    return qy_list(&(qy_context){.err = p->err}, type->items, type->count, ret);
}

static sluice_status add_list_of(qy_parser *p, type_parts *type, type_parts inner)
{
    qy_value item;
    PF_TRY(end_type(p, &inner, &item));
    return QY_PUSH(p, type, item);
}

static sluice_status parse_union(qy_parser *p, type_parts *type);

static sluice_status parse_simple_type(qy_parser *p, type_parts *type)
{
    type_parts inner;
    const size_t any = qy_is_words(p, p->token, "ANY VALUE") ? 2 : qy_is_words(p, p->token, "ANY");
    const bool list = qy_accept_words(p, "LIST") || qy_accept_words(p, "ARRAY");
    if (list || (any && p->token[any].kind == '<')) {
        p->token += any;
        PF_TRY(qy_expect(p, '<'));
        PF_TRY(begin_type(p, NULLABLE, type));
        PF_TRY(parse_union(p, list ? &inner : type));
        PF_TRY(qy_expect(p, '>'));
        return list ? add_list_of(p, type, inner) : SLUICE_OK;
    }
    if (qy_accept_words(p, "PROPERTY VALUE") || qy_accept_words(p, "ANY PROPERTY VALUE")) {
        PF_TRY(begin_type(p, STORABLE | NULLABLE, type));
        for (qy_kinds rest = STORABLE; rest; rest &= rest - 1) {
            PF_TRY(begin_type(p, rest & -rest, &inner));
            PF_TRY(add_list_of(p, type, inner));
        }
        return SLUICE_OK;
    }
    for (const struct qy_type_name *name = qy_type_names; name->words; name++)
        if (qy_accept_words(p, name->words))
            return begin_type(p, name->kinds | NULLABLE, type);
    return qy_accept_words(p, "NOTHING") ? begin_type(p, 0, type)
                                         : qy_unexpected(p, "a type such as INTEGER or LIST<STRING>");
}

static sluice_status parse_alternative(qy_parser *p, type_parts *type)
{
    PF_TRY(parse_simple_type(p, type));
    for (;;) {
        const type_parts inner = *type;
        if (qy_accept_words(p, "NOT NULL") || qy_accept(p, '!'))
            type->items[0].integer &= ~NULLABLE;
        if (!qy_accept_words(p, "LIST") && !qy_accept_words(p, "ARRAY"))
            return SLUICE_OK;
        PF_TRY(begin_type(p, NULLABLE, type));
        PF_TRY(add_list_of(p, type, inner));
    }
}

/* In a comprehension, the last bar starts the result, unless a type that is no variable or function follows it. */
static bool accept_bar(qy_parser *p)
{
    if (p->token != p->bar)
        return qy_accept(p, '|');
    const qy_token *next = p->token + 1;
    bool is_type = qy_is_keyword(p, next, "LIST") || qy_is_keyword(p, next, "ARRAY");
    for (const struct qy_type_name *name = qy_type_names; name->words; name++)
        is_type = is_type || (name->kinds && qy_is_keyword(p, next, name->words));
    return is_type && next[1].kind != '(' && qy_accept(p, '|');
}

static sluice_status parse_union(qy_parser *p, type_parts *type)
{
    PF_TRY(qy_descend(p));
    PF_TRY(parse_alternative(p, type));
    while (accept_bar(p)) {
        type_parts other;
        PF_TRY(parse_alternative(p, &other));
        type->items[0].integer |= other.items[0].integer;
        for (size_t i = 1; i < other.count; i++)
            PF_TRY(QY_PUSH(p, type, other.items[i]));
    }
    p->depth--;
    return SLUICE_OK;
}

sluice_status qy_parse_type(qy_parser *p, qy_value *ret)
{
    type_parts type;
    PF_TRY(parse_union(p, &type));
    return end_type(p, &type, ret);
}
