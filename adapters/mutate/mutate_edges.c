/*
 * Edges and their ends: ends of inserted edges exist, deleted nodes leave no edge behind, counts keep their limits.
 *
 * The edges of a node are those of the base, found by the ends, and those that the file has inserted, which hang on the
 * node's object. All checks are on the net effect; an edge's fault belongs to the record that inserted it, a node's to
 * the one that deleted it.
 *
 * Beyond the first OBJECT_EDGES, detached edges get no objects: they are a set of places, which one scan can find for
 * many nodes. An edge that a later record names gets its object then, already deleted. Likewise the ends
 * of further inserted edges are checked by one join with the base, and get objects only if a record names them too.
 */
#include "adapters/common/deletes.h"
#include "adapters/mutate/mutate_job.h"
#include "platform/check.h"
#include "store/read/semi_join.h"
#include <stdlib.h>

#define KEY_ROOM     160
#define OBJECT_EDGES 4096u
#define LOOKUP_ROWS  16u /* scanning so many costs about as much as a lookup in one fragment */

static mut_type *end_type(mut_job *job, const mut_type *edge, uint32_t end)
{
    return &job->types[end == 0 ? edge->def->from : edge->def->to];
}

/* SLUICE_TEST_BULK=1 in builds with failpoints: none. */
static uint64_t object_edges(void)
{
#if SLUICE_FAILPOINTS
    if (getenv("SLUICE_TEST_BULK"))
        return 0;
#endif
    return OBJECT_EDGES;
}

/* ---- the ends of inserted edges ---- */

static sluice_status join_ends(mut_job *job, mut_object *edge, sluice_error *err)
{
    mut_type *type = edge->type;
    for (uint32_t end = 0; end < 2; end++) {
        st_column view;
        if (edge->ends[end]) /* it was here before and comes back */
            continue;
        st_builder_view(type->pool[end], &view);
        PF_TRY(mut_of_end(job, end_type(job, type, end), &view, edge->values[end], &edge->ends[end], err));
        mut_object *node = edge->ends[end];
        if (end == 1 && node == edge->ends[0]) /* a loop hangs on its node once */
            continue;
        edge->next[end] = node->edges;
        node->edges = edge;
    }
    return SLUICE_OK;
}

sluice_status mut_join_ends(mut_job *job, mut_object *edge, sluice_error *err)
{
    const st_type_def *def = edge->type->def;
    if (job->joined++ < object_edges() || edge->existed || def->max_out != ST_NO_LIMIT || def->max_in != ST_NO_LIMIT)
        return join_ends(job, edge, err);
    return pf_buffer_append(&edge->type->unjoined, &edge, sizeof(mut_object *), err);
}

static sluice_status join_all(mut_job *job, mut_type *type, sluice_error *err)
{
    mut_object *const *edges = (void *)type->unjoined.data;
    for (size_t i = 0; i < type->unjoined.length / sizeof(mut_object *); i++)
        PF_TRY(join_ends(job, edges[i], err));
    type->unjoined.length = 0;
    return SLUICE_OK;
}

static sluice_status drop_found(void *context, st_key_set *keys, uint32_t part, uint32_t parts, sluice_error *err)
{
    (void)part, (void)parts;
    return st_key_set_filter(keys, context, false, err);
}

/* Joins those unjoined edges whose node at this end is missing from the base, or is named by a record. */
static sluice_status join_doubtful(mut_job *job, mut_type *type, uint32_t end, sluice_error *err)
{
    mut_type *node = end_type(job, type, end);
    mut_object *const *edges = (void *)type->unjoined.data;
    uint32_t count = (uint32_t)(type->unjoined.length / sizeof(mut_object *));
    st_column values;
    const st_column *key = &values;
    st_table_reader *reader = NULL;
    st_row_set *missing = NULL;
    sluice_status status;
    PF_TRY(mut_reader(job, node, &reader, err));
    if (st_join_looks_up(count, &(st_join_side){.reader = reader}))
        return join_all(job, type, err);
    st_builder_view(type->pool[end], &values);
    uint64_t *hashes = malloc(values.length * sizeof *hashes + count * sizeof(uint32_t));
    if (!hashes)
        return pf_fail_memory(err);
    st_key_batch sought = {&key, 1, hashes, (uint32_t *)(hashes + values.length), count};
    st_key_hash_rows(&key, 1, values.length, hashes);
    for (uint32_t i = 0; i < count; i++)
        sought.rows[i] = (uint32_t)edges[i]->values[end];
    const st_hash_walk nodes = {
        .reader = reader, .columns = node->key_columns, .column_count = node->key_count, .watch = job->watch};
    PF_GOTO(status, done, st_key_ranges(nodes, drop_found, &sought, err));
    PF_GOTO(status, done, st_row_set_new(&missing, err));
    PF_GOTO(status, done, st_row_set_add_selected(missing, NULL, 0, &sought, err));
    for (uint32_t i = 0; i < count; i++)
        if (st_row_set_contains(missing, edges[i]->values[end]) || mut_may_know(node, hashes[edges[i]->values[end]]))
            PF_GOTO(status, done, join_ends(job, edges[i], err));
done:
    st_row_set_free(missing);
    free(hashes);
    return status;
}

