/* See catalog.h. */
#include "query/graph/catalog.h"
#include "store/schema/extra.h"
#include "store/schema/placement.h"
#include "store/schema/rules.h"

#define CATALOG_BYTES ((size_t)4 << 20) /* beyond which it starts again */

static_assert(ST_SCHEMA_TYPES_MAX < QY_ANY_TYPE, "a pair holds any two types");

struct qy_answer {
    PF_ARRAY(uint64_t) indexes; /* ascending */
};

/* ---- labels ---- */

static int compare_label(const void *label, const void *item)
{
    return qy_compare_text(*(const qy_value *)label, qy_cstring(*(char *const *)item));
}

static bool is_named(const char *name, qy_value text)
{
    return strlen(name) == text.length && memcmp(name, text.text, text.length) == 0;
}

bool qy_labels_have(const st_labels *labels, qy_value label)
{
    return labels->count > 0 && bsearch(&label, labels->names, labels->count, sizeof *labels->names, compare_label);
}

bool qy_type_has_label(const st_type_def *type, qy_value label)
{
    return type->labeled ? qy_labels_have(&type->labels, label) : is_named(type->name, label);
}

/* ---- searches ---- */

static bool is_endpoint(uint32_t type, int64_t sought)
{
    return sought == QY_ANY_TYPE || sought == type;
}

static bool is_answer(const st_type_def *type, qy_topic topic, qy_value subject)
{
    if (topic == QY_TYPES_WITH)
        return st_type_may_have_property(type, subject.text, subject.length);
    if (type->edge == (topic == QY_NODES_WITH))
        return false;
    if (topic == QY_EDGES_BETWEEN)
        return is_endpoint(type->from, subject.integer >> 16) && is_endpoint(type->to, subject.integer & QY_ANY_TYPE);
    return (type->edge && type->shared) || qy_type_has_label(type, subject) ||
           qy_labels_have(&type->other_labels, subject);
}

static uint32_t search_rules(const st_schema *schema, qy_value name, uint32_t first)
{
    for (uint32_t i = first; i < schema->rule_count; i++) {
        const st_scope *scope = &schema->rules[i].scope;
        if (st_rule_is_constraint(&schema->rules[i]) && is_named(scope->type ? scope->type : scope->labels[0], name))
            return i;
    }
    return QY_ABSENT;
}

static uint32_t search(const st_schema *schema, const qy_question *question, uint32_t first)
{
    if (question->topic == QY_CONSTRAINTS_OF)
        return search_rules(schema, question->subject, first);
    if (question->topic == QY_HOME_OF) {
        const st_type_def *home = first ? NULL : st_node_type_for(schema, question->labels, question->subject.length);
        return home ? (uint32_t)(home - schema->types) : QY_ABSENT;
    }
    for (uint32_t i = first; i < schema->type_count && !(question->topic == QY_NODES_WITH && schema->types[i].edge);
         i++)
        if (is_answer(&schema->types[i], question->topic, question->subject))
            return i;
    return QY_ABSENT;
}

/* ---- the cache ---- */

void qy_catalog_clear(qy_catalog *catalog)
{
    pf_arena_free(&catalog->arena);
    *catalog = (qy_catalog){.schema = catalog->schema};
}

static sluice_status remember(qy_catalog *catalog, const st_schema *schema, const qy_question *question,
                              uint32_t *ret_number)
{
    struct qy_answer answer = {0};
    catalog->questions.arena = &catalog->arena;
    catalog->questions.width = 2;
    PF_TRY(qy_set_add(&catalog->questions, (qy_value[]){qy_integer(question->topic), question->subject}, ret_number,
                      NULL));
    if (*ret_number < catalog->answers.count)
        return SLUICE_OK;
    for (uint32_t i = 0; (i = search(schema, question, i)) != QY_ABSENT; i++) {
        PF_TRY(PF_ARENA_RESERVE(&catalog->arena, &answer.indexes, 1, NULL));
        answer.indexes.items[answer.indexes.count++] = i;
    }
    PF_TRY(PF_ARENA_RESERVE(&catalog->arena, &catalog->answers, 1, NULL));
    catalog->answers.items[catalog->answers.count++] = answer;
    return SLUICE_OK;
}

uint32_t qy_catalog_next(qy_catalog *catalog, const st_schema *schema, const qy_question *question, uint32_t first)
{
    uint32_t number = 0;
    if (!catalog || (question->topic == QY_CONSTRAINTS_OF ? schema->rule_count : schema->type_count) <= QY_SMALL_SCHEMA)
        return search(schema, question, first);
    if (catalog->arena.bytes > CATALOG_BYTES || remember(catalog, schema, question, &number) != SLUICE_OK) {
        qy_catalog_clear(catalog);
        return search(schema, question, first);
    }
    const struct qy_answer *answer = &catalog->answers.items[number];
    const size_t at = pf_items_lower_bound(answer->indexes.items, answer->indexes.count, sizeof(uint64_t),
                                           &(uint64_t){first}, pf_compare_u64);
    return at < answer->indexes.count ? (uint32_t)answer->indexes.items[at] : QY_ABSENT;
}
