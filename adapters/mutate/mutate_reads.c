/*
 * What a mutation read and what it changed, as hashes of its objects (adapters/common/commit.h).
 *
 * | for                                  | it reads                     |
 * |--------------------------------------|------------------------------|
 * | what is deleted, what is asserted    | OBJECT, which ends a write   |
 * | a property that is set by an update  | PROPERTY, which ends a write |
 * | a key that was not there             | KEY_ABSENT                   |
 * | a row that was looked at, or written | ROW                          |
 * | a deleted node, a detached one       | EDGES_EMPTY                  |
 * | the endpoints of a new edge          | KEY_PRESENT; COUNT           |
 * | a unique tuple that is set           | UNIQUE_ABSENT                |
 */
#include "adapters/common/record_limits.h"
#include "adapters/mutate/mutate_job.h"

typedef enum choice { /* of objects */
                      READS_OBJECT,
                      READS_PROPERTY,
                      READS_ABSENT,
                      READS_ROW,
                      READS_EDGES,
                      INSERTED_KEY,
                      DELETED,
                      REPLACED,
                      UPDATED,
                      NEW_EDGE,
                      NEEDS_NODE /* an edge that a record inserted, at a node that is not new */
} choice;

static inline bool is_chosen(const mut_object *object, choice which, uint32_t column)
{
    const bool inserted = object->exists && !object->existed, deleted = object->existed && !object->exists;
    switch (which) {
    case READS_OBJECT:
        return object->reads_object;
    case READS_PROPERTY:
        return object->reads_property[column];
    case READS_ABSENT:
        return object->reads_absent;
    case READS_ROW:
        return object->reads_row;
    case READS_EDGES:
        return object->reads_edges || (deleted && !object->type->def->edge);
    case INSERTED_KEY:
        return inserted && object->named && object->type->key_count > 0;
    case DELETED:
        return deleted;
    case REPLACED:
        return object->changed && object->replaced;
    case UPDATED:
        return object->changed && !object->replaced && mut_differs(object, column);
    case NEW_EDGE:
        return inserted;
    case NEEDS_NODE:
        if (object->ends[column])
            return object->ends[column]->existed || object->ends[column]->is_assumed;
        return inserted || (object->exists && object->replaced);
    }
    return false;
}

static uint64_t end_hash(const mut_object *edge, uint32_t end)
{
    st_column values;
    const st_column *key = &values;
    if (edge->ends[end])
        return edge->ends[end]->hash;
    st_builder_view(edge->type->pool[end], &values);
    return st_key_hash_row(&key, 1, edge->values[end]);
}

typedef struct collector {
    mut_job *job;
    mut_type *type;
    mut_hashes hashes; /* has room for one of each object */
} collector;

/* The hashes at hand. Those of batches are sorted when they have been put together. */
static ad_keys keys_of(const collector *all, st_run_use use)
{
    return (ad_keys){.type = all->type->def,
                     .use = use,
                     .listed_max = AD_LISTED_MAX,
                     .hashes = all->hashes.items,
                     .hash_count = all->hashes.count,
                     .unsorted = all->job->detachments != NULL};
}

/* The keys of the chosen objects, or for edges their endpoint `column`. Valid until the next call. */
static inline ad_keys choose(collector *all, choice which, uint32_t column)
{
    const mut_type *type = all->type;
    const bool of_ends = which == NEW_EDGE || which == NEEDS_NODE;
    all->hashes.count = 0;
    for (mut_object *const *object = type->objects; object < type->objects + type->object_count; object++)
        if (is_chosen(*object, which, column))
            all->hashes.items[all->hashes.count++] = of_ends ? end_hash(*object, column) : (*object)->hash;
    ad_keys keys = keys_of(all, !of_ends ? ST_RUN_KEY : column == 0 ? ST_RUN_FROM : ST_RUN_TO);
    if (which == READS_PROPERTY || which == UPDATED)
        keys.property = type->def->properties[column - type->ends].id;
    return keys;
}

static sluice_status add_read(collector *all, co_read_kind kind, choice which, uint32_t column, sluice_error *err)
{
    const ad_keys keys = choose(all, which, column);
    return keys.hash_count > 0 ? ad_commit_read(all->job->write, kind, &keys, err) : SLUICE_OK;
}

