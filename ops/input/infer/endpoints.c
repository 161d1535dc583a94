/*
 * Finds the node types that each group of edges joins. Options, id spaces and names narrow the candidates; among those
 * that remain, the keys decide. One type must hold all endpoints, or each endpoint must be a key of exactly one type.
 * A column such as source_type must not contradict that type. Before an endpoint counts as missing, references.c looks for another
 * column that it refers to.
 */
#include "ops/input/import/record.h"
#include "ops/input/infer/questions.h"
#include "ops/input/infer/type_list.h"
#include "store/schema/rules.h"

#define PROBED_ROWS   64u
#define COUNTED_ROWS  2048u /* after so many, the types are counted once for each COUNTED_PAIRS new pairs */
#define COUNTED_PAIRS 64u
#define PROBED_BYTES  16384u

typedef struct candidate {
    imp_type *node;
    uint32_t columns[ST_KEY_MEMBERS_MAX]; /* per member of its key; columns[1] IMP_NONE: all in one column */
    uint64_t hits;
} candidate;

typedef struct endpoint {
    candidate *candidates;
    uint32_t count;    /* 0: a question is open */
    const char *named; /* the one type that options or names allow; NULL */
    uint64_t found;    /* rows whose endpoint some candidate has */
    bool shared;       /* some endpoint is a key of several */
    imp_example missing;
    uint32_t type_column; /* that gives the type of each endpoint; IMP_NONE */
} endpoint;

static const char *const end_names[2] = {"from", "to"};

/* ---- candidates ---- */

static bool has_space(const imp_inference *in, const imp_type *node, const char *space)
{
    IMP_EACH (const imp_group, group, in->groups) {
        uint32_t column = group->type == node && node->key_count ? imp_column_of(group, node->key[0]) : IMP_NONE;
        if (column != IMP_NONE && imp_equals(imp_heading_of(group->source->table, column).space, space))
            return true;
    }
    return strcmp(node->name, space) == 0 ||
           (space[0] && strcmp(node->name, imp_shared_type(in->job, (wk_name){space, strlen(space)})) == 0);
}

/* Has the graph generated the keys of these nodes, and does no input list any? */
static bool has_generated_keys(const imp_type *node)
{
    return node->known && st_has_generated_key(node->known) && !(node->key_count && node->key[0]->values.count > 0);
}

typedef enum clue { BY_SPACE, BY_COLUMN, BY_NAME, BY_NAMED_KEY } clue;

/* Keeps the candidates that fit a clue, if any does. */
static bool narrow(const imp_inference *in, endpoint *e, clue by, const char *text)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; text && i < e->count; i++) {
        const imp_type *node = e->candidates[i].node;
        if (by == BY_NAMED_KEY ? !node->undecided
            : by == BY_SPACE   ? has_space(in, node, text)
            : by == BY_COLUMN  ? imp_refers_to(text, node->name)
                               : strcmp(node->name, text) == 0)
            e->candidates[kept++] = e->candidates[i];
    }
    e->count = kept ? kept : e->count;
    return kept > 0;
}

static const char *known_endpoint(const imp_inference *in, const imp_group *group, int end)
{
    const st_type_def *known = group->type->known;
    return known ? in->job->base->types[end ? known->to : known->from].name : NULL;
}

/* The type that the user chose, by --endpoints or by naming an edge type of the graph. */
static const char *chosen_type(imp_inference *in, const imp_group *group, int end)
{
    const char *choice = imp_choice(in->job, "endpoints", group->type->name);
    choice = choice ? choice : imp_choice(in->job, "endpoints", group->source->table->stem);
    if (choice && end)
        choice += strcspn(choice, ",") + 1;
    if (!choice || *choice == ':')
        return group->source->type ? known_endpoint(in, group, end) : NULL;
    return imp_format(in->job, "%.*s", (int)strcspn(choice, ":,"), choice);
}

/* The type that an endpoint's heading names beyond doubt: :START_ID(T) or T.id. */
static const char *stated_type(imp_job *job, const imp_group *group, int end)
{
    wk_heading heading = imp_heading_of(group->source->table, group->ends[end]);
    size_t length = strcspn(heading.name.text, ".");
    if (heading.space.length)
        return imp_valid_name(job, heading.space);
    return strcmp(heading.name.text + length, ".id") == 0 && heading.name.text[0] < 'a'
               ? imp_valid_name(job, (wk_name){heading.name.text, length})
               : NULL;
}

