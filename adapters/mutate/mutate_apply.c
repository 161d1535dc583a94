/*
 * The records of a mutation, one after the other: each finds its object as the ones before it have left it.
 *
 * Asking for something that cannot be done where it stands (an insert of what is there, an update of what is not, an
 * assertion that does not hold) is the record's fault and ends the file. What is a matter of the net effect is left to
 * the checks behind.
 */
#include "adapters/mutate/mutate_job.h"
#include "platform/check.h"

static void missing(mut_job *job, const mut_object *object, bool deletes)
{
    char key[MUT_KEY_ROOM];
    mut_key_text(object, key);
    mut_fault(job, job->record, SLUICE_NOT_FOUND, "there is no %s %s", object->type->def->name, key);
    if (deletes)
        mut_hint(job, "there is nothing to delete: remove this line");
    else if (object->type->key_count > 0)
        mut_hint(job, "\"op\": \"upsert\" inserts a missing row");
    mut_hint_at_unique(job, object->type->def, key);
}

/* An object comes to be, or comes back. */
static sluice_status create(mut_job *job, mut_object *object, const mut_record *record, sluice_error *err)
{
    mut_type *type = object->type;
    for (uint32_t i = 0; i < type->count; i++) {
        bool stays = i < type->ends;
        for (uint32_t k = 0; k < type->key_count; k++)
            stays = stays || type->key_columns[k] == i;
        if (!stays)
            object->values[i] = MUT_NO_VALUE;
        object->records[i] = job->record;
    }
    object->exists = true;
    object->record = job->record;
    PF_TRY(job->text->source->set(job, record, object, err));
    if (!mut_failed(job))
        PF_TRY(mut_fill(job, object, err));
    PF_TRY(mut_settle_extra(job, record, object, err));
    return !mut_failed(job) && type->def->edge ? mut_join_ends(job, object, err) : SLUICE_OK;
}

static sluice_status insert(mut_job *job, const mut_record *record, sluice_error *err)
{
    mut_object *object = NULL;
    char key[MUT_KEY_ROOM];
    PF_TRY(record->type->key_count > 0 || record->new_id ? mut_find(job, record, &object, err)
                                                         : mut_new(job, record->type, &object, err));
    if (record->type->key_count == 0 && !mut_failed(job) && !object->exists) {
        object->row_id = record->new_id;
        for (uint32_t end = 0; end < record->type->ends && !mut_failed(job); end++) {
            object->values[end] = st_builder_length(record->type->pool[end]);
            PF_TRY(mut_add_end(job, record, end, record->type->pool[end], err));
        }
    }
    if (mut_failed(job))
        return SLUICE_OK;
    if (object->exists) {
        mut_key_text(object, key);
        mut_fault_key(job, job->record, object->type, key);
        return SLUICE_OK;
    }
    object->reads_absent = object->reads_absent || (object->named && !object->existed);
    return create(job, object, record, err);
}

static sluice_status set_properties(mut_job *job, mut_object *object, const mut_record *record, bool ends_write,
                                    sluice_error *err)
{
    object->reads_row = object->reads_row || object->existed;
    PF_TRY(job->text->source->set(job, record, object, err));
    PF_TRY(mut_settle_extra(job, record, object, err));
    for (uint32_t i = 0; i < object->type->count && ends_write; i++)
        if (object->records[i] == job->record && object->existed && !object->replaced)
            object->reads_property[i] = true;
    return SLUICE_OK;
}

static sluice_status upsert(mut_job *job, const mut_record *record, sluice_error *err)
{
    mut_object *object = NULL;
    PF_TRY(mut_find(job, record, &object, err));
    if (mut_failed(job))
        return SLUICE_OK;
    if (object->exists)
        return set_properties(job, object, record, false, err);
    object->reads_absent = object->reads_absent || !object->existed;
    return create(job, object, record, err);
}

/* Finds the target of an update or a delete and asks its condition; NULL when there is nothing to do. */
static sluice_status find_target(mut_job *job, const mut_record *record, mut_object **ret_object, sluice_error *err)
{
    mut_object *object = NULL;
    bool holds = true;
    *ret_object = NULL;
    PF_TRY(mut_find(job, record, &object, err));
    if (mut_failed(job))
        return SLUICE_OK;
    if (!object->exists) {
        missing(job, object, record->op == MUT_DELETE);
        return SLUICE_OK;
    }
    if (record->condition) {
        PF_TRY(mut_condition(job, object, record->condition, &holds, err));
        object->reads_row = object->reads_row || object->existed;
    }
    if (mut_failed(job))
        return SLUICE_OK;
    job->skipped += !holds;
    *ret_object = holds ? object : NULL;
    return SLUICE_OK;
}

static sluice_status update(mut_job *job, const mut_record *record, sluice_error *err)
{
    mut_object *object = NULL;
    PF_TRY(find_target(job, record, &object, err));
    return object ? set_properties(job, object, record, true, err) : SLUICE_OK;
}

static sluice_status delete(mut_job *job, const mut_record *record, sluice_error *err)
{
    mut_object *object = NULL;
    PF_TRY(find_target(job, record, &object, err));
    if (!object)
        return SLUICE_OK;
    if (record->detach)
        PF_TRY(mut_detach(job, object, err));
    object->reads_object = object->reads_object || object->existed;
    object->exists = false;
    object->replaced = object->existed;
    object->record = job->record;
    return SLUICE_OK;
}

static sluice_status assert_record(mut_job *job, const mut_record *record, sluice_error *err)
{
    mut_object *object = NULL;
    bool holds = true;
    char key[MUT_KEY_ROOM];
    PF_TRY(mut_find(job, record, &object, err));
    if (mut_failed(job))
        return SLUICE_OK;
    /* what this file has inserted itself is read as absent already */
    object->reads_object = object->reads_object || object->existed || !object->exists;
    if (object->exists && record->condition)
        PF_TRY(mut_condition(job, object, record->condition, &holds, err));
    if (mut_failed(job))
        return SLUICE_OK;
    if (object->exists != record->absent && holds)
        return SLUICE_OK;
    mut_key_text(object, key);
    mut_fault(job, job->record, SLUICE_WRITE_CONFLICT, "the assertion does not hold: %s %s %s", object->type->def->name,
              key,
              !object->exists  ? "does not exist"
              : record->absent ? "exists"
                               : "has different values");
    mut_hint(job, MUT_ASSERTION_HINT);
    return SLUICE_OK;
}

static sluice_status apply(mut_job *job, const mut_record *record, sluice_error *err)
{
    switch (record->op) {
    case MUT_INSERT:
        return insert(job, record, err);
    case MUT_UPSERT:
        return upsert(job, record, err);
    case MUT_UPDATE:
        return update(job, record, err);
    case MUT_DELETE:
        return delete(job, record, err);
    case MUT_ASSERT:
        return assert_record(job, record, err);
    }
    return pf_fail(err, SLUICE_INTERNAL, "unknown op");
}

sluice_status mut_apply(mut_job *job, uint32_t record, sluice_error *err)
{
    const mut_source *source = job->text->source;
    st_datum keys[ST_KEY_LEAVES_MAX];
    mut_record read;
    job->record = record;
    PF_TRY(source->read_identity(job, &read, keys, err));
    if (!mut_failed(job) && source->read_values)
        PF_TRY(source->read_values(job, &read, err));
    return mut_failed(job) ? SLUICE_OK : apply(job, &read, err);
}
