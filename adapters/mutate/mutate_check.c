/*
 * The rules, on the net effect: null, checks of values, unique tuples, ends and counts.
 *
 * A tuple may be taken that another object of the file gives up, by deletion or by another value: so two may swap.
 */
#include "adapters/common/schema_check.h"
#include "adapters/mutate/mutate_job.h"
#include "platform/check.h"
#include <stdlib.h>

/* ---- values ---- */

sluice_status mut_check_value(mut_job *job, const mut_type *type, uint32_t column, uint64_t row, uint32_t record,
                              sluice_error *err)
{
    const char *name = type->specs[column].name;
    wk_fault fault; /* filled by the check that fails */
    st_column view;
    if (mut_is_null(type, column, row)) {
        if (!type->specs[column].nullable)
            mut_fault(job, record, SLUICE_CONSTRAINT_NULL, "column %s: there is no value, and it may not be null",
                      name);
        return SLUICE_OK;
    }
    if (!type->checks[column].any)
        return SLUICE_OK;
    st_match_watch watch = {job->watch.step, job->watch.context, err, SLUICE_OK};
    wk_check check = type->checks[column];
    check.watch = &watch;
    st_builder_view(type->pool[column], &view);
    if (!wk_check_value(&check, name, &view, row, &fault) && watch.status == SLUICE_OK)
        mut_fault(job, record, fault.code, "%s", fault.text);
    return watch.status;
}

/* What a record changed: nothing, when all values are as they were. */
static sluice_status settle(mut_job *job, mut_object *object, sluice_error *err)
{
    const mut_type *type = object->type;
    for (uint32_t i = 0; i < type->count && object->exists; i++) {
        bool differs = !object->existed || mut_differs(object, i);
        object->changed = object->changed || (object->existed && differs);
        if (differs && i >= type->ends) /* endpoints were checked when they were read */
            PF_TRY(mut_check_value(job, type, i, object->values[i], object->records[i], err));
    }
    job->inserted += object->exists && !object->existed;
    job->deleted += !object->exists && object->existed;
    job->updated += object->changed;
    return SLUICE_OK;
}

/* ---- unique tuples ---- */

typedef struct tuple {
    uint64_t hash;
    uint64_t row; /* of the columns below */
    mut_object *object;
    uint32_t record;
} tuple;

typedef struct tuples {
    mut_job *job;
    mut_type *type;
    const st_unique *unique;
    st_column_builder *builders[ST_KEY_MEMBERS_MAX];
    st_column views[ST_KEY_MEMBERS_MAX];
    const st_column *columns[ST_KEY_MEMBERS_MAX];
    tuple *items;
    uint32_t count;
    const mut_object **by_row; /* objects of the base, by row id */
    uint32_t by_row_count;
    const tuple *asked;
} tuples;

static bool sets_tuple(const mut_object *object, const st_unique *unique)
{
    bool sets = object->exists && !object->existed;
    for (uint32_t i = 0; i < unique->count && object->exists && object->existed; i++) {
        uint32_t column = object->type->ends + unique->properties[i];
        sets = sets || !mut_same(object->type, column, object->values[column], object->base[column]);
    }
    return sets;
}

uint32_t mut_tuple_record(const mut_object *object, const st_unique *unique)
{
    uint32_t last = 0;
    for (uint32_t i = 0; i < unique->count; i++) {
        uint32_t record = object->records[object->type->ends + unique->properties[i]];
        last = record > last ? record : last;
    }
    return sets_tuple(object, unique) ? last : 0;
}

/* `values`: as they are now, or in the base. */
static sluice_status add_tuple(tuples *all, mut_object *object, const uint64_t *values, sluice_error *err)
{
    tuple *item = &all->items[all->count];
    *item = (tuple){.object = object, .row = all->count, .record = mut_tuple_record(object, all->unique)};
    for (uint32_t i = 0; i < all->unique->count; i++) {
        uint32_t column = all->type->ends + all->unique->properties[i];
        if (mut_is_null(all->type, column, values[column])) /* never collides */
            return SLUICE_OK;
    }
    for (uint32_t i = 0; i < all->unique->count; i++) {
        uint32_t column = all->type->ends + all->unique->properties[i];
        st_column from;
        st_builder_view(all->type->pool[column], &from);
        PF_TRY(st_append_from(all->builders[i], &from, values[column], err));
    }
    all->count++;
    return SLUICE_OK;
}

static int by_hash(const void *a, const void *b)
{
    const tuple *left = a, *right = b;
    if (left->hash != right->hash)
        return left->hash < right->hash ? -1 : 1;
    return (left->record > right->record) - (left->record < right->record);
}

static int by_row(const void *a, const void *b)
{
    const mut_object *left = *(const mut_object *const *)a, *right = *(const mut_object *const *)b;
    return (left->row_id > right->row_id) - (left->row_id < right->row_id);
}

void mut_fault_unique(mut_job *job, uint32_t record, const mut_type *type, const st_unique *unique, const char *value,
                      uint32_t other)
{
    const char *name = type->def->properties[unique->properties[0]].name;
    char names[MUT_KEY_ROOM];
    co_unique_names(type->def, unique, names, sizeof names);
    if (mut_is_typed(job->text)) /* no line shows the type and the value */
        mut_fault(job, record, SLUICE_CONSTRAINT_UNIQUE, "%s.%s must be unique, but another %s has the value %s",
                  type->def->name, names, type->def->edge ? "relationship" : "node", value);
    else if (other && job->text->lines[other].number > 0)
        mut_fault(job, record, SLUICE_CONSTRAINT_UNIQUE, "column %s: line %u has the same unique value", name,
                  job->text->lines[other].number);
    else
        mut_fault(job, record, SLUICE_CONSTRAINT_UNIQUE, "column %s: the unique value is taken", name);
}