static mut_object *next_edge(const mut_object *node, const mut_object *edge)
{
    return edge->ends[0] == node ? edge->next[0] : edge->next[1];
}

/* ---- the edges of a node in the base ---- */

typedef sluice_status base_edge_fn(mut_job *job, mut_object *edge, void *context, sluice_error *err);

typedef struct walking {
    mut_job *job;
    mut_type *type;
    base_edge_fn *each; /* NULL: the edges are detached */
    void *context;
    st_key_set *nodes; /* of a scan */
} walking;

static void take_away(mut_job *job, mut_object *edge)
{
    if (!edge->exists)
        return;
    edge->exists = false;
    edge->replaced = edge->existed;
    edge->detached = true;
    edge->record = job->record;
}

bool mut_is_detached(const mut_type *type, uint32_t fragment, uint64_t position)
{
    uint64_t place = ST_PLACE(fragment, position);
    return st_row_set_contains(type->detached, place) && !st_row_set_contains(type->loaded, place);
}

static sluice_status detach_row(mut_job *job, mut_type *type, uint32_t fragment, uint64_t position, sluice_error *err)
{
    mut_object *edge = NULL;
    if (job->detached++ >= object_edges() && !st_row_set_contains(type->loaded, ST_PLACE(fragment, position))) {
        if (!type->detached)
            PF_TRY(st_row_set_new(&type->detached, err));
        return st_row_set_add(type->detached, ST_PLACE(fragment, position), err);
    }
    PF_TRY(mut_of_row(job, type, fragment, position, &edge, err));
    edge->reads_row = true; /* whoever deletes it as well must not be met */
    take_away(job, edge);
    return SLUICE_OK;
}

static sluice_status meet(void *context, uint32_t fragment, uint64_t position, bool *stop, sluice_error *err)
{
    walking *walk = context;
    mut_object *edge = NULL;
    (void)stop;
    if (!walk->each)
        return detach_row(walk->job, walk->type, fragment, position, err);
    if (mut_is_detached(walk->type, fragment, position))
        return SLUICE_OK;
    PF_TRY(mut_of_row(walk->job, walk->type, fragment, position, &edge, err));
    return walk->each(walk->job, edge, walk->context, err);
}

/* Each edge of one type that the base has at this end of the node. */
static sluice_status walk_end(mut_job *job, mut_object *node, mut_type *type, uint32_t end, base_edge_fn *each,
                              void *context, sluice_error *err)
{
    st_table_reader *reader = NULL;
    st_column members[ST_KEY_MEMBERS_MAX], view;
    const st_column *columns[1] = {&view};
    walking walk = {.job = job, .type = type, .each = each, .context = context};
    PF_TRY(mut_reader(job, type, &reader, err));
    mut_end_view(node->type, members, &view);
    return st_table_each_match(reader, end == 0 ? ST_RUN_FROM : ST_RUN_TO, 0, columns, 1, node->key, meet, &walk, err);
}

static sluice_status walk_edges(mut_job *job, mut_object *node, base_edge_fn *each, void *context, sluice_error *err)
{
    for (uint32_t i = 0; i < job->type_count; i++) {
        mut_type *type = &job->types[i];
        for (uint32_t end = 0; end < 2 && type->def->edge; end++)
            if (end_type(job, type, end) == node->type)
                PF_TRY(walk_end(job, node, type, end, each, context, err));
    }
    return SLUICE_OK;
}

/* ---- detach ---- */

