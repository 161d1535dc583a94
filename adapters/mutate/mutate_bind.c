/*
 * The pass that binds a text (mutate_bind.h). For each record it finds what the name means, identifies the row, and makes room
 * for the values.
 */
#include "adapters/mutate/mutate_bind.h"
#include "store/schema/points.h"

#define PARSED_ONCE_BYTES (128u << 10) /* the trees of a text take about ten times its size */

static sluice_status keep_binding(const mut_binder *binder, const mut_draft *draft, sluice_error *err)
{
    mut_bound *bound = binder->bound;
    const uint32_t record = binder->job->record;
    bound->records[record] = draft->binding;
    bound->records[record].identity = bound->identities.length;
    if (bound->parsed)
        bound->parsed[record] = draft->given;
    for (unsigned part = 0; part < MUT_KEY_PARTS; part++)
        PF_TRY(mut_pack(&bound->identities, draft->keys[part], err));
    return SLUICE_OK;
}

static sluice_status bind_record(mut_binder *binder, mut_draft *draft, sluice_error *err)
{
    mut_job *job = binder->job;
    const mut_written *given = &draft->given;
    const st_node *values = NULL;
    PF_TRY(mut_parse(job, job->record, binder->arena, &draft->given, err));
    if (!mut_failed(job))
        PF_TRY(mut_find_own_name(binder, draft, err));
    if (mut_failed(job))
        return SLUICE_OK;
    binder->reads_points = given->points || job->schema->open || st_schema_has_points(job->schema);
    draft->binding = (mut_binding){.table = draft->name->type ? draft->name->type->table : 0,
                                   .op = (uint8_t)given->op,
                                   .reads_points = binder->reads_points,
                                   .detach = given->detach,
                                   .absent = given->absent,
                                   .present = given->present};
    PF_TRY(mut_identify(binder, draft, err));
    if (mut_failed(job) || draft->is_void)
        return SLUICE_OK;
    PF_TRY(mut_values_of(binder->arena, given, &draft->binding, &values, err));
    for (const st_node *member = values && binder->schema->open ? values->first : NULL; member; member = member->next)
        if (member->kind != ST_NODE_NULL)
            PF_TRY(mut_make_room(binder, &draft->binding, member, err));
    PF_TRY(keep_binding(binder, draft, err));
    return binder->known.follows[given->is_edge] ? mut_follow(binder, job->record, given, values, err) : SLUICE_OK;
}

static sluice_status bind_records(mut_binder *binder, mut_text *text, sluice_error *err)
{
    mut_job *job = binder->job;
    const uint32_t count = text->count;
    text->count = 0;
    for (uint32_t line = 1; line <= count && !mut_failed(job); line++) {
        mut_draft draft = {0};
        job->record = text->count + 1;
        text->lines[job->record] = text->lines[line];
        if (!binder->bound->parsed)
            pf_arena_reset(binder->arena);
        PF_TRY(bind_record(binder, &draft, err));
        text->count += mut_failed(job) || !draft.is_void;
        if (line % ST_WATCH_ROWS == 0)
            PF_TRY(st_watch_step(job->watch, 0, err));
    }
    if (!mut_failed(job))
        return SLUICE_OK;
    PF_TRY(PF_ARENA_NEW(&job->write->arena, binder->bound->fault, 1, err));
    *binder->bound->fault = job->fault;
    return SLUICE_OK;
}

static sluice_status run_pass(mut_job *job, mut_text *text, mut_bound *bound, sluice_error *err)
{
    mut_binder binder = {job, bound, job->schema, .arena = bound->parsed ? &job->write->arena : &job->scratch};
    const sluice_status status = bind_records(&binder, text, err);
    for (size_t i = 0; i < binder.names.count; i++)
        st_source_close(binder.names.items[i]->source);
    free(binder.names.items);
    pf_number_map_free(&binder.name_map);
    pf_number_map_free(&binder.filled_vectors);
    pf_buffer_free(&binder.packing);
    mut_known_free(&binder.known);
    return status;
}

sluice_status mut_bind(mut_job *job, mut_text *text, mut_bound *bound, sluice_error *err)
{
    pf_arena *lasting = &job->write->arena;
    PF_ASSERT(job->text == text && !mut_failed(job));
    text->source = &mut_json_source;
    text->bound = bound;
    PF_TRY(PF_ARENA_NEW(lasting, bound->records, (size_t)text->count + 1, err));
    if (text->length <= PARSED_ONCE_BYTES)
        PF_TRY(PF_ARENA_NEW(lasting, bound->parsed, (size_t)text->count + 1, err));
    return run_pass(job, text, bound, err);
}

void mut_bound_free(mut_bound *bound)
{
    pf_buffer_free(&bound->identities);
    st_schema_free(bound->grown);
    co_read_set_free(&bound->reads);
}