static void refuse_tuple(const tuples *all, const tuple *item, uint32_t other)
{
    char value[MUT_KEY_ROOM];
    mut_format_key(all->columns, all->unique->count, item->row, value);
    mut_fault_unique(all->job, item->record, all->type, all->unique, value, other);
}

/* A row of the base has the tuple: does it keep it? */
static sluice_status meet(void *context, uint32_t fragment, uint64_t position, bool *stop, sluice_error *err)
{
    tuples *all = context;
    mut_object wanted = {0};
    const mut_object *sought = &wanted, **found = NULL;
    PF_TRY(st_reader_row_id(all->type->reader, fragment, position, &wanted.row_id, err));
    if (all->by_row_count > 0)
        found = bsearch(&sought, all->by_row, all->by_row_count, sizeof(*all->by_row), by_row);
    if (found && (!(*found)->exists || sets_tuple(*found, all->unique)))
        return SLUICE_OK;
    refuse_tuple(all, all->asked, 0);
    *stop = true;
    return SLUICE_OK;
}

static void hash(tuples *all)
{
    for (uint32_t i = 0; i < all->unique->count; i++) {
        st_builder_view(all->builders[i], &all->views[i]);
        all->columns[i] = &all->views[i];
    }
    for (uint32_t i = 0; i < all->count; i++)
        all->items[i].hash = st_key_hash_row(all->columns, all->unique->count, all->items[i].row);
}

static sluice_status judge(tuples *all, sluice_error *err)
{
    st_table_reader *reader = NULL;
    PF_TRY(mut_reader(all->job, all->type, &reader, err));
    hash(all);
    qsort(all->by_row, all->by_row_count, sizeof(*all->by_row), by_row);
    qsort(all->items, all->count, sizeof(*all->items), by_hash);
    for (uint32_t i = 0; i < all->count; i++) {
        for (uint32_t k = i; k-- > 0 && all->items[k].hash == all->items[i].hash;)
            if (st_key_equal(all->columns, all->items[k].row, all->columns, all->items[i].row, all->unique->count)) {
                refuse_tuple(all, &all->items[i], all->items[k].record);
                break;
            }
        all->asked = &all->items[i];
        PF_TRY(st_table_each_match(reader, ST_RUN_UNIQUE, all->unique->id, all->columns, all->unique->count,
                                   all->items[i].row, meet, all, err));
    }
    return SLUICE_OK;
}

static sluice_status begin(tuples *all, sluice_error *err)
{
    all->items = calloc((size_t)all->type->object_count + 1, sizeof(*all->items));
    all->by_row = calloc((size_t)all->type->object_count + 1, sizeof(*all->by_row));
    if (!all->items || !all->by_row)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < all->unique->count; i++)
        PF_TRY(st_column_builder_new(&all->type->specs[all->type->ends + all->unique->properties[i]], &all->builders[i],
                                     err));
    return SLUICE_OK;
}

static void end(tuples *all)
{
    for (uint32_t i = 0; i < all->unique->count; i++)
        st_column_builder_free(all->builders[i]);
    free(all->items);
    free(all->by_row);
}

static sluice_status check_unique(mut_job *job, mut_type *type, const st_unique *unique, sluice_error *err)
{
    tuples all = {.job = job, .type = type, .unique = unique};
    sluice_status status;
    PF_ASSERT(unique->count <= ST_KEY_MEMBERS_MAX);
    PF_GOTO(status, done, begin(&all, err));
    for (uint32_t i = 0; i < type->object_count; i++) {
        mut_object *object = type->objects[i];
        if (object->existed)
            all.by_row[all.by_row_count++] = object;
        if (sets_tuple(object, unique))
            PF_GOTO(status, done, add_tuple(&all, object, object->values, err));
    }
    if (all.count > 0)
        status = judge(&all, err);
done:
    end(&all);
    return status;
}

sluice_status mut_tuple_hashes(mut_job *job, mut_type *type, const st_unique *unique, bool freed, mut_hashes *hashes,
                               sluice_error *err)
{
    tuples all = {.job = job, .type = type, .unique = unique};
    sluice_status status;
    PF_GOTO(status, done, begin(&all, err));
    for (uint32_t i = 0; i < type->object_count; i++) {
        mut_object *object = type->objects[i];
        bool gives_up = object->existed && (!object->exists || sets_tuple(object, unique));
        if (freed ? gives_up : sets_tuple(object, unique))
            PF_GOTO(status, done, add_tuple(&all, object, freed ? object->base : object->values, err));
    }
    hash(&all);
    for (uint32_t i = 0; i < all.count && status == SLUICE_OK; i++)
        status = PF_ARRAY_PUSH(hashes, err, all.items[i].hash);
done:
    end(&all);
    return status;
}

sluice_status mut_check(mut_job *job, sluice_error *err)
{
    if (!job->detachments)
        PF_TRY(mut_check_ends(job, err)); /* first: it may meet more objects */
    for (mut_type *type = NULL; mut_next_used(job, &type);) {
        for (uint32_t k = 0; k < type->object_count; k++) {
            PF_TRY(settle(job, type->objects[k], err));
            if ((k + 1) % ST_WATCH_ROWS == 0)
                PF_TRY(st_watch_step(job->watch, 0, err));
        }
        for (uint32_t u = 0; u < type->def->unique_count && type->object_count > 0 && !job->detachments; u++)
            if (!type->def->uniques[u].lookup)
                PF_TRY(check_unique(job, type, &type->def->uniques[u], err));
    }
    return SLUICE_OK;
}