sluice_status mut_detach(mut_job *job, mut_object *node, sluice_error *err)
{
    for (mut_type *type = job->types; job->joined > object_edges() && type < job->types + job->type_count; type++)
        if (type->def->edge && (end_type(job, type, 0) == node->type || end_type(job, type, 1) == node->type))
            PF_TRY(join_all(job, type, err));
    for (mut_object *edge = node->edges; edge; edge = next_edge(node, edge))
        take_away(job, edge);
    if (!node->existed)
        return SLUICE_OK;
    node->reads_edges = true; /* also when the node comes back: an edge that came meanwhile would have gone */
    if (job->detached < object_edges())
        return walk_edges(job, node, NULL, NULL, err);
    return pf_buffer_append(&node->type->detaching, &node, sizeof(mut_object *), err);
}

static sluice_status detach_batch(void *context, uint32_t fragment, uint64_t first, st_key_batch *batch,
                                  sluice_error *err)
{
    const walking *walk = context;
    PF_TRY(st_key_set_filter(walk->nodes, batch, true, err));
    for (uint32_t i = 0; i < batch->count; i++)
        PF_TRY(detach_row(walk->job, walk->type, fragment, first + batch->rows[i], err));
    return SLUICE_OK;
}

static sluice_status add_keys(mut_object *const *nodes, uint32_t count, st_key_set *keys, sluice_error *err)
{
    const mut_type *type = nodes[0]->type;
    st_column storage[ST_RUN_COLUMNS_MAX];
    const st_column *columns[ST_RUN_COLUMNS_MAX];
    uint64_t *hashes = malloc(st_builder_length(type->keys[0]) * sizeof *hashes);
    uint32_t *rows = malloc(count * sizeof *rows);
    sluice_status status = hashes && rows ? SLUICE_OK : pf_fail_memory(err);
    mut_key_views(type, storage, columns);
    for (uint32_t i = 0; i < count && status == SLUICE_OK; i++) {
        rows[i] = (uint32_t)nodes[i]->key;
        hashes[rows[i]] = nodes[i]->hash;
    }
    if (status == SLUICE_OK)
        status = st_key_set_add(keys, &(st_key_batch){columns, type->key_members, hashes, rows, count}, err);
    free(hashes);
    free(rows);
    return status;
}

/* `keys`: those of the nodes, once a scan has needed them. */
static sluice_status detach_end(mut_job *job, mut_type *type, uint32_t end, st_key_set *keys, sluice_error *err)
{
    const pf_buffer *detaching = &end_type(job, type, end)->detaching;
    mut_object *const *nodes = (void *)detaching->data;
    uint32_t count = (uint32_t)(detaching->length / sizeof(mut_object *));
    walking walk = {.job = job, .type = type, .nodes = keys};
    st_hash_walk scan = {
        .columns = &end, .column_count = 1, .parts = 1, .batch = detach_batch, .context = &walk, .watch = job->watch};
    PF_TRY(mut_reader(job, type, &scan.reader, err));
    const st_table_entry *entry = st_view_table(st_snapshot_view(job->write->base), type->def->table);
    if (entry && (uint64_t)count * st_table_reader_fragments(scan.reader) * LOOKUP_ROWS >= entry->rows) {
        if (keys->count == 0)
            PF_TRY(add_keys(nodes, count, keys, err));
        return st_hash_rows(&scan, err);
    }
    for (uint32_t i = 0; i < count; i++)
        PF_TRY(walk_end(job, nodes[i], type, end, NULL, NULL, err));
    return SLUICE_OK;
}

sluice_status mut_detach_now(mut_job *job, sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    for (mut_type *node = job->types; node < job->types + job->type_count; node++) {
        st_key_set keys = {0};
        for (uint32_t i = 0; i < job->type_count && node->detaching.length > 0; i++)
            for (uint32_t end = 0; end < job->types[i].ends && status == SLUICE_OK; end++)
                if (end_type(job, &job->types[i], end) == node)
                    status = detach_end(job, &job->types[i], end, &keys, err);
        st_key_set_free(&keys);
        node->detaching.length = 0;
    }
    return status;
}

sluice_status mut_settle_detached(mut_job *job, sluice_error *err)
{
    for (mut_type *type = job->types; type < job->types + job->type_count; type++) {
        if (!type->detached)
            continue;
        if (type->loaded)
            PF_TRY(st_row_set_remove_set(type->detached, type->loaded, err));
        job->deleted += st_row_set_count(type->detached);
        job->stages = true;
        PF_TRY(st_row_set_new(&type->deleted_ids, err));
        PF_TRY(ad_row_ids(type->reader, type->detached, type->deleted_ids, err));
    }
    return SLUICE_OK;
}

/* ---- restrict ---- */

