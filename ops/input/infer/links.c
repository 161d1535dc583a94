/*
 * Columns of nodes that might become edges: foreign keys, and tables that may be edges as a whole. These are only
 * suggested. Names propose a target, and the values confirm it if all its rows have been read. If all rows of all inputs
 * have been read, text needs no name.
 */
#include "ops/input/infer/link_search.h"

#define SELF_REFERENCES "parent parentId parent_id manager managerId manager_id reportsTo reports_to"
#define SELF_LISTS                                                                                                     \
    "references refs cites citations cited_by dependencies dependsOn depends_on depends requires children parents "    \
    "friends follows neighbors neighbours links related"
#define TRIALS_MAX   1024u   /* per type */
#define SEARCHED_MAX 100000u /* rows of a target whose other columns are compared for a suggestion */
#define SECTIONS_MAX 16u     /* of a JSON document whose types are examined; each costs a pass over it */

typedef enum naming { UNNAMED, MENTIONED, LOOSELY_NAMED, NAMED } naming;

typedef struct candidate {
    imp_link link;
    naming naming;
    const imp_trial *trial; /* NULL: the values were not compared */
} candidate;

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

/* A word of the name is the type's, as in iso_country and referenced_works. */
static bool mentions(imp_job *job, const char *name, const imp_type *node)
{
    for (size_t length; *name; name += length + (name[length] && strchr("_-. ", name[length]))) {
        for (length = 1; name[length] && !strchr("_-. ", name[length]); length++)
            if (name[length] >= 'A' && name[length] <= 'Z' && name[length - 1] >= 'a')
                break;
        if (length > 2 && imp_is_similar(imp_format(job, "%.*s", (int)length, name), node->name))
            return true;
    }
    return false;
}

static naming naming_of(imp_job *job, const imp_type *type, const imp_property *p, const imp_type *node)
{
    const bool may_be_list = p->type == ST_STRING || !imp_is_key_type(p->type);

    if (node == type ? wk_is_one_of(p->name, strlen(p->name), SELF_REFERENCES)
                     : imp_names_type(&(imp_property){.name = p->name, .type = ST_STRING}, node))
        return NAMED;
    if (is_loosely_named(p, node))
        return LOOSELY_NAMED;
    if (node == type && may_be_list && wk_is_one_of(p->name, strlen(p->name), SELF_LISTS))
        return MENTIONED;
    return may_be_list && mentions(job, p->name, node) ? MENTIONED : UNNAMED;
}

/* Have all its rows been read? */
static bool is_complete(const imp_inference *in, const imp_type *node)
{
    IMP_EACH (const imp_group, group, in->groups)
        if (group->type == node && group->source->table->sampled)
            return false;
    return !node->known;
}

/* Like stop_code in stops. Only a list is then taken for references. */
static bool mentions_own_type(const candidate *c)
{
    return c->naming == MENTIONED && c->link.source == c->link.target;
}

/* 0: no foreign key. A list often reaches beyond the data set, as citations do. */
static uint64_t score(const candidate *c)
{
    const imp_trial *t = c->trial;

    if (!t)
        return c->naming == MENTIONED ? st_type_has_items(c->link.property->type) : c->naming;
    if (c->naming == UNNAMED ? t->misses || t->hits < (t->lists ? 2 : 3)
                             : t->hits < t->misses && !(t->hits && t->lists && t->lookup->type == ST_STRING))
        return 0;
    const bool needs_lists = mentions_own_type(c) || t->form != imp_usual_form(c->link.source, t->property);
    if (t->ambiguous || (c->naming == MENTIONED && !t->hits) || (needs_lists && !t->lists))
        return 0;
    return 1 + 2 * c->naming + !t->misses;
}

typedef struct candidates {
    candidate *all;
    imp_trial *trials;
    uint32_t count, trial_count;
} candidates;

static bool is_text(const imp_property *p)
{
    return p->type == ST_STRING || p->type == ST_LIST_OF(ST_STRING);
}

