/*
 * Columns of nodes that might become edges: foreign keys, and tables that may be edges as a whole. These are only
 * suggested. Names propose a target; where all rows have been read, the values confirm it, and text needs no name.
 */
#include "ops/infer/questions.h"

#define SELF_REFERENCES "parent parentId parent_id manager managerId manager_id reportsTo reports_to"
#define LINKS_MAX       256u /* that are tested per type */

typedef enum naming { UNNAMED, LOOSELY_NAMED, NAMED } naming;

typedef struct link {
    imp_property *property;
    const imp_type *target;
    naming naming;
    bool tested;
    uint64_t hits, misses;
} link;

/* order_id for raw_orders, CreatorPersonId for Person, or the name of the target's key. */
static bool is_loosely_named(const imp_property *property, const imp_type *node)
{
    const char *name = property->name, *last = strrchr(node->name, '_');

    if (!imp_ends_in_id(name))
        return false;
    for (const char *at = name; *at; at++)
        if ((at == name || strchr("_. ", at[-1]) || (*at >= 'A' && *at <= 'Z')) &&
            (imp_refers_to(at, node->name) || (last && imp_refers_to(at, last + 1)) ||
             (imp_ends_in_id(node->key[0]->name) && imp_is_similar(at, node->key[0]->name))))
            return true;
    return false;
}

static naming naming_of(const imp_type *type, const imp_property *p, const imp_type *node)
{
    if (node == type ? imp_is_one_of(p->name, strlen(p->name), SELF_REFERENCES)
                     : imp_names_type(&(imp_property){.name = p->name, .type = ST_STRING}, node))
        return NAMED;
    return is_loosely_named(p, node) ? LOOSELY_NAMED : UNNAMED;
}

static sluice_status test_row(imp_inference *in, imp_group *group, sluice_error *err)
{
    imp_table *table = group->source->table;
    bool open = false;

    for (link *l = group->work; l->property; l++) {
        if (!l->tested || (l->naming == UNNAMED && l->misses))
            continue;
        uint32_t column = imp_column_of(group, l->property);
        open = true;
        if (!imp_has_value(table, column) || imp_is_null_word(&table->cells[column]))
            continue;
        PF_TRY(imp_key_set(in->job, &table->cells[column], l->target->key[0]->type, err));
        ++*(imp_key_find(in->job, l->target->set) ? &l->hits : &l->misses);
    }
    table->stop = !open;
    return SLUICE_OK;
}

/* 0: no foreign key. */
static uint64_t score(const link *l)
{
    if (!l->tested)
        return l->naming;
    if (l->naming == UNNAMED ? l->misses || l->hits < 3 : l->hits < l->misses)
        return 0;
    return 1 + 2 * l->naming + !l->misses;
}

static sluice_status find_links_of(imp_inference *in, imp_type *type, sluice_error *err)
{
    link links[LINKS_MAX + 1] = {0};
    uint32_t count = 0;

    IMP_EACH (imp_property, p, type->properties)
        IMP_EACH (const imp_type, node, p == type->key[0] ? NULL : in->types) {
            if (node->edge || node->key_count != 1 || node->key[0]->name[0] == '_' || count == LINKS_MAX)
                continue;
            link l = {p, node, naming_of(type, p, node), .tested = !in->job->sampled && !node->known};
            bool as_floats = l.tested && p->type == ST_FLOAT64 && node->key[0]->type == ST_INT64;
            if ((p->type == node->key[0]->type || as_floats) &&
                (l.naming != UNNAMED || (l.tested && node != type && p->type == ST_STRING)))
                links[count++] = l;
        }
    if (count && !in->job->sampled)
        PF_TRY(imp_scan_type(in, type, test_row, links, err));
    for (const link *l = links; l->property; l++) {
        bool best = score(l) > 0;
        for (const link *other = links; other->property; other++)
            best &= other == l || other->property != l->property || score(other) < score(l);
        if (best)
            l->property->refers_to = l->target;
    }
    return SLUICE_OK;
}

sluice_status imp_find_links(imp_inference *in, sluice_error *err)
{
    IMP_EACH (imp_type, type, in->job->schema_only ? NULL : in->types)
        if (!type->edge && !type->known && type->key_count == 1 && type->first && type->first->source->group_count == 1)
            PF_TRY(find_links_of(in, type, err));
    return SLUICE_OK;
}

void imp_suggest_edges(imp_inference *in, const imp_type *type)
{
    imp_property *ends[2] = {0};
    uint32_t ids = 0;
    bool has_edges = false;
    char word[PF_WORD_BYTES];

    if (in->job->schema_only || type->edge || type->known || !type->first || type->referenced ||
        imp_choice(in->job, "key", type->name))
        return;
    IMP_EACH (imp_property, p, type->properties) {
        if (imp_choice(in->job, "link", imp_format(in->job, "%s.%s", type->name, p->name)))
            return;
        if (p != type->key[0] && imp_ends_in_id(p->name) && ids++ < 2)
            ends[ids - 1] = p;
    }
    IMP_EACH (const imp_group, group, in->groups)
        has_edges |= group->edge;
    /* A join table with a key of its own, like id, follower_id, followee_id. */
    bool joins = ids == 2 && type->key_count == 1 && type->property_count <= 5 && in->type_count > 1;
    if (!joins && (has_edges || !imp_find_named_pair(type, ends))) {
        ends[0] = type->properties;
        ends[1] = ends[0] ? ends[0]->next : NULL;
        if (has_edges || !type->undecided || !ends[1] || ends[0]->type != ends[1]->type ||
            !imp_is_key_type(ends[0]->type) || (type->key_count && type->property_count > 3))
            return;
    }
    op_note(in->job->call, "%s became nodes; if its rows are edges, add --endpoints %s", type->name,
            pf_word(word, imp_format(in->job, "%s=FROM_TYPE:%s,TO_TYPE:%s", type->name, ends[0]->name, ends[1]->name)));
}