/* A column such as start_vertex_type beside start_id, or source_label beside source. */
static uint32_t find_type_column(imp_job *job, const imp_group *group, int end)
{
    static const char *const roles[2] = {"from src source start subject head", "to dst target end object tail"};
    const imp_table *table = group->source->table;
    char own[IMP_NAME_BYTES], name[IMP_NAME_BYTES];

    (void)snprintf(own, sizeof own, "%s", imp_column_name(job, table, group->ends[end]));
    (void)imp_strip_suffix(own, "_id .id id _key");
    for (uint32_t i = 0; i < table->count; i++) {
        (void)snprintf(name, sizeof name, "%s", imp_column_name(job, table, i));
        if (!group->fields[i].values.untyped.shown || !imp_strip_suffix(name, "type label kind class table"))
            continue;
        (void)imp_strip_suffix(name, "_ .");
        (void)imp_strip_suffix(name, "_vertex vertex _node node _entity entity");
        if (imp_is_similar(name, own) || wk_is_one_of(name, strlen(name), roles[end]))
            return i;
    }
    return IMP_NONE;
}

/* The node type that the first value of such a column names; NULL. */
static const imp_type *find_first_type(const imp_inference *in, const imp_group *group, uint32_t column)
{
    const char *shown = group->fields[column].values.untyped.shown; /* in quotes */
    const char *word = imp_format(in->job, "%.*s", (int)strlen(shown) - 2, shown + 1);

    IMP_EACH (const imp_type, node, in->types)
        if (!node->edge && imp_is_similar(word, node->name))
            return node;
    return NULL;
}

static bool has_several_types(const imp_group *group, uint32_t column)
{
    return column != IMP_NONE && group->fields[column].values.word == IMP_MANY_WORDS;
}

static sluice_status imply_nodes(imp_inference *in, imp_group *group, int end, const char *name, endpoint *e,
                                 sluice_error *err)
{
    imp_type *node;
    PF_TRY(imp_need_all_rows(in->job, err));
    PF_TRY(imp_type_get(in, name, false, &node, err));
    if (!node->first && !node->known) {
        PF_TRY(imp_property_get(in->job, node, "id", &node->key[0], err));
        node->key_count = 1;
        imp_values_merge(&node->key[0]->values, &group->fields[group->ends[end]].property->values);
        st_type type = imp_values_type(&node->key[0]->values);
        node->key[0]->type = type == ST_INT64 || type == ST_UINT64 ? type : ST_STRING;
    }
    if (node->key_count != 1)
        return imp_fail(group->source->table, 0, SLUICE_USAGE, "--key TYPE=COLUMN gives it one", err,
                        "%s has no single key column for endpoints to refer to", name);
    node->implied = true;
    e->candidates[0] = (candidate){node, {group->ends[end], IMP_NONE}, 0};
    e->count = 1;
    return SLUICE_OK;
}

static const imp_type *keyless_type(const imp_inference *in)
{
    IMP_EACH (const imp_type, type, in->types)
        if (!type->edge && !type->key_count && !type->numbered && type->first)
            return type;
    return NULL;
}

static const char *missing_hint(imp_inference *in)
{
    const imp_type *type = keyless_type(in);

    if (type)
        return imp_format(in->job, "%s has no key%s%s", type->name, type->no_key ? ": " : "",
                          type->no_key ? type->no_key : "");
    return in->job->schema_only
               ? "add the files of the missing nodes, or use `import`"
               : imp_format(in->job, "add the missing nodes, or --create-nodes to make them%s", imp_or_skip(in->job));
}

static sluice_status leave_types_open(imp_job *job, const imp_group *group, sluice_error *err)
{
    const imp_table *table = group->source->table;
    const char *types = "FROM_TYPE,TO_TYPE";

    if (!group->source->layout.mixed &&
        group->source->layout.pairs.count > 1) /* the answer replaces one for the columns */
        types =
            imp_format(job, "FROM_TYPE:%s,TO_TYPE:%s", imp_valid_name(job, imp_heading_of(table, group->ends[0]).name),
                       imp_valid_name(job, imp_heading_of(table, group->ends[1]).name));
    return imp_answer(job, IMP_BLANK, "endpoints", group->type->name, types, err);
}

/* Then the name is more likely a slip than a new type. */
static bool has_similar_type(const imp_inference *in, const char *name)
{
    IMP_EACH (const imp_type, type, in->types)
        if (!type->edge && strcmp(type->name, name) != 0 && imp_is_similar(type->name, name))
            return true;
    return false;
}

/* No type with a key fits. `wanted` may be NULL. */
static sluice_status ask_for_type(imp_inference *in, const imp_group *group, int end, const char *wanted,
                                  sluice_error *err)
{
    imp_job *job = in->job;
    const imp_type *keyless = wanted ? imp_type_find(in, wanted, false) : keyless_type(in);
    const char *types = wanted && !keyless && chosen_type(in, group, end)
                            ? imp_format(job, "; %s", imp_list_types(in, false, wanted))
                            : "";

    PF_TRY(
        imp_ask(job, group->source->table, 0, SLUICE_USAGE,
                job->schema_only || !wanted || keyless
                    ? missing_hint(in)
                    : "add its file, or --create-nodes to make its nodes; --endpoints TYPE=FROM,TO chooses other types",
                err, "there is no node type %s for the endpoint \"%s\" of %s%s",
                wanted && !keyless ? wanted : "with a key", end_names[end], group->type->name, types));
    if (keyless)
        return imp_answer(job, IMP_BLANK, "key", keyless->name, "COLUMN", err);
    return wanted && !(chosen_type(in, group, end) && has_similar_type(in, wanted))
               ? imp_answer(job, IMP_SUGGESTED, "create-nodes", NULL, NULL, err)
               : leave_types_open(job, group, err);
}

