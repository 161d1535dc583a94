/*
 * Edges and their ends: ends of inserted edges exist, deleted nodes leave no edge behind, counts keep their limits.
 *
 * The edges of a node are those of the base, found by the ends, and those that the file has inserted, which hang on the
 * node's object. All checks are on the net effect; an edge's fault belongs to the record that inserted it, a node's to
 * the one that deleted it.
 *
 * A batch has objects of one type only. One of nodes notes which it detaches, and when; one of edges looks those notes
 * up. Edges that no record names, and all checks, are left to mutate_joins.c.
 */
#include "adapters/mutate/mutate_job.h"
#include "platform/check.h"
#include "store/fragment/key_set.h"
#include "store/read/empty_snapshot.h"
#include <stdlib.h>

/* ---- the ends of inserted edges ---- */

sluice_status mut_join_ends(mut_job *job, mut_object *edge, sluice_error *err)
{
    mut_type *type = edge->type;
    for (uint32_t end = 0; end < 2 && !job->detachments; end++) {
        st_column view;
        if (edge->ends[end]) /* it was here before and comes back */
            continue;
        st_builder_view(type->pool[end], &view);
        PF_TRY(mut_of_end(job, mut_end_type(job, type, end), &view, edge->values[end], &edge->ends[end], err));
        mut_object *node = edge->ends[end];
        if (end == 1 && node == edge->ends[0]) /* a loop hangs on its node once */
            continue;
        edge->next[end] = node->edges;
        node->edges = edge;
    }
    return SLUICE_OK;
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
    base_edge_fn *each;
    void *context;
} walking;

static sluice_status meet(void *context, uint32_t fragment, uint64_t position, bool *stop, sluice_error *err)
{
    walking *walk = context;
    mut_object *edge = NULL;
    PF_TRY(mut_of_row(walk->job, walk->type, fragment, position, &edge, err));
    PF_TRY(walk->each(walk->job, edge, walk->context, err));
    *stop = mut_is_outgrown(walk->job);
    return SLUICE_OK;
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
            if (mut_end_type(job, type, end) == node->type)
                PF_TRY(walk_end(job, node, type, end, each, context, err));
    }
    return SLUICE_OK;
}

/* ---- detach ---- */

static void take_away(mut_object *edge)
{
    edge->reads_row = edge->reads_row || edge->existed; /* whoever deletes it as well must not be met */
    edge->replaced = edge->existed;
    edge->exists = false;
}

static sluice_status detach_edge(mut_job *job, mut_object *edge, void *context, sluice_error *err)
{
    (void)context, (void)err;
    job->met++;
    take_away(edge);
    return SLUICE_OK;
}

static sluice_status note_detachment(mut_job *job, const mut_object *node, sluice_error *err)
{
    st_column storage[ST_RUN_COLUMNS_MAX];
    const st_column *key[ST_RUN_COLUMNS_MAX];
    uint8_t bytes[ST_KEY_BYTES_MAX];
    mut_key_views(node->type, storage, key);
    const mut_detachment note = {node->hash, job->record,
                                 (uint32_t)st_key_bytes(key, node->type->key_members, node->key, bytes, sizeof bytes)};
    PF_ALWAYS(note.length <= sizeof bytes);
    PF_TRY(pf_buffer_append(&job->detached, &note, sizeof note, err));
    return pf_buffer_append(&job->detached, bytes, note.length, err);
}

sluice_status mut_detach(mut_job *job, mut_object *node, sluice_error *err)
{
    node->reads_edges = node->existed; /* also when the node comes back: an edge that came meanwhile would have gone */
    if (job->detachments)
        return note_detachment(job, node, err);
    for (mut_object *edge = node->edges; edge; edge = next_edge(node, edge))
        take_away(edge);
    return node->existed ? walk_edges(job, node, detach_edge, NULL, err) : SLUICE_OK;
}

/* Did a record between `after` and `before` detach the node that this endpoint names? */
static bool was_detached(const mut_detachments *all, const st_column *end, uint64_t row, uint32_t after,
                         uint32_t before)
{
    const st_run_entry *entries = (const void *)all->entries.data;
    const size_t count = all->entries.length / sizeof *entries;
    const uint64_t hash = count > 0 ? st_key_hash_row(&end, 1, row) : 0;
    size_t low = 0;
    for (size_t high = count; low < high;) {
        size_t middle = low + (high - low) / 2;
        if (entries[middle].hash != hash ? entries[middle].hash < hash : entries[middle].position >> 32 <= after)
            low = middle + 1;
        else
            high = middle;
    }
    for (; low < count && entries[low].hash == hash && entries[low].position >> 32 < before; low++) {
        const uint8_t *stored = all->keys.data + (uint32_t)entries[low].position;
        uint8_t bytes[ST_KEY_BYTES_MAX];
        mut_detachment note;
        memcpy(&note, stored, sizeof note);
        if (st_key_bytes(&end, 1, row, bytes, sizeof bytes) == note.length &&
            memcmp(bytes, stored + sizeof note, note.length) == 0)
            return true;
    }
    return false;
}