static sluice_status refuse_edge(mut_job *job, mut_object *edge, void *context, sluice_error *err)
{
    const mut_object *node = context;
    char key[KEY_ROOM];
    (void)err;
    if (!edge->exists)
        return SLUICE_OK;
    mut_key_text(node, key, sizeof key);
    mut_fault(job, node->record, SLUICE_CONSTRAINT_ENDPOINT, "%s %s still has edges of type %s", node->type->def->name,
              key, edge->type->def->name);
    mut_hint(job, "\"detach\": true deletes them with it");
    return SLUICE_OK;
}

static bool has_returned_edges(const mut_job *job)
{
    for (const mut_type *type = job->types; type < job->types + job->type_count; type++)
        for (uint32_t i = 0; type->def->edge && i < type->object_count; i++)
            if (type->objects[i]->replaced && type->objects[i]->exists)
                return true;
    return false;
}

/* A detached node has no edge of the base left, unless one was inserted again (`returned`). */
static sluice_status check_deleted(mut_job *job, mut_type *type, bool returned, sluice_error *err)
{
    uint32_t count = type->object_count; /* edges that are met are of other types */
    for (uint32_t i = 0; i < count; i++) {
        mut_object *node = type->objects[i];
        if (node->existed && !node->exists && (returned || !node->reads_edges))
            PF_TRY(walk_edges(job, node, refuse_edge, node, err));
    }
    return SLUICE_OK;
}

/* ---- missing ends ---- */

static bool is_inserted(const mut_object *object)
{
    return object->exists && !object->existed;
}

static void check_inserted(mut_job *job, const mut_object *edge)
{
    char key[KEY_ROOM];
    for (uint32_t end = 0; end < 2; end++) {
        const mut_object *node = edge->ends[end];
        if (!node || node->exists)
            continue;
        mut_key_text(node, key, sizeof key);
        mut_fault(job, edge->record, SLUICE_CONSTRAINT_ENDPOINT, "column %s: there is no %s %s",
                  edge->type->specs[end].name, node->type->def->name, key);
        mut_hint(job, "insert it first, or in the same file");
    }
}

/* ---- cardinality ---- */

static sluice_status count_edge(mut_job *job, mut_object *edge, void *context, sluice_error *err)
{
    mut_object *node = context;
    (void)job;
    (void)err;
    node->count += edge->exists;
    return SLUICE_OK;
}

static sluice_status check_count(mut_job *job, mut_object *edge, uint32_t end, uint64_t most, sluice_error *err)
{
    mut_object *node = edge->ends[end];
    char key[KEY_ROOM];
    if (node->stamp != job->stamp) {
        node->stamp = job->stamp;
        node->count = 0;
        if (node->existed)
            PF_TRY(walk_end(job, node, edge->type, end, count_edge, node, err));
    }
    if (++node->count <= most)
        return SLUICE_OK;
    mut_key_text(node, key, sizeof key);
    mut_fault(job, edge->record, SLUICE_CONSTRAINT_CARDINALITY, "column %s: %s %s has more than %llu edges of type %s",
              edge->type->specs[end].name, node->type->def->name, key, (unsigned long long)most, edge->type->def->name);
    return SLUICE_OK;
}

static sluice_status check_counts(mut_job *job, mut_type *type, uint32_t end, uint64_t most, sluice_error *err)
{
    job->stamp++;
    if (most == ST_NO_LIMIT)
        return SLUICE_OK;
    for (uint32_t i = 0, count = type->object_count; i < count; i++)
        if (is_inserted(type->objects[i]))
            PF_TRY(check_count(job, type->objects[i], end, most, err));
    return SLUICE_OK;
}

sluice_status mut_check_ends(mut_job *job, sluice_error *err)
{
    PF_TRY(mut_detach_now(job, err));
    for (mut_type *type = job->types; job->joined > object_edges() && type < job->types + job->type_count; type++)
        for (uint32_t end = 0; end < 2 && type->unjoined.length > 0; end++)
            PF_TRY(join_doubtful(job, type, end, err));
    bool returned = has_returned_edges(job);
    for (uint32_t i = 0; i < job->type_count; i++) {
        mut_type *type = &job->types[i];
        if (!type->def->edge) {
            PF_TRY(check_deleted(job, type, returned, err));
            continue;
        }
        for (uint32_t k = 0; k < type->object_count; k++)
            if (is_inserted(type->objects[k]))
                check_inserted(job, type->objects[k]);
        PF_TRY(check_counts(job, type, 0, type->def->max_out, err));
        PF_TRY(check_counts(job, type, 1, type->def->max_in, err));
    }
    return SLUICE_OK;
}