static sluice_status find_candidates(imp_inference *in, imp_group *group, int end, endpoint *e, sluice_error *err)
{
    imp_job *job = in->job;
    const imp_table *table = group->source->table;
    const char *chosen = chosen_type(in, group, end), *stated = stated_type(job, group, end);
    wk_heading heading = imp_heading_of(table, group->ends[end]);
    bool whole = !strchr(group->fields[group->ends[end]].property->name, '.'), listed = false;

    const imp_type *only = chosen ? imp_type_find(in, chosen, false) : NULL;
    IMP_NEW(job, e->candidates, chosen ? 1 : in->type_count + 1);
    IMP_EACH (imp_type, node, in->types) {
        listed |= !node->edge && (node->first || node->known);
        if (chosen && node != only)
            continue;
        candidate c = {node, {group->ends[end], IMP_NONE}, 0};
        bool fits = !node->edge && (node->key_count > 0 || node->numbered || (node->known && chosen));
        for (uint32_t i = 0; !whole && i < node->key_count; i++) {
            c.columns[i] = imp_column_of(
                group, imp_property_find(group->type, imp_format(job, "%s.%s", end_names[end], node->key[i]->name)));
            fits &= c.columns[i] != IMP_NONE && node->key_count > 1;
        }
        if (fits && (node->first || node->known))
            e->candidates[e->count++] = c;
    }
    e->type_column = IMP_NONE;
    if (!chosen && !stated && !job->schema_only)
        e->type_column = find_type_column(job, group, end);
    if (e->type_column != IMP_NONE) {
        PF_TRY(imp_need_all_rows(job, err)); /* such files are often sorted by it */
        const imp_type *first = find_first_type(in, group, e->type_column);
        if (first && !has_several_types(group, e->type_column))
            stated = first->name;
    }
    bool named = chosen ? e->count > 0
                        : (heading.typed && narrow(in, e, BY_SPACE,
                                                   imp_format(job, "%.*s", (int)heading.space.length,
                                                              heading.space.length ? heading.space.text : ""))) ||
                              narrow(in, e, BY_COLUMN, stated ? stated : heading.name.text);
    if (!named && !chosen && !stated)
        named = narrow(in, e, BY_NAME, group->file_ends[end]);
    const char *wanted = chosen ? chosen : stated;
    e->named = named && e->count == 1 ? e->candidates->node->name : NULL;
    if (e->count > 0 && (named || !wanted || (!chosen && job->schema_only)))
        return SLUICE_OK;
    bool found = false;
    e->count = 0;
    if (whole)
        PF_TRY(imp_find_reference(in, &(imp_reference){group, end, wanted, 0, NULL}, &found, err));
    if (found)
        return imp_end_step(job, err);
    if (!job->schema_only && whole && (!listed || imp_creates_nodes(group->source->table, NULL)))
        return imply_nodes(in, group, end, wanted ? wanted : "Node", e, err);
    return ask_for_type(in, group, end, wanted, err);
}

/* ---- keys ---- */

static sluice_status read_key(imp_job *job, const imp_table *table, const candidate *c, sluice_error *err)
{
    const wk_cell *cell = &table->cells[c->columns[0]];
    st_tree *tree = NULL;
    const char *problem;
    uint64_t line;
    sluice_status status = SLUICE_OK;

    if (c->node->numbered)
        return imp_key_set(job, cell, ST_INT64, err);
    job->key.length = 0;
    if (c->node->key_count == 1 || c->columns[1] != IMP_NONE) {
        for (uint32_t i = 0; i < c->node->key_count; i++)
            PF_TRY(imp_key_append(job, &table->cells[c->columns[i]], c->node->key[i]->type, err));
    } else if (cell->length && cell->text[0] == '[' &&
               st_tree_parse(cell->text, cell->length, c->node->key_count + 1, &tree, &problem, &line, NULL) ==
                   SLUICE_OK) {
        for (const st_node *item = st_tree_root(tree)->first; item && status == SLUICE_OK; item = item->next) {
            const char *text = item->kind == ST_NODE_BOOL ? (item->boolean ? "true" : "false")
                               : item->text               ? item->text
                                                          : "";
            status = imp_key_append(job, &(wk_cell){WK_CELL_BARE, text, strlen(text)},
                                    c->node->key[item->position]->type, err);
        }
        st_tree_free(tree);
    }
    return status;
}