static void add_candidate(candidates *found, candidate c, const imp_lookup *keys)
{
    if (found->count == TRIALS_MAX)
        return;
    if (keys) {
        found->trials[found->trial_count] =
            (imp_trial){c.link.property, keys, c.link.form,
                        c.naming == UNNAMED || (c.naming == MENTIONED && is_text(c.link.property)), .hits = 0};
        c.trial = &found->trials[found->trial_count++];
    }
    found->all[found->count++] = c;
}

static sluice_status consider(imp_inference *in, imp_link link, candidates *found, sluice_error *err)
{
    const imp_property *p = link.property;
    const st_type key = link.target->key[0]->type, own = st_type_has_items(p->type) ? st_type_item(p->type) : p->type;
    const naming named = naming_of(in->job, link.source, p, link.target);
    const bool is_compared = is_complete(in, link.target) && (named != UNNAMED || !in->job->sampled);
    const bool may_fit =
        named == UNNAMED ? own == ST_STRING && key == ST_STRING && is_compared
        : is_compared    ? own == key || own == ST_STRING || own == ST_JSON || (own == ST_FLOAT64 && key == ST_INT64)
                         : own == key;
    const imp_lookup *keys = NULL;

    if (!may_fit)
        return SLUICE_OK;
    if (is_compared)
        PF_TRY(imp_find_lookup(in, link.target, NULL, &keys, err));
    link.form = imp_usual_form(link.source, p);
    if (named != UNNAMED || link.form != IMP_FORM_ONE || link.target != link.source)
        add_candidate(found, (candidate){link, named, NULL}, keys);
    for (const char *form = (const char[]){IMP_FORM_LIST, ';', '|', 0};
         named == UNNAMED && p->type == ST_STRING && *form; form++) {
        link.form = *form;
        add_candidate(found, (candidate){link, named, NULL}, keys);
    }
    return SLUICE_OK;
}

/* Text that is named after a type but does not hold its keys may hold lists, or the values of another column. */
static sluice_status search_further(imp_inference *in, candidate *c, sluice_error *err)
{
    imp_finding *finding;

    IMP_NEW(in->job, finding, 1);
    imp_link open = c->link;
    open.form = IMP_FORM_NONE;
    open.names_key = (mentions_own_type(c) && open.property->type == ST_STRING) || open.target->rows > SEARCHED_MAX;
    PF_TRY(imp_search_link(in, &open, IMP_FIRST_ROWS, finding, err));
    if (finding->stated.misses == 0 && finding->stated.form == c->link.form && !c->trial->is_strict)
        return SLUICE_OK; /* the references that are missing come later */
    const bool by_column = finding->other.lookup && !finding->rival.lookup &&
                           finding->other.lookup->type == ST_STRING &&
                           finding->stated.hits * 9 <= finding->stated.misses;
    c->trial = by_column ? &finding->other : &finding->stated;
    c->link.form = c->trial->form;
    c->link.column = by_column ? c->trial->lookup->column : NULL;
    return SLUICE_OK;
}

static sluice_status find_links_of(imp_inference *in, imp_type *type, candidates *found, sluice_error *err)
{
    IMP_EACH (imp_property, p, type->properties)
        IMP_EACH (imp_type, node, p == type->key[0] || p->link ? NULL : in->types)
            if (!node->edge && node->key_count == 1 && node->key[0]->name[0] != '_')
                PF_TRY(consider(in, (imp_link){.source = type, .target = node, .property = p}, found, err));
    PF_TRY(imp_run_trials(in, type, found->trials, found->trial_count, IMP_ALL_ROWS, err));
    const candidate *end = found->all + found->count;
    for (candidate *c = found->all; c < end; c++)
        if (c->naming != UNNAMED && c->trial && c->trial->misses && is_text(c->link.property))
            PF_TRY(search_further(in, c, err));
    for (const candidate *c = found->all; c < end; c++) {
        bool best = score(c) > 0;
        for (const candidate *other = found->all; best && other < end; other++)
            best = other == c || other->link.property != c->link.property || score(other) < score(c);
        if (!best)
            continue;
        imp_link *link;
        IMP_NEW(in->job, link, 1);
        *link = c->link;
        link->missing = c->trial ? c->trial->misses : 0;
        link->references = c->trial ? c->trial->hits + c->trial->misses : 0;
        link->property->suggested = link;
    }
    return SLUICE_OK;
}