static sluice_status add_change(collector *all, ad_verb verb, choice which, uint32_t column, sluice_error *err)
{
    const ad_keys keys = choose(all, which, column);
    return keys.hash_count > 0 ? ad_commit_change(all->job->write, verb, &keys, err) : SLUICE_OK;
}

static sluice_status add_tuples(collector *all, const st_unique *unique, bool freed, sluice_error *err)
{
    co_write *write = all->job->write;
    all->hashes.count = 0;
    PF_TRY(mut_tuple_hashes(all->job, all->type, unique, freed, &all->hashes, err));
    ad_keys keys = keys_of(all, ST_RUN_UNIQUE);
    keys.unique = unique->id;
    return freed || unique->lookup ? ad_commit_change(write, freed ? AD_REMOVE : AD_ADD, &keys, err)
                                   : ad_commit_claim(write, &keys, err);
}

static sluice_status add_ending_reads(collector *all, sluice_error *err)
{
    PF_TRY(add_read(all, CO_READ_OBJECT, READS_OBJECT, 0, err));
    for (uint32_t i = all->type->ends; i < all->type->count; i++)
        PF_TRY(add_read(all, CO_READ_PROPERTY, READS_PROPERTY, i, err));
    return SLUICE_OK;
}

static sluice_status add_other_sets(collector *all, sluice_error *err)
{
    const mut_type *type = all->type;
    PF_TRY(add_read(all, CO_READ_KEY_ABSENT, READS_ABSENT, 0, err));
    PF_TRY(add_read(all, CO_READ_ROW, READS_ROW, 0, err));
    PF_TRY(add_read(all, CO_READ_EDGES_EMPTY, READS_EDGES, 0, err));
    PF_TRY(add_change(all, AD_ADD, INSERTED_KEY, 0, err));
    PF_TRY(add_change(all, AD_REMOVE, DELETED, 0, err));
    PF_TRY(add_change(all, AD_UPDATE, REPLACED, 0, err));
    for (uint32_t i = type->ends; i < type->count; i++)
        PF_TRY(add_change(all, AD_UPDATE, UPDATED, i, err));
    for (uint32_t end = 0; end < type->ends; end++) {
        PF_TRY(add_read(all, CO_READ_KEY_PRESENT, NEEDS_NODE, end, err));
        if ((end == 0 ? type->def->max_out : type->def->max_in) != ST_NO_LIMIT)
            PF_TRY(add_read(all, CO_READ_COUNT, NEW_EDGE, end, err));
        PF_TRY(add_change(all, AD_ADD, NEW_EDGE, end, err));
    }
    for (uint32_t i = 0; i < type->def->unique_count; i++) {
        PF_TRY(add_tuples(all, &type->def->uniques[i], false, err));
        PF_TRY(add_tuples(all, &type->def->uniques[i], true, err));
    }
    return SLUICE_OK;
}

static sluice_status each_type(collector *all, sluice_status (*add)(collector *, sluice_error *), sluice_error *err)
{
    for (all->type = NULL; mut_next_used(all->job, &all->type);) {
        all->hashes.count = 0;
        PF_TRY(PF_ARRAY_RESERVE(&all->hashes, all->type->object_count, err));
        if (all->type->object_count > 0)
            PF_TRY(add(all, err));
    }
    return SLUICE_OK;
}

sluice_status mut_add_sets(mut_job *job, sluice_error *err)
{
    collector all = {.job = job};
    sluice_status status = each_type(&all, add_ending_reads, err);
    if (status == SLUICE_OK)
        status = each_type(&all, add_other_sets, err);
    free(all.hashes.items);
    return status;
}

/* Shared gates of everything that is written or was asked about. */
sluice_status mut_add_gates(mut_job *job, sluice_error *err)
{
    PF_TRY(ad_gate_branch(job->write, err));
    for (mut_type *type = NULL; mut_next_used(job, &type);)
        if (type->probed || type->object_count > 0)
            PF_TRY(ad_gate_table(job->write, type->def->table, false, err));
    return SLUICE_OK;
}