static sluice_status add_pair(imp_inference *in, imp_group *group, imp_type *from, imp_type *to, sluice_error *err)
{
    imp_job *job = in->job;
    imp_pair **at = &group->pairs;

    for (uint32_t count = 0; *at; at = &(*at)->next)
        if ((*at)->ends[0] == from && (*at)->ends[1] == to)
            return SLUICE_OK;
        else if (++count == ST_SCHEMA_TYPES_MAX)
            return pf_fail(err, SLUICE_RESOURCE_LIMIT, "the inputs have more than %u types", ST_SCHEMA_TYPES_MAX);
    PF_TRY(imp_require_caller(job, err));
    IMP_NEW(job, *at, 1);
    **at = (imp_pair){.ends = {from, to}};
    in->new_pairs++;
    return SLUICE_OK;
}

/* Rows are probed a batch at a time, so that the slots of their keys are fetched together. */
typedef struct probe_batch {
    struct probed_row {
        imp_group *group;
        uint64_t line, number;
        bool has_value[2];
        size_t lengths[2];
    } rows[PROBED_ROWS];
    uint32_t count;
    pf_buffer keys;  /* imp_key, for each candidate of each endpoint with a value */
    pf_buffer texts; /* of those endpoints, for messages */
    bool enough;     /* to know that the types are too many */
} probe_batch;

/* Consumes the row's keys and texts. */
static sluice_status count_hits(imp_inference *in, const struct probed_row *row, const imp_key **key, const char **text,
                                sluice_error *err)
{
    imp_job *job = in->job;
    imp_type *nodes[2] = {0};

    for (int end = 0; end < 2; end++) {
        endpoint *e = &row->group->endpoints[end];
        for (candidate *c = e->candidates; c < e->candidates + e->count && row->has_value[end]; c++) {
            if (!imp_key_lookup(job, (*key)++))
                continue;
            c->hits++;
            e->shared |= nodes[end] != NULL;
            nodes[end] = c->node;
        }
        e->found += nodes[end] != NULL;
        if (!nodes[end] && !e->missing.shown && row->has_value[end]) {
            e->missing =
                imp_example_of(job, row->group->source->table, &(wk_cell){.text = *text, .length = row->lengths[end]});
            e->missing.line = row->line;
            e->missing.row = row->number;
        }
        *text += row->lengths[end];
        if (e->count == 1)
            nodes[end] = e->candidates->node;
    }
    return nodes[0] && nodes[1] ? add_pair(in, row->group, nodes[0], nodes[1], err) : SLUICE_OK;
}

/* While each endpoint is a key of exactly one type, every pair that was found becomes a type. */
static bool has_final_pairs(const imp_inference *in)
{
    IMP_EACH (const imp_group, group, in->groups)
        for (int end = 0; group->endpoints && end < 2; end++)
            if (group->endpoints[end].shared || group->endpoints[end].missing.shown)
                return false;
    return true;
}

static sluice_status finish_batch(imp_inference *in, void *context, sluice_error *err)
{
    probe_batch *batch = context;
    const imp_key *key = (const imp_key *)(const void *)batch->keys.data;
    const char *text = batch->texts.data ? (const char *)batch->texts.data : "";

    imp_keys_prefetch(in->job, key, batch->keys.length / sizeof *key);
    for (uint32_t i = 0; i < batch->count && !batch->enough; i++) {
        const uint32_t pairs = in->new_pairs;
        in->probed++;
        PF_TRY(count_hits(in, &batch->rows[i], &key, &text, err));
        if (in->new_pairs == pairs || in->new_pairs < COUNTED_PAIRS || in->probed < COUNTED_ROWS ||
            !has_final_pairs(in))
            continue;
        in->new_pairs = 0;
        PF_TRY(imp_count_types(in, &batch->enough, err));
    }
    batch->count = 0;
    batch->keys.length = batch->texts.length = 0;
    return SLUICE_OK;
}

static void merge_hits(imp_job *job, void *total, const void *before, const void *after, size_t size)
{
    (void)job;
    for (size_t i = 0; i < size / sizeof(candidate); i++)
        ((candidate *)total)[i].hits += ((const candidate *)after)[i].hits - ((const candidate *)before)[i].hits;
}

static sluice_status declare_endpoints(imp_inference *in, imp_group *group, sluice_error *err)
{
    for (endpoint *e = group->endpoints; e < group->endpoints + 2; e++) {
        PF_TRY(imp_tally(in->job, e->candidates, e->count * sizeof *e->candidates, merge_hits, err));
        PF_TRY(imp_tally(in->job, &e->found, sizeof e->found, imp_merge_counts, err));
        PF_TRY(imp_tally(in->job, &e->shared, sizeof e->shared, imp_merge_flags, err));
        PF_TRY(imp_tally(in->job, &e->missing, sizeof e->missing, imp_merge_example, err));
    }
    return imp_tally(in->job, &in->probed, sizeof in->probed, imp_merge_counts, err);
}