sluice_status imp_find_links(imp_inference *in, sluice_error *err)
{
    candidates room = {0};

    IMP_EACH (imp_type, type, in->job->schema_only ? NULL : in->types) {
        const imp_source *source = type->first ? type->first->source : NULL;
        if (type->edge || type->known || type->key_count != 1 || !source ||
            source->group_count > (source->table->document ? SECTIONS_MAX : 1))
            continue;
        if (!room.all) {
            IMP_NEW(in->job, room.all, TRIALS_MAX);
            IMP_NEW(in->job, room.trials, TRIALS_MAX);
        }
        PF_TRY(find_links_of(in, type, &(candidates){room.all, room.trials, 0, 0}, err));
    }
    return SLUICE_OK;
}

void imp_suggest_link(imp_job *job, const imp_link *link)
{
    const char *kind = link->form == IMP_FORM_ONE ? "a foreign key" : "a list of foreign keys", *remedy = "";

    if (link->missing) {
        kind = imp_format(job, "%s, although %llu of %llu references match no node", kind,
                          (unsigned long long)link->missing, (unsigned long long)link->references);
        remedy = link->column ? "--omit-dangling " : "--create-nodes ";
    }
    op_warn(job->call, OP_WARN_EDGES_SUGGESTED, "%s.%s looks like %s; for edges, add %s%s", link->source->name,
            link->property->name, kind, remedy, imp_link_flag(job, link));
}

void imp_suggest_edges(imp_inference *in, const imp_type *type)
{
    imp_property *ends[2] = {0};
    uint32_t ids = 0;
    bool has_edges = false;
    char word[PF_WORD_BYTES];

    if (in->job->schema_only || type->edge || type->known || !type->first || type->referenced ||
        type->first->source->table->why_nodes || imp_choice(in->job, "key", type->name))
        return;
    IMP_EACH (imp_property, p, type->properties) {
        if (imp_choice(in->job, "link", imp_format(in->job, "%s.%s", type->name, p->name)))
            return;
        if (p != type->key[0] && imp_ends_in_id(p->name) && ids++ < 2)
            ends[ids - 1] = p;
    }
    if (type->predicate && type->predicate->type == ST_STRING) {
        op_warn(in->job->call, OP_WARN_EDGES_SUGGESTED,
                "%s became nodes; if its rows are triples of subject, label and object, add %s", type->name,
                imp_triple_flags(in, type));
        return;
    }
    IMP_EACH (const imp_group, group, in->groups)
        has_edges |= group->edge;
    /* A join table with a key of its own, like id, follower_id, followee_id. */
    bool joins = ids == 2 && type->key_count == 1 && type->property_count <= 5 && in->type_count > 1;
    if (!joins && (has_edges || !imp_find_named_pair(type, ends))) {
        ends[0] = type->properties;
        ends[1] = ends[0] ? ends[0]->next : NULL;
        if (has_edges || !type->undecided || !ends[1] || ends[0]->type != ends[1]->type ||
            !imp_is_key_type(ends[0]->type) || type->property_count > 3)
            return;
        if (imp_holds_dates(&ends[0]->values) || imp_holds_dates(&ends[1]->values))
            return;
    }
    op_warn(in->job->call, OP_WARN_EDGES_SUGGESTED, "%s became nodes; if its rows are edges, add --endpoints %s",
            type->name,
            pf_word(word, imp_format(in->job, "%s=FROM_TYPE:%s,TO_TYPE:%s", type->name, ends[0]->name, ends[1]->name)));
}
