/*
 * Finds the keys of node types, and the tables without endpoint names that are edges all the same.
 *
 * A table whose names reveal neither endpoints nor a key is undecided. Its first column is tried as a key; then its
 * columns are compared with the keys of all other types.
 */
#include "ops/input/infer/questions.h"
#include <inttypes.h>

#define PROBED       IMP_PROFILED /* columns of an undecided table that are compared with keys */
#define EDGE_COLUMNS 4u           /* at most, of a table that looks like a list of edges */

/* Its columns, without the unnamed row numbers that pandas and R write first. */
static imp_property *leading(const imp_type *type)
{
    const imp_table *table = type->first->source->table;
    return type->property_count > 1 && !table->columns[0].heading[0] && type->first->fields[0].property
               ? type->properties->next
               : type->properties;
}

bool imp_names_type(const imp_property *property, const imp_type *node)
{
    if (node->edge || node->key_count != 1 || !imp_is_key_type(property->type))
        return false;
    const char *key = node->key[0]->name;
    return imp_refers_to(property->name, node->name) ||
           (!node->undecided && strlen(key) > 4 && imp_is_similar(property->name, key) &&
            imp_refers_to(key, node->name));
}

typedef enum leaning { TO_NEITHER, TO_NODES, TO_EDGES } leaning; /* what the data supports; edges: among one type */

/* Answers the question whether these rows are nodes or edges. `ends` is needed if they lean to edges. */
static sluice_status answer_kind(imp_job *job, const imp_type *type, leaning to, imp_property *const ends[2],
                                 sluice_error *err)
{
    if (to == TO_NODES)
        return imp_answer(job, IMP_SUGGESTED, "key", type->name, "", err);
    if (to == TO_EDGES)
        return imp_answer(job, IMP_SUGGESTED, "endpoints", type->name,
                          imp_format(job, "Node:%s,Node:%s", ends[0]->name, ends[1]->name), err);
    PF_TRY(imp_answer(job, IMP_BLANK, "endpoints", type->name,
                      imp_format(job, "FROM_TYPE:%s,TO_TYPE:%s", ends[0] ? ends[0]->name : "COLUMN",
                                 ends[1] ? ends[1]->name : "COLUMN"),
                      err));
    return imp_answer(job, IMP_ASSUMED, "key", type->name, "", err);
}

/* --label applies to all inputs, so it is left out if another table has a column of that name but no triples. */
static bool may_name_label(const imp_inference *in, const imp_type *type)
{
    IMP_EACH (const imp_group, group, in->groups) {
        const imp_table *table = group->source->table;
        const uint32_t column = imp_column_find(table, type->predicate->name, 0);
        if (column != IMP_NONE && group->type != type &&
            (table->count != 3 || column != 1 || group->fields[1].values.typed > 0))
            return false;
    }
    return true;
}

/* TYPE in --endpoints TYPE=FROM,TO. A label column replaces the name of the type, but not that of the file. */
static const char *triples_name(const imp_type *type)
{
    return type->first->source->type ? type->name : type->first->source->table->stem;
}

/* FROM,TO. If other inputs list the nodes, import finds their types. */
static const char *triples_endpoints(imp_inference *in, const imp_type *type)
{
    const imp_property *subject = leading(type);
    const char *node = type->joins_listed_nodes ? "" : "Node";

    if (node[0] && may_name_label(in, type) && subject == type->properties)
        return "Node,Node";
    return imp_format(in->job, "%s:%s,%s:%s", node, subject->name, node, type->predicate->next->name);
}

const char *imp_triple_flags(imp_inference *in, const imp_type *type)
{
    char words[2][PF_WORD_BYTES];
    const char *label =
        may_name_label(in, type) ? imp_format(in->job, "--label %s ", pf_word(words[0], type->predicate->name)) : "";

    return imp_format(in->job, "%s--endpoints %s", label,
                      pf_word(words[1], imp_format(in->job, "%s=%s", triples_name(type), triples_endpoints(in, type))));
}