static sluice_status probe_row(imp_inference *in, imp_group *group, sluice_error *err)
{
    imp_table *table = group->source->table;
    probe_batch *batch = group->work;

    if (batch->enough) {
        table->stop = true;
        return SLUICE_OK;
    }
    struct probed_row *row = &batch->rows[batch->count++];

    *row = (struct probed_row){.group = group, .line = table->line, .number = table->row};
    for (int end = 0; end < 2; end++) {
        const endpoint *e = &group->endpoints[end];
        if (!(row->has_value[end] = imp_has_value(table, group->ends[end])))
            continue;
        const wk_cell *cell = &table->cells[group->ends[end]];
        row->lengths[end] = cell->length;
        PF_TRY(pf_buffer_append(&batch->texts, cell->text, cell->length, err));
        for (const candidate *c = e->candidates; c < e->candidates + e->count; c++) {
            PF_TRY(read_key(in->job, table, c, err));
            imp_key key;
            PF_TRY(imp_key_prepare(in->job, c->node->set, &key, err));
            PF_TRY(pf_buffer_append(&batch->keys, &key, sizeof key, err));
        }
    }
    bool full = batch->count == PROBED_ROWS || batch->keys.length + batch->texts.length > PROBED_BYTES;
    return full ? finish_batch(in, batch, err) : SLUICE_OK;
}

/* The groups whose `work` is the batch. */
static sluice_status probe_groups(imp_inference *in, probe_batch *batch, sluice_error *err)
{
    const imp_group_pass pass = {probe_row, .combiner.context = batch, .declare = declare_endpoints,
                                 .finish = finish_batch};

    IMP_EACH (imp_group, group, in->groups) /* so that the first row of each file need not go back to the caller */
        if (group->work && group->rows > 0 && group->endpoints[0].count + group->endpoints[1].count == 2)
            PF_TRY(
                add_pair(in, group, group->endpoints[0].candidates->node, group->endpoints[1].candidates->node, err));
    const sluice_status status = imp_scan_groups(in, in->limit, &pass, err);
    pf_buffer_free(&batch->keys);
    pf_buffer_free(&batch->texts);
    return status == SLUICE_OK && batch->enough ? imp_find_sharing(in, err) : status;
}

static bool has_candidates(const imp_group *group)
{
    return group->edge && group->endpoints[0].count && group->endpoints[1].count;
}

static const candidate *best_candidate(const endpoint *e)
{
    const candidate *best = e->candidates;
    for (const candidate *c = best; c < e->candidates + e->count; c++)
        best = c->hits > best->hits ? c : best;
    return best;
}

/* Do the endpoints that are no keys refer to something else? */
static sluice_status check_references(imp_inference *in, imp_group *group, sluice_error *err)
{
    for (int end = 0; end < 2 && has_candidates(group); end++) {
        endpoint *e = &group->endpoints[end];
        const endpoint *other = &group->endpoints[!end];
        imp_reference reference = {group, end, e->named, e->found,
                                   other->missing.shown ? NULL : best_candidate(other)->node};
        bool found = false;
        if (e->missing.shown && !e->candidates->node->implied && e->candidates->columns[1] == IMP_NONE &&
            !best_candidate(e)->node->numbered)
            PF_TRY(imp_find_reference(in, &reference, &found, err));
        e->count = found ? 0 : e->count;
    }
    return imp_end_step(in->job, err);
}

/* No edge touches any of the listed nodes, so creating or skipping would hide that the inputs do not fit together. */
static bool is_detached(imp_inference *in, const imp_group *group)
{
    for (int end = 0; end < 2; end++) {
        const endpoint *e = &group->endpoints[end];
        const imp_type *node = e->candidates->node;
        bool listed = node->rows || (node->known && !imp_creates_nodes(group->source->table, node));
        if (e->found || !e->missing.shown || !listed || chosen_type(in, group, end))
            return false;
    }
    return true;
}

/* Then a new node would probably double the one without padding. */
static bool is_missing_padded(const imp_group *group, int end)
{
    const char *padded = group->fields[group->ends[end]].first_padded.shown;
    return padded && strcmp(padded, group->endpoints[end].missing.shown) == 0;
}