void mut_catch_up(mut_job *job, mut_object *edge, uint32_t record)
{
    for (uint32_t end = 0; end < 2 && edge->exists; end++) {
        st_column view;
        st_builder_view(edge->type->pool[end], &view);
        if (was_detached(&job->detachments[mut_end_type(job, edge->type, end) - job->types], &view, edge->values[end],
                         edge->seen, record))
            take_away(edge);
    }
    edge->seen = record;
}

/* ---- restrict ---- */

void mut_fault_attached(mut_job *job, uint32_t record, const mut_type *node, const char *key, const mut_type *edge)
{
    mut_fault(job, record, SLUICE_CONSTRAINT_ENDPOINT, "%s %s still has edges of type %s", node->def->name, key,
              edge->def->name);
    mut_hint(job, "\"detach\": true deletes them with it");
}

static sluice_status refuse_edge(mut_job *job, mut_object *edge, void *context, sluice_error *err)
{
    const mut_object *node = context;
    char key[MUT_KEY_ROOM];
    (void)err;
    job->met++;
    if (!edge->exists)
        return SLUICE_OK;
    mut_key_text(node, key);
    mut_fault_attached(job, node->record, node->type, key, edge->type);
    return SLUICE_OK;
}

static bool has_returned_edges(const mut_job *job)
{
    for (mut_type *type = NULL; mut_next_used(job, &type);)
        for (uint32_t i = 0; type->def->edge && i < type->object_count; i++)
            if (type->objects[i]->replaced && type->objects[i]->exists)
                return true;
    return false;
}

/* A detached node has no edge of the base left, unless one was inserted again (`returned`). */
static sluice_status check_deleted(mut_job *job, mut_type *type, bool returned, sluice_error *err)
{
    uint32_t count = type->object_count; /* edges that are met are of other types */
    for (uint32_t i = 0; i < count && !mut_is_outgrown(job); i++) {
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

void mut_fault_endpoint(mut_job *job, uint32_t record, const mut_type *edge, uint32_t end, const char *key)
{
    mut_fault(job, record, SLUICE_CONSTRAINT_ENDPOINT, "column %s: there is no %s %s", edge->specs[end].name,
              mut_end_type(job, edge, end)->def->name, key);
    mut_hint(job, "insert it first, or in the same file");
    mut_hint_at_unique(job, mut_end_type(job, edge, end)->def, key);
}

static void check_inserted(mut_job *job, const mut_object *edge)
{
    char key[MUT_KEY_ROOM];
    for (uint32_t end = 0; end < 2; end++) {
        mut_object *node = edge->ends[end];
        node->is_assumed = node->record == 0 && st_snapshot_is_empty(job->write->base);
        if (node->exists || node->is_assumed)
            continue;
        mut_key_text(node, key);
        mut_fault_endpoint(job, edge->record, edge->type, end, key);
    }
}

/* ---- cardinality ---- */

void mut_fault_cardinality(mut_job *job, uint32_t record, const mut_type *edge, uint32_t end, const char *key)
{
    mut_fault(job, record, SLUICE_CONSTRAINT_CARDINALITY, "column %s: %s %s has more than %llu edges of type %s",
              edge->specs[end].name, mut_end_type(job, edge, end)->def->name, key,
              (unsigned long long)(end == 0 ? edge->def->max_out : edge->def->max_in), edge->def->name);
}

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
    char key[MUT_KEY_ROOM];
    if (node->stamp != job->stamp) {
        node->stamp = job->stamp;
        node->count = 0;
        if (node->existed)
            PF_TRY(walk_end(job, node, edge->type, end, count_edge, node, err));
    }
    if (++node->count <= most)
        return SLUICE_OK;
    mut_key_text(node, key);
    mut_fault_cardinality(job, edge->record, edge->type, end, key);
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
    bool returned = has_returned_edges(job);
    for (mut_type *type = NULL; mut_next_used(job, &type);) {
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
