/*
 * The source of typed records (mutate_typed.h). Their shape is the caller's duty, and is asserted; their values are
 * checked like those of a text.
 */
#include "adapters/mutate/mutate_job.h"
#include "adapters/mutate/mutate_pieces.h"
#include "platform/array.h"
#include "platform/check.h"

static const mut_typed *typed_of(const mut_job *job)
{
    return job->spooled ? job->spooled : &job->text->typed[job->record - 1];
}

static sluice_status read_identity(mut_job *job, mut_record *ret_record, st_datum room[ST_KEY_LEAVES_MAX],
                                   sluice_error *err)
{
    const mut_typed *typed = typed_of(job);
    mut_type *type = &job->types[typed->type];
    (void)room;
    *ret_record = (mut_record){.op = typed->op,
                               .number = job->record,
                               .type = type,
                               .detach = typed->detach,
                               .key = typed->key,
                               .ends = {typed->ends[0], typed->ends[1]}};
    PF_TRY(mut_type_need(job, type, err));
    PF_ASSERT(typed->op != MUT_ASSERT && (typed->op != MUT_UPSERT || type->key_count > 0));
    PF_ASSERT(!typed->detach || !type->def->edge);
    if (typed->op == MUT_INSERT && type->key_count == 0 && typed->key)
        memcpy(&ret_record->new_id, typed->key->bytes, sizeof ret_record->new_id);
    return SLUICE_OK;
}

static sluice_status set(mut_job *job, const mut_record *record, mut_object *object, sluice_error *err)
{
    const mut_typed *typed = typed_of(job);
    const mut_type *type = record->type;
    for (uint32_t i = 0; i < typed->set_count && !mut_failed(job); i++) {
        const mut_cell *cell = &typed->set[i];
        PF_ASSERT(cell->property < type->def->property_count);
        PF_TRY(st_append_datum(type->pool[type->ends + cell->property], cell->value, err));
        mut_assign(job, object, cell->property);
    }
    return SLUICE_OK;
}

static const mut_source source = {read_identity, NULL, set};

sluice_status mut_plan_spooled(co_write *write, mut_spool *spool, const co_caller *pool, st_watch watch,
                               st_watch worker_watch, sluice_error *err)
{
    const mut_text text = {.source = &source, .spool = spool};
    mut_job job = {.text = &text, .watch = watch, .worker_watch = worker_watch};
    PF_ALWAYS(spool->is_sealed && spool->schema->type_count == st_snapshot_view(write->base)->schema->type_count);
    const sluice_status status = mut_plan_records(&job, write, pool, NULL, err);
    mut_model_free(&job);
    return status == SLUICE_OK ? mut_spool_discard(spool, err) : status;
}

sluice_status mut_plan_typed(co_write *write, const mut_typed *records, uint32_t count, const co_caller *pool,
                             st_watch watch, sluice_error *err)
{
    mut_text text = {.source = &source, .typed = records, .count = count};
    mut_job job = {.text = &text, .watch = watch};
    PF_TRY(PF_NEW(text.lines, (size_t)count + 1, err));
    for (uint32_t i = 0; i < count; i++) {
        uint64_t bytes = 0;
        PF_ASSERT(records[i].type < st_snapshot_view(write->base)->schema->type_count);
        for (uint32_t k = 0; k < records[i].set_count; k++)
            bytes += records[i].set[k].value.length;
        text.lines[i + 1] =
            (mut_line){.length = bytes < INT32_MAX ? (uint32_t)bytes : INT32_MAX, .place = MUT_NOT_JOINED};
    }
    sluice_status status = mut_plan_records(&job, write, pool, NULL, err);
    mut_model_free(&job);
    free(text.lines);
    return status;
}