/* Creating the missing nodes is suggested only where most endpoints show that they are of this type. */
static sluice_status ask_for_nodes(imp_inference *in, const imp_group *group, int end, sluice_error *err)
{
    imp_job *job = in->job;
    const endpoint *e = &group->endpoints[end];
    const imp_table *table = group->source->table;
    const imp_type *node = best_candidate(e)->node;
    bool fitting = e->found && (e->found * 2 >= group->rows || e->named || node->known);
    const bool is_padded = is_missing_padded(group, end) && !keyless_type(in);
    const bool may_trim = table->format == WK_FORMAT_CSV && !table->dialect.trim;
    const char *hint = missing_hint(in);

    if (node->numbered)
        hint = imp_format(job, "edges give positions in its rows: add the missing rows%s", imp_or_skip(job));
    else if (is_padded)
        hint = imp_format(job, "the key has spaces around it: %s; if they belong to it, add the missing nodes",
                          may_trim ? IMP_TRIM_HINT : "remove them in the file");
    else if (!fitting && !job->schema_only && !keyless_type(in))
        hint = imp_format(job,
                          "%s endpoints in this column are keys: add the file of their nodes; or name the types, "
                          "which may be new, with --endpoints, and add --create-nodes",
                          e->found ? "few" : "no");
    PF_TRY(imp_ask(job, table, e->missing.line, SLUICE_CONSTRAINT_ENDPOINT, hint, err,
                   "column %s: there is no %s with the key %s (edge type %s)%s", table->columns[group->ends[end]].name,
                   node->name, e->missing.shown, group->type->name,
                   e->count > 1 ? imp_format(job, "; none of %u node types has it", e->count) : ""));
    if (node->numbered || node->key_count != 1 || is_padded)
        return SLUICE_OK;
    return fitting && !keyless_type(in)  ? imp_answer(job, IMP_SUGGESTED, "create-nodes", NULL, NULL, err)
           : chosen_type(in, group, end) ? SLUICE_OK
                                         : leave_types_open(job, group, err);
}

/* Leaves one candidate, several that share no endpoint, or none and a question. */
static sluice_status decide(imp_inference *in, imp_group *group, int end, sluice_error *err)
{
    imp_job *job = in->job;
    endpoint *e = &group->endpoints[end];
    const imp_table *table = group->source->table;
    const char *column = table->columns[group->ends[end]].name, *names = "";
    const candidate best = *best_candidate(e);
    bool create = (imp_creates_nodes(table, best.node) || e->candidates->node->implied) && !best.node->numbered;
    bool numbered = false;
    uint32_t kept = 0;
    char word[PF_WORD_BYTES];

    if (e->missing.shown &&
        ((!create && !job->options.skip_bad_rows) || (!job->schema_only && is_detached(in, group)))) {
        PF_TRY(ask_for_nodes(in, group, end, err));
        e->count = 0;
        return SLUICE_OK;
    }
    for (uint32_t i = 0; i < e->count; i++)
        if (best.hits == e->found ? e->candidates[i].hits == e->found : e->candidates[i].hits > 0)
            e->candidates[kept++] = e->candidates[i];
    e->count = kept;
    if (best.hits == e->found)
        (void)narrow(in, e, BY_NAME, known_endpoint(in, group, end));
    if (best.hits == e->found && job->schema_only) /* where the others get a key only if they need one */
        (void)narrow(in, e, BY_NAMED_KEY, "");
    if (e->count == 1 && e->missing.shown && create && !e->found && !chosen_type(in, group, end) &&
        !group->type->known && (e->candidates->node->rows || e->candidates->node->known))
        group->unmatched[end] = e->candidates->node;
    if (e->count == 1)
        return e->missing.shown && create ? imply_nodes(in, group, end, e->candidates->node->name, e, err) : SLUICE_OK;
    PF_TRY(imp_need_all_rows(job, err));
    for (uint32_t i = 0; i < e->count; i++)
        numbered |= e->candidates[i].node->numbered;
    if (best.hits < e->found && !e->shared && !numbered && !(e->missing.shown && create))
        return SLUICE_OK;
    for (uint32_t i = 0; i < e->count && i < 16; i++)
        names = imp_format(job, "%s%s%s", names, i ? " or " : "", e->candidates[i].node->name);
    e->count = 0;
    PF_TRY(imp_ask(job, table, 0, SLUICE_CONSTRAINT_ENDPOINT,
                   imp_format(job, "choose with --endpoints %s=FROM_TYPE,TO_TYPE", pf_word(word, group->type->name)),
                   err, "column %s: the endpoints of %s may be %s", column, group->type->name, names));
    return leave_types_open(job, group, err);
}

/* Asks if all endpoints would get one type, although their column of types has several values. Those may only be subtypes, unless
 * they name node types, or a key may belong to several of them. */
static sluice_status check_type_column(imp_inference *in, const imp_group *group, int end, sluice_error *err)
{
    imp_job *job = in->job;
    const endpoint *e = &group->endpoints[end];
    char word[PF_WORD_BYTES];

    if (e->count != 1 || !has_several_types(group, e->type_column))
        return SLUICE_OK;
    const imp_type *node = e->candidates->node;
    const bool has_unlisted_numbers = !node->first && !node->known && node->key[0]->type != ST_STRING;
    if (!e->shared && !has_unlisted_numbers && !find_first_type(in, group, e->type_column))
        return SLUICE_OK;
    const imp_table *table = group->source->table;
    return imp_ask(job, table, 0, SLUICE_CONSTRAINT_ENDPOINT,
                   imp_format(job,
                              "split the file by that column; if the endpoints of all rows have the same two types, "
                              "add --endpoints %s=FROM_TYPE,TO_TYPE",
                              pf_word(word, group->type->name)),
                   err, "column %s gives the endpoints several types, but the keys in column %s would all mean %s",
                   table->columns[e->type_column].name, table->columns[group->ends[end]].name, node->name);
}