static sluice_status ask_about_triples(imp_inference *in, const imp_type *type, sluice_error *err)
{
    imp_job *job = in->job;
    char word[PF_WORD_BYTES];

    in->has_triples = true;
    PF_TRY(imp_ask(job, type->first->source->table, 0, SLUICE_INPUT_SYNTAX,
                   imp_format(job, "for edges, add %s; for nodes, add --key %s", imp_triple_flags(in, type),
                              pf_word(word, imp_format(job, "%s=", type->name))),
                   err, "these rows look like triples of subject, label and object"));
    if (may_name_label(in, type))
        PF_TRY(imp_answer(job, IMP_SUGGESTED, "label", NULL, type->predicate->name, err));
    return imp_answer(job, IMP_SUGGESTED, "endpoints", triples_name(type), triples_endpoints(in, type), err);
}

static sluice_status ask_kind(imp_inference *in, const imp_type *type, leaning to, imp_property *const ends[2],
                              const char *cause, sluice_error *err)
{
    const imp_table *table = type->first->source->table;
    char word[PF_WORD_BYTES];

    if (in->job->schema_only) {
        op_warn(in->job->call, OP_WARN_KIND_DOUBTFUL, "warning: %s may hold edges, not nodes: %s", table->given.path,
                cause);
        return SLUICE_OK;
    }
    if (type->predicate && type->predicate->type == ST_STRING && to != TO_NODES)
        return ask_about_triples(in, type, err);
    pf_word(word, type->name);
    PF_TRY(imp_ask(in->job, table, 0, SLUICE_INPUT_SYNTAX,
                   imp_format(in->job,
                              "for edges, add --endpoints %s=FROM_TYPE:COLUMN,TO_TYPE:COLUMN; for nodes, add --key "
                              "%s=COLUMN, or --key %s= for no key",
                              word, word, word),
                   err, "cannot tell whether these rows are nodes or edges: %s", cause));
    return answer_kind(in->job, type, to, ends, err);
}

/* ---- keys ---- */

/* An id column of 1.0, 2.0 and so on becomes integers. */
static sluice_status fit_as_key(imp_inference *in, const imp_type *type, imp_property *property, sluice_error *err)
{
    bool integers;
    PF_TRY(imp_holds_integers(in, type, property, &integers, err));
    property->type = integers ? ST_INT64 : property->type;
    IMP_EACH (imp_group, group, integers ? in->groups : NULL)
        group->source->table->as_text |= group->type == type;
    return SLUICE_OK;
}

sluice_status imp_take_next_key(imp_inference *in, imp_type *type, sluice_error *err)
{
    static const char *const names[] = {"id", "key", NULL, "node_id", "slug", "uuid", "identifier"};
    imp_job *job = in->job;

    for (type->key_count = 0; type->candidate < (job->schema_only ? 3 : sizeof names / sizeof *names);) {
        const char *name = names[type->candidate++];
        imp_property *exact = name && type->first->source->layout.mixed ? imp_property_find(type, name) : NULL;
        IMP_EACH (imp_property, p,
                  exact && !imp_is_nullable(type, exact) ? exact : type->properties) { /* "id" before "ID" */
            size_t length = strlen(p->name);
            if (p->dropped || (p->name[length - 1] | 32) == 's' ||
                !(name ? imp_is_similar(p->name, name)
                       : length > 2 && wk_is_one_of(p->name + length - 2, 2, "id") &&
                             imp_is_similar(imp_format(job, "%.*s", (int)length - 2, p->name), type->name)))
                continue;
            PF_TRY(fit_as_key(in, type, p, err));
            if (imp_is_key_type(p->type) && !(job->schema_only && imp_is_nullable(type, p))) {
                type->key[type->key_count++] = p;
                return SLUICE_OK;
            }
            if (!type->no_key)
                type->no_key = imp_is_key_type(p->type)
                                   ? imp_format(job, "column %s is empty in some row", p->name)
                                   : imp_format(job, "column %s is a %s; keys must be integers or strings", p->name,
                                                st_type_name(p->type));
        }
    }
    return SLUICE_OK;
}