static bool is_open(const imp_group *group)
{
    return has_candidates(group) && group->endpoints[0].count + group->endpoints[1].count > 2;
}

/* With one candidate each, the keys are read only to check the result. For a type of the graph the loader does that,
 * unless it skips rows or the endpoints may refer to something else in the nodes that come with them. Under a sample,
 * it also finds out whether nodes that an earlier import made from endpoints are missing: the import then starts again. */
static bool needs_probe(const imp_job *job, const imp_group *group)
{
    if (!has_candidates(group))
        return false;
    for (int end = 0; end < 2; end++)
        if (!group->endpoints[end].candidates->node->key_count && !group->endpoints[end].candidates->node->numbered)
            return false;
    if (group->endpoints[0].candidates->node->implied && group->endpoints[1].candidates->node->implied)
        return is_open(group);
    bool checked = !group->type->known || job->options.skip_bad_rows || group->endpoints[0].candidates->node->first ||
                   group->endpoints[1].candidates->node->first;
    for (int end = 0; end < 2; end++) /* they may be unique values */
        checked |= has_generated_keys(group->endpoints[end].candidates->node);
    if (is_open(group) || group->source->table->choices.creates_nodes)
        return true;
    return !job->sampled && (checked || imp_creates_nodes(group->source->table, NULL));
}

/* Known edges can refer to nothing else in nodes that are only the keys of earlier endpoints. So the extraction finds the missing
 * ones, which spares a large file one pass. */
static void imply_bare_nodes(const imp_job *job, const imp_group *group)
{
    if (job->sampled || !has_candidates(group) || is_open(group) || !group->type->known || group->rows < COUNTED_ROWS)
        return;
    for (int end = 0; end < 2; end++) {
        const imp_type *node = group->endpoints[end].candidates->node;
        if (!node->known || node->first || node->known->property_count != 1 || node->key_count != 1 ||
            st_has_generated_key(node->known) ||
            !imp_stored_types_have(&group->source->table->choices.earlier->implied, node->name))
            return;
    }
    group->endpoints[0].candidates->node->implied = group->endpoints[1].candidates->node->implied = true;
}

/* ---- nodes with generated keys ---- */

bool imp_is_found_by_value(const st_schema *schema, const st_type_def *type)
{
    if (!type || !st_has_generated_key(type))
        return false;
    for (const st_rule *rule = schema->rules; rule < schema->rules + schema->rule_count; rule++)
        if (st_rule_is_constraint(rule) && st_rule_extent(rule, type) != ST_NO_ROWS)
            return true;
    return false;
}

/* Are the endpoints probably unique values of nodes with generated keys, or would they become the keys of new such nodes? */
static bool may_be_unique_values(const imp_inference *in, const imp_group *group, int end)
{
    const endpoint *e = &group->endpoints[end];
    const char *known = known_endpoint(in, group, end);

    for (const candidate *c = e->candidates; e->missing.shown && c < e->candidates + e->count; c++) {
        const bool is_likely = !e->found && (!known || strcmp(known, c->node->name) == 0);
        if (!has_generated_keys(c->node) || (c->hits == 0 && !is_likely))
            continue;
        if (imp_creates_nodes(group->source->table, c->node) ||
            (is_likely && imp_is_found_by_value(in->job->base, c->node->known)))
            return true;
    }
    return false;
}

/* The endpoint in a suggested --endpoints. A heading such as :START_ID needs no column. */
static const char *suggest_endpoint(imp_job *job, const imp_group *group, int end)
{
    const char *label = end ? "TO_LABEL" : "FROM_LABEL";
    const char *column = group->source->table->columns[group->ends[end]].name;

    return strchr(column, ':') ? label : imp_format(job, "%s:%s", label, column);
}

/* A plan maps endpoints only to keys. With --endpoints, a load by label finds unique values (ops/input/bind/chosen_edges.c). That
 * flag applies to all rows and files of the type, also on later nights, so it is never guessed. */
static sluice_status check_generated_keys(imp_inference *in, sluice_error *err)
{
    imp_job *job = in->job;
    const imp_group *edges = NULL;
    char input[PF_WORD_BYTES], word[PF_WORD_BYTES];

    if (job->options.mode == CO_LOAD_DELETE || (job->schema_only && !job->as_loaded))
        return SLUICE_OK;
    IMP_EACH (const imp_group, group, in->groups)
        for (int end = 0; has_candidates(group) && end < 2; end++)
            if (!edges && may_be_unique_values(in, group, end))
                edges = group;
    if (!edges)
        return SLUICE_OK;
    PF_TRY(imp_need_all_rows(job, err));
    PF_TRY(imp_require_answers(job, err));
    const imp_table *table = edges->source->table;
    pf_word(input, imp_format(job, "%s=%s", edges->type->name, table->given.path));
    pf_word(word, imp_format(job, "%s=%s,%s", edges->type->name, suggest_endpoint(job, edges, 0),
                             suggest_endpoint(job, edges, 1)));
    const char *hint = imp_format(job,
                                  "if all rows join the same two labels, and those have unique constraints, "
                                  "import only %s --endpoints %s",
                                  input, word);
    return imp_fail(table, 0, SLUICE_CONSTRAINT_ENDPOINT, hint, err,
                    "some endpoints of %s are no keys, and may be the values of nodes with generated keys",
                    edges->type->name);
}

/* ---- the step ---- */

sluice_status imp_find_endpoints(imp_inference *in, sluice_error *err)
{
    bool probing = false;
    probe_batch *batch;

    IMP_NEW(in->job, batch, 1);
    PF_TRY(imp_number_rows(in, err));
    IMP_EACH (imp_group, group, in->groups) {
        IMP_NEW(in->job, group->endpoints, 2);
        for (int end = 0; group->edge && end < 2; end++) {
            if (!group->fields[group->ends[end]].property)
                return imp_fail(group->source->table, 1, SLUICE_CONSTRAINT_TYPE, NULL, err,
                                "the endpoint \"%s\" cannot be read", end_names[end]);
            if (end == 0 || group->endpoints[0].count)
                PF_TRY(find_candidates(in, group, end, &group->endpoints[end], err));
        }
        /* Files of several labels are often sorted by them, so their first rows say little about the types. */
        if (is_open(group) && group->source->table->sampled && group->source->layout.labels[1] != IMP_NONE)
            PF_TRY(imp_need_all_rows(in->job, err));
        imply_bare_nodes(in->job, group);
        probing |= needs_probe(in->job, group);
    }
    if (probing)
        PF_TRY(imp_read_keys(in, err));
    IMP_EACH (imp_group, group, in->groups) {
        group->work = needs_probe(in->job, group) ? batch : NULL;
        for (int end = 0; group->work && end < 2; end++)
            for (uint32_t i = 0; i < group->endpoints[end].count; i++)
                PF_TRY(imp_read_graph_keys(in, group->endpoints[end].candidates[i].node,
                                           group->endpoints[end].count == 1 ? IMP_LIKE_LOADER : IMP_ON_SOUGHT, err));
    }
    PF_TRY(probe_groups(in, batch, err));
    if (in->again)
        return SLUICE_OK;
    IMP_EACH (imp_group, group, in->groups)
        group->probed = group->work != NULL;
    IMP_EACH (imp_group, group, in->groups)
        if (group->probed)
            PF_TRY(check_references(in, group, err));
    PF_TRY(check_generated_keys(in, err));
    IMP_EACH (imp_group, group, in->groups) {
        for (int end = 0; group->probed && has_candidates(group) && end < 2; end++)
            PF_TRY(decide(in, group, end, err));
        for (int end = 0; has_candidates(group) && end < 2; end++)
            PF_TRY(check_type_column(in, group, end, err));
        group->work = is_open(group) ? batch : NULL;
        group->pairs = NULL;
    }
    PF_TRY(imp_require_answers(in->job, err));
    PF_TRY(probe_groups(in, batch, err)); /* the pairs that occur among the remaining candidates */
    IMP_EACH (imp_group, group, in->groups) {
        if (group->edge && !group->pairs)
            PF_TRY(
                add_pair(in, group, group->endpoints[0].candidates->node, group->endpoints[1].candidates->node, err));
    }
    IMP_EACH (imp_type, node, in->types)
        PF_TRY(imp_unify_endpoints(in, node, err));
    IMP_EACH (imp_group, group, in->groups) {
        IMP_EACH (imp_pair, pair, group->pairs)
            for (int end = 0; end < 2; end++) {
                imp_type *node = pair->ends[end];
                st_type written = group->fields[group->ends[end]].property->type;
                node->referenced = true;
                group->source->table->as_text |= /* only as text is 2.0 read as an integer */
                    !in->job->schema_only && node->key_count == 1 && node->key[0]->type == ST_INT64 &&
                    (written == ST_FLOAT64 || written == ST_FLOAT32);
                group->source->table->as_text |= node->key_count == 1 && node->key[0]->type == ST_STRING &&
                                                 node->key[0]->name[0] != '_' &&
                                                 group->fields[group->ends[end]].values.kinds & 1u << WK_CELL_NUMBER;
            }
    }
    return SLUICE_OK;
}