static sluice_status add_key(imp_type *type, imp_property *property, sluice_error *err)
{
    if (type->key_count == ST_KEY_MEMBERS_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a key has more than %u columns", ST_KEY_MEMBERS_MAX);
    type->key[type->key_count++] = property;
    return SLUICE_OK;
}

static sluice_status find_chosen(imp_job *job, const imp_type *type, const char *name, imp_property **ret_property,
                                 sluice_error *err)
{
    name = imp_format(job, "%.*s", (int)strcspn(name, ","), name);
    if ((*ret_property = imp_property_find(type, name)))
        return SLUICE_OK;
    return pf_fail_private(err, SLUICE_USAGE, "an option names an unknown column", "%s has no column \"%s\"",
                           type->name, name);
}

static sluice_status choose_key(imp_inference *in, imp_type *type, sluice_error *err)
{
    imp_job *job = in->job;
    const char *chosen = imp_choice(job, "key", type->name);
    imp_property *property = imp_property_find(type, "_row_id");

    if (type->known && type->known->key_count) {
        for (uint32_t i = 0; i < type->known->key_count; i++) {
            const st_property *member = &type->known->properties[type->known->key[i]];
            PF_TRY(imp_property_get(job, type, member->name, &property, err));
            property->type = member->type;
            PF_TRY(add_key(type, property, err));
        }
        return SLUICE_OK;
    }
    for (const char *at = chosen; at && *at; at += strcspn(at, ","), at += *at == ',') {
        PF_TRY(find_chosen(job, type, at, &property, err));
        PF_TRY(fit_as_key(in, type, property, err));
        PF_TRY(add_key(type, property, err));
    }
    IMP_EACH (imp_property, p, chosen ? NULL : type->properties)
        if (p->is_id) {
            PF_TRY(fit_as_key(in, type, p, err));
            PF_TRY(add_key(type, p, err));
        }
    if (!type->key_count && property)
        return add_key(type, property, err);
    if (chosen || type->known || type->key_count)
        return SLUICE_OK;
    PF_TRY(imp_take_next_key(in, type, err));
    type->undecided = !type->key_count && type->properties;
    if (!type->undecided)
        return SLUICE_OK;
    property = leading(type);
    if (type->first->source->table->json && imp_property_find(type, "name")) /* members have no order */
        property = imp_property_find(type, "name");
    return imp_is_key_type(property->type) && !property->dropped && !imp_is_nullable(type, property)
               ? add_key(type, property, err)
               : SLUICE_OK;
}

sluice_status imp_ask_about_repeats(imp_job *job, const imp_type *type, const imp_repeats *repeats, sluice_error *err)
{
    const bool differ = repeats->other_row.shown != NULL;
    const imp_example *first = differ ? &repeats->other_row : &repeats->any;
    const bool no_key = type->candidate && repeats->conflicts * 2 >= type->rows;
    char word[PF_WORD_BYTES];

    pf_word(word, type->name);
    PF_TRY(imp_ask(
        job, first->table, first->line, SLUICE_KEY_CONFLICT,
        !differ ? "the rows are identical: add --drop-duplicates"
        : no_key
            ? imp_format(job, "many rows repeat it: --key %s=A,B chooses other columns, and --key %s= none", word, word)
            : imp_format(job, "--on-error skip keeps the first row of each key; --key %s=COLUMN chooses another key",
                         word),
        err, "%s", first->shown));
    if (!differ)
        return imp_answer(job, IMP_SUGGESTED, "drop-duplicates", NULL, NULL, err);
    /* In userId,id,rating, the id is that of the rated item. */
    imp_property *ends[2] = {leading(type), type->key[0]};
    const bool may_join =
        no_key && (imp_find_named_pair(type, ends) || (ends[0]->next == ends[1] && imp_ends_in_id(ends[0]->name)));
    return no_key ? answer_kind(job, type, may_join ? TO_NEITHER : TO_NODES, ends, err)
                  : imp_answer(job, IMP_BLANK, "key", type->name, "COLUMN", err);
}

/* ---- tables that are edges ---- */

/* Removes the node type; its groups get an edge type later. */
static sluice_status make_edges(imp_inference *in, imp_type *type, imp_property *const ends[2], sluice_error *err)
{
    imp_type **at = &in->types;

    IMP_EACH (imp_group, group, in->groups)
        for (int end = 0; group->type == type && end < 2; end++) {
            group->edge = true;
            group->ends[end] = imp_column_of(group, ends[end]);
            if (group->ends[end] == IMP_NONE && ends[end]) /* this file spells it otherwise */
                group->ends[end] = imp_match_column(group->source->table, ends[end]->name);
            if (group->ends[end] == IMP_NONE || ends[0] == ends[1])
                return imp_fail(group->source->table, 0, SLUICE_INPUT_SYNTAX, NULL, err,
                                "an endpoint column of %s is missing", type->name);
            group->source->layout.labels[1] = group->source->layout.labels[0];
        }
    while (*at && *at != type)
        at = &(*at)->next;
    *at = type->next;
    in->type_count--;
    return SLUICE_OK;
}

/* A label column may be kept as a property, but it is never an endpoint. */
static imp_property *skip_label(const imp_type *type, imp_property *property)
{
    const uint32_t label = type->first->source->layout.labels[0];

    return property && label != IMP_NONE && type->first->fields[label].property == property ? property->next : property;
}

/* The property of a column that has this name, or one like it; NULL. */
static imp_property *match_endpoint(const imp_type *type, const char *name)
{
    imp_property *exact = imp_property_find(type, name);
    const uint32_t column = exact ? IMP_NONE : imp_match_column(type->first->source->table, name);

    return column == IMP_NONE ? exact : type->first->fields[column].property;
}

/* Takes the columns that `choice` names, and otherwise the first two. JSON may lack the remembered ones (compare.c warns). */
static sluice_status edges_by_choice(imp_inference *in, imp_type *type, const char *choice, sluice_error *err)
{
    imp_job *job = in->job;
    const imp_table *table = type->first->source->table;
    const char *names[2];
    imp_property *first = skip_label(type, leading(type));
    imp_property *const by_position[2] = {first, first ? skip_label(type, first->next) : NULL};
    imp_property *ends[2] = {by_position[0], by_position[1]};
    const bool is_recalled =
        !imp_states_endpoint_columns(job, type->name) && !imp_states_endpoint_columns(job, table->stem);

    imp_chosen_columns(job, choice, names);
    if (names[0] && names[1] && strcmp(names[0], names[1]) == 0 && imp_has_endpoints(table, names)) {
        uint32_t columns[2];
        imp_match_endpoints(table, names, columns);
        for (int end = 0; end < 2; end++)
            ends[end] = type->first->fields[columns[end]].property;
        return make_edges(in, type, ends, err);
    }
    for (int end = 0; end < 2; end++) {
        if (names[end])
            ends[end] = match_endpoint(type, names[end]);
        if (names[end] && !ends[end] && is_recalled)
            return make_edges(in, type, by_position, err);
        if (names[end] && !ends[end])
            PF_TRY(find_chosen(job, type, names[end], &ends[end], err));
    }
    return make_edges(in, type, ends, err);
}

/* The columns that are named after other node types; returns their number. */
static uint32_t named_references(const imp_inference *in, const imp_type *type, imp_property *ret_first[2])
{
    uint32_t count = 0;
    IMP_EACH (imp_property, property, type->properties) {
        uint32_t column = imp_column_of(type->first, property);
        imp_property own = *property;
        const imp_type *node = in->types;
        own.name = column == IMP_NONE ? own.name : imp_heading_of(type->first->source->table, column).name.text;
        while (node && (node == type || !imp_names_type(&own, node)))
            node = node->next;
        if ((node || (strlen(own.name) > 3 && strcmp(own.name + strlen(own.name) - 3, ".id") == 0)) && count++ < 2)
            ret_first[count - 1] = property;
    }
    return count;
}

typedef struct probe { /* of an undecided type; the arrays are by leading column */
    imp_property *properties[PROBED];
    uint64_t foreign[PROBED], own[PROBED]; /* values that are keys of another type; that its first column has */
} probe;

static sluice_status probe_row(imp_inference *in, imp_group *group, sluice_error *err)
{
    probe *p = group->work;
    const imp_table *table = group->source->table;

    for (uint32_t i = 0; i < PROBED && p->properties[i]; i++) {
        uint32_t column = imp_column_of(group, p->properties[i]);
        const imp_key *entry = NULL;
        if (!imp_has_value(table, column) || !imp_is_key_type(p->properties[i]->type))
            continue;
        PF_TRY(imp_key_set(in->job, &table->cells[column], p->properties[i]->type, err));
        p->own[i] += imp_key_find(in->job, group->type->set) != NULL;
        IMP_EACH (const imp_type, node, in->types)
            if (!entry && node != group->type && node->key_count == 1)
                PF_TRY(imp_key_seek(in->job, node->set, &entry, err));
        p->foreign[i] += entry != NULL;
    }
    return SLUICE_OK;
}

/* column1 and column2, f0 and f1, userA and userB, u and v. */
static bool are_twins(const imp_property *a, const imp_property *b)
{
    size_t length = strlen(a->name);
    return a->type == b->type && imp_is_key_type(a->type) && strlen(b->name) == length &&
           memcmp(a->name, b->name, length - 1) == 0 && b->name[length - 1] == a->name[length - 1] + 1 &&
           (length > 1 || a->name[0] == 'u');
}

static bool has_unnamed_columns(const imp_type *type)
{
    const wk_dialect *dialect = &type->first->source->table->dialect;
    return dialect->no_header && !dialect->columns;
}

/* Are the first two columns twins, and not the start of a series such as Q1 to Q4? */
static bool starts_with_pair(const imp_inference *in, const imp_type *type, imp_property *const columns[2])
{
    return !in->job->schema_only && are_twins(columns[0], columns[1]) &&
           (has_unnamed_columns(type) || !imp_starts_series(columns[0], columns[1]));
}

/* The values of score1 and score2, or of Q1 and Q2, are no keys, but those of user1 and user2 are. */
static bool is_named_like_node(const imp_property *property)
{
    static const char *const words[] = {"id",     "node",   "vertex", "user",    "person",
                                        "author", "entity", "gene",   "protein", "column"};

    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (strncasecmp(property->name, words[i], strlen(words[i])) == 0)
            return true;
    return strcmp(property->name, "u") == 0 || strcasestr(property->name, "_id");
}

static bool names_other_type(const imp_inference *in, const imp_type *type, const imp_property *property)
{
    IMP_EACH (const imp_type, node, in->types)
        if (node != type && imp_names_type(property, node))
            return true;
    return false;
}

/* Like friend_id in friendships. */
static bool names_table(const imp_type *type, const imp_property *property)
{
    char root[6];
    return snprintf(root, sizeof root, "%s", property->name) >= 5 && strcasestr(type->name, root);
}

/* person_id and city_id; user_id and friend_id, unless that is the table's key; follower_id and followee_id. */
static bool are_references(const imp_inference *in, const imp_type *type, imp_property *const columns[2])
{
    if (!names_other_type(in, type, columns[0]))
        return names_table(type, columns[0]) && names_table(type, columns[1]) &&
               !imp_starts_series(columns[0], columns[1]);
    return names_other_type(in, type, columns[1]) ||
           (names_table(type, columns[1]) && !(type->key_count && type->key[0] == columns[1]));
}

/* FILE_edges.csv or the like, which starts with two integer columns that are named alike or not at all. */
static bool is_edge_list(const imp_inference *in, const imp_type *type)
{
    const imp_property *first = leading(type);
    const char *stem = type->first->source->table->stem, *last = strrchr(stem, '_');

    last = last ? last + 1 : stem;
    return !in->job->schema_only && first->next && are_twins(first, first->next) && first->type != ST_STRING &&
           wk_is_one_of(last, strlen(last), IMP_EDGE_NAMES);
}

/* u and v, as NetworkX and OSMnx call endpoints. Their column "key" only tells parallel edges apart. */
static bool starts_with_u_v(const imp_inference *in, const imp_type *type)
{
    const imp_property *first = type->properties ? leading(type) : NULL;

    return !in->job->schema_only && first && first->next && strcmp(first->name, "u") == 0 &&
           are_twins(first, first->next) && type->key_count && strcmp(type->key[0]->name, "key") == 0 &&
           !imp_choice(in->job, "key", type->name);
}

/* The values choose the columns that the question offers as endpoints, if they can. Otherwise `pair` stays. */
static sluice_status ask_about_columns(imp_inference *in, const imp_type *type, const probe *p, leaning to, bool alone,
                                       imp_property *pair[2], const char *cause, sluice_error *err)
{
    imp_property *foreign[2];
    bool holds_keys[PROBED] = {0}, similar = false;
    uint32_t count = 0;

    for (uint32_t i = 0; i < PROBED && p->properties[i]; i++) {
        holds_keys[i] = p->foreign[i] * 2 > type->rows;
        if (count < 2 && holds_keys[i] && (p->properties[i]->type == ST_STRING || i < 2))
            foreign[count++] = p->properties[i];
    }
    if (count == 2 && to == TO_NEITHER)
        memcpy(pair, foreign, sizeof foreign);
    if (to != TO_NODES && !in->job->schema_only)
        PF_TRY(imp_find_similar_pair(in, type, p->properties, holds_keys, pair, &similar, err));
    return ask_kind(in, type, similar && alone && pair[0]->type == ST_STRING ? TO_EDGES : to, pair, cause, err);
}

/* Rows without a key, whose first two columns are not clearly endpoints. They raise a question if, for example, one
 * column holds keys of other types, or a pair like gene_a and gene_b has common values. Without other nodes, a table with a
 * header row does so only by its names. */
static sluice_status decide_keyless(imp_inference *in, imp_type *type, const probe *p, bool alone, sluice_error *err)
{
    const bool unnamed = has_unnamed_columns(type), is_narrow = type->property_count <= EDGE_COLUMNS;
    const bool has_ids = imp_ends_in_id(p->properties[0]->name) && imp_ends_in_id(p->properties[1]->name);
    const bool may_be_keys = imp_is_key_type(p->properties[0]->type) && !imp_holds_dates(&p->properties[0]->values);
    const bool alike = may_be_keys && (unnamed || has_ids || starts_with_pair(in, type, p->properties));
    bool shared = false;
    imp_property *pair[2];
    uint32_t foreign = 0;

    if (type->predicate && type->predicate->type == ST_STRING && alone && type->property_count == 3 && p->own[2])
        return ask_about_triples(in, type, err);
    bool paired = !in->job->schema_only && imp_find_named_pair(type, pair);
    if (paired && alone && !is_narrow)
        paired = pair[0] == p->properties[0];
    if (paired)
        PF_TRY(imp_share_values(in, type, pair, &shared, err));
    if (shared || (paired && wk_is_one_of(pair[1]->name, strlen(pair[1]->name), "target dst")))
        return ask_kind(in, type,
                        alone && pair[0]->type == pair[1]->type &&
                                (pair[0]->type == ST_STRING || strcasestr(pair[0]->name, "index"))
                            ? TO_EDGES
                            : TO_NEITHER,
                        pair,
                        imp_format(in->job, "they have no key, and %s and %s are named like endpoints", pair[0]->name,
                                   pair[1]->name),
                        err);
    if (alone && !unnamed && !(alike && is_narrow) && !p->foreign[0] && !p->foreign[1])
        return SLUICE_OK;
    for (uint32_t i = 0; i < PROBED && p->properties[i]; i++)
        foreign += (i < 2 || p->properties[i]->type == ST_STRING) && p->foreign[i] * 2 > type->rows;
    for (uint32_t i = 0; i < PROBED && p->properties[i]; i++) {
        bool own = may_be_keys && i > 0 && p->own[i] * 4 > type->rows;
        if ((i > 1 && p->properties[i]->type != ST_STRING) || (!own && p->foreign[i] * 2 <= type->rows))
            continue;
        pair[0] = p->properties[0];
        pair[1] = p->properties[i ? i : 1];
        return ask_about_columns(in, type, p,
                                 own && alone && pair[1]->type == ST_STRING ? TO_EDGES
                                 : own || alike || foreign > 1              ? TO_NEITHER
                                                                            : TO_NODES,
                                 alone, pair,
                                 imp_format(in->job, "they have no key, and column %s holds %s", p->properties[i]->name,
                                            p->foreign[i] ? "keys of another type" : "values of the first column"),
                                 err);
    }
    if (!alike && !named_references(in, type, pair))
        return SLUICE_OK;
    memcpy(pair, p->properties, sizeof pair);
    return ask_about_columns(in, type, p, alike ? TO_NEITHER : TO_NODES, alone, pair, "they have no key", err);
}

/* Asks about a table whose first two columns hold keys of other types. Its own key may do so by chance, so it is offered as an
 * endpoint only if nothing names it a key, and no other column could take its place. */
static sluice_status ask_about_keys(imp_inference *in, const imp_type *type, const probe *p, const char *cause,
                                    sluice_error *err)
{
    const imp_property *key = type->key_count == 1 ? type->key[0] : NULL;
    imp_property *pair[2] = {NULL, NULL};
    uint32_t count = 0;

    for (uint32_t i = 0; i < PROBED && p->properties[i] && count < 2; i++)
        if (p->properties[i] != key && (i < 2 || p->foreign[i] == type->rows))
            pair[count++] = p->properties[i];
    const bool is_named_key = key && (key != p->properties[0] || imp_refers_to(key->name, type->name));
    return ask_kind(in, type, TO_NEITHER, count == 2 || is_named_key ? pair : p->properties, cause, err);
}

static sluice_status refuse_matrix(imp_inference *in, const imp_type *type, sluice_error *err)
{
    char word[PF_WORD_BYTES];

    pf_word(word, type->name);
    PF_TRY(
        imp_ask(in->job, type->first->source->table, 0, SLUICE_INPUT_SYNTAX,
                imp_format(in->job,
                           "write one row per edge, or Matrix Market (scipy.io.mmwrite of a sparse matrix); "
                           "if the rows are edges already, add --endpoints %s=Node,Node; if they are nodes, --key %s=",
                           word, word),
                err, "this looks like an adjacency matrix, which import does not read"));
    return imp_answer(in->job, IMP_ASSUMED, "key", type->name, "", err);
}

/* A table holds edges if its first two columns hold keys of other types. Columns of integers must also be named like nodes
 * (id1, id2), or after a type or the table (user_id, friend_id in friends); otherwise they raise a question. So do
 * unnamed integer columns, if there are more than four or the file is named like node-feat or labels.
 * Without other nodes, a table also holds edges if those columns are named like nodes, and either the second holds the
 * table's own keys, or both are integers and the table has no key. */
static sluice_status decide_by_values(imp_inference *in, imp_type *type, sluice_error *err)
{
    imp_property *property = leading(type);
    bool alone = true, matrix = false;
    probe p = {0};
    const imp_group_pass pass = {probe_row, .tallies = {{p.foreign, sizeof p.foreign, imp_merge_counts},
                                                        {p.own, sizeof p.own, imp_merge_counts}}};

    for (uint32_t i = 0; i < PROBED && property; i++, property = property->next)
        p.properties[i] = property;
    if (!p.properties[1] || type->rows == 0)
        return SLUICE_OK;
    if (!in->job->schema_only)
        PF_TRY(imp_is_matrix(in, type, &matrix, err));
    if (matrix)
        return refuse_matrix(in, type, err);
    IMP_EACH (imp_type, node, in->types) {
        PF_TRY(imp_read_graph_keys(in, node, IMP_ON_SOUGHT, err));
        alone &= node == type || !node->key_count || (node->known && strcmp(node->name, "Node") == 0);
    }
    IMP_EACH (const imp_group, group, in->groups)
        alone &= !group->edge || !type->key_count;
    PF_TRY(imp_scan_type(in, type, &pass, &p, err));
    PF_TRY(imp_find_predicate(in, type, p.properties, err));
    type->joins_listed_nodes = p.foreign[0] * 2 > type->rows && p.foreign[2] * 2 > type->rows;
    bool contained = p.foreign[0] == type->rows && p.foreign[1] == type->rows,
         numbers = p.properties[1]->type != ST_STRING;
    const bool is_pair = starts_with_pair(in, type, p.properties) && !imp_holds_dates(&p.properties[0]->values);
    const bool twins = is_pair && is_named_like_node(p.properties[0]);
    /* Small integers are keys of something by accident, so the names of their columns must agree. */
    bool referring = are_references(in, type, p.properties);
    if (contained && numbers && (in->job->schema_only || (!referring && !(twins && (!type->key_count || p.own[1])))))
        return ask_about_keys(in, type, &p, "its first two columns hold keys of other types", err);
    bool edges = contained || (twins && alone && (p.own[1] || (!type->key_count && numbers)));
    if (edges && twins && numbers && imp_is_named_features(type))
        return ask_kind(in, type, strcasestr(type->first->source->table->stem, "node") ? TO_NODES : TO_NEITHER,
                        p.properties, "the file is named like a table of features", err);
    if (edges && twins && numbers && type->property_count > EDGE_COLUMNS &&
        type->first->source->table->dialect.no_header)
        return ask_kind(in, type, TO_NEITHER, p.properties, "they have more unnamed columns than an edge list", err);
    const bool triples = type->predicate && imp_may_name_predicates(type, type->predicate);
    if (triples && !numbers && (edges || in->has_triples))
        return ask_about_triples(in, type, err);
    if (edges && triples)
        type->first->doubt = imp_format(in->job,
                                        "warning: %s: the edges end at %s, which has far fewer values than %s; if the "
                                        "rows are triples of subject, label and object, add %s",
                                        type->first->source->table->given.path, p.properties[1]->name,
                                        p.properties[2]->name, imp_triple_flags(in, type));
    if (edges)
        return make_edges(in, type, p.properties, err);
    if (is_pair && alone && numbers && type->property_count <= 3)
        return ask_kind(in, type, TO_NEITHER, p.properties,
                        "they start with two columns of integers, like an edge list", err);
    if (is_pair && alone && !numbers && p.own[1] && type->key_count && type->property_count <= EDGE_COLUMNS)
        return ask_kind(in, type, TO_EDGES, p.properties, "their first two columns have values in common", err);
    if (!type->key_count)
        return decide_keyless(in, type, &p, alone, err);
    return p.foreign[0] * 10 >= type->rows * 9 && p.foreign[1] * 2 >= type->rows
               ? ask_about_keys(in, type, &p, "most values of its first two columns are keys of other types", err)
               : SLUICE_OK;
}

/* The same, but two columns that are named alike count as integers if only their spelling makes them floats. */
static sluice_status decide_kind(imp_inference *in, imp_type *type, sluice_error *err)
{
    imp_property *first = leading(type), *second = first->next;

    if (!second ||
        !are_twins(&(imp_property){.name = first->name, .type = ST_INT64},
                   &(imp_property){.name = second->name, .type = ST_INT64}) ||
        (first->type != ST_INT64 && second->type != ST_INT64))
        return decide_by_values(in, type, err);
    const st_type before[2] = {first->type, second->type};
    PF_TRY(fit_as_key(in, type, first, err));
    PF_TRY(fit_as_key(in, type, second, err));
    sluice_status status = decide_by_values(in, type, err);
    first->type = before[0];
    second->type = before[1];
    return status;
}

/* Rows in an envelope, or beside edges in one file, are nodes. */
static bool may_be_edges(const imp_type *type)
{
    const imp_layout *layout = type->undecided ? &type->first->source->layout : NULL;
    return layout && layout->ends[0] == IMP_NONE && !type->first->source->table->envelope;
}

sluice_status imp_find_nodes(imp_inference *in, sluice_error *err)
{
    imp_property *ends[2];

    IMP_EACH (imp_type, type, in->types)
        if (!type->edge)
            PF_TRY(choose_key(in, type, err));
    IMP_EACH (imp_type, type, in->types) {
        const char *choice = imp_choice(in->job, "endpoints", type->name);
        if (type->edge || type->known)
            continue;
        const imp_source *source = type->first->source;
        if (!choice && source->layout.ends[0] == IMP_NONE && source->layout.labels[0] != IMP_NONE)
            choice = imp_choice(in->job, "endpoints", source->table->stem); /* for all labels of the file */
        /* In friends with user_id and friend_id, the second is named like a key by accident. */
        type->undecided |= !in->job->schema_only && type->candidate && type->key_count &&
                           type->key[0] == leading(type)->next && names_table(type, type->key[0]) &&
                           names_other_type(in, type, leading(type));
        if (!choice && may_be_edges(type) && named_references(in, type, ends) == 2 &&
            (!type->key_count || type->key[0] == ends[0] || !strcasestr(type->key[0]->name, "id")))
            PF_TRY(make_edges(in, type, ends, err));
        else if (choice || imp_type_find(in, type->name, true) || (may_be_edges(type) && is_edge_list(in, type)) ||
                 starts_with_u_v(in, type))
            PF_TRY(edges_by_choice(in, type, choice, err));
        else if (type->undecided)
            PF_TRY(imp_need_all_rows(in->job, err));
    }
    if (in->job->sampled) /* the load checks that keys are unique */
        return SLUICE_OK;
    PF_TRY(imp_read_keys(in, err));
    for (uint32_t keyed = 0; keyed < 2; keyed++)
        IMP_EACH (imp_type, type, in->types)
            if (may_be_edges(type) && type->key_count == keyed)
                PF_TRY(decide_kind(in, type, err));
    return imp_end_step(in->job, err);
}
