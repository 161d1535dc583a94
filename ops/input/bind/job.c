/*
 * The binder's state in one process of a load, and opening a binding there (binder.h).
 *
 * The request belongs to the load's owner, which may be this very process. So each process works on copies of the tables, with a
 * call of its own that collects warnings instead of reporting them.
 */
#include "ops/input/bind/leader.h"
#include "ops/input/bind/verdicts.h"

/* ---- the process ---- */

typedef struct process {
    bind_state binder; /* first */
    imp_job job;
    op_call call;
} process;

static bool is_cancelled(void *context)
{
    const wk_executor *executor = ((const bind_state *)context)->load->runner.executor;
    return executor->cancelled && executor->cancelled(executor->context);
}

static void collect_note(void *context, const char *json)
{
    bind_state *binder = context;
    const uint64_t subject = binder->note_key ? binder->note_key : pf_xxh64_of(json, strlen(json));

    if (co_put(binder->note_sink, &subject, sizeof subject, NULL) != SLUICE_OK ||
        co_put(binder->note_sink, json, strlen(json) + 1, NULL) != SLUICE_OK)
        binder->job->arena.failed = true;
}

uint64_t bind_subject(const bind_input *input, const char *topic, const char *property)
{
    const uint64_t words[] = {pf_xxh64_of(input->name, strlen(input->name)), pf_xxh64_of(topic, strlen(topic)),
                              property ? pf_xxh64_of(property, strlen(property)) : 0};
    return pf_xxh64_of(words, sizeof words);
}

sluice_status bind_state_get(load_job *job, bind_state **ret_binder, sluice_error *err)
{
    const co_load_options *options = job->given->spec->options;
    const bind_request *request = (const bind_request *)options->binder;
    const imp_job *owner = request->job;
    process *own = job->binding;

    *ret_binder = job->binding;
    if (own)
        return SLUICE_OK;
    PF_TRY(load_places_get(job->given, err));
    PF_TRY(PF_NEW(own, 1, err));
    own->binder = (bind_state){request, job, &own->job, options->mode, .note_sink = &own->binder.notes};
    own->call = (op_call){owner->call->op, .context = &own->binder, .event = collect_note, .cancelled = is_cancelled};
    memcpy(own->call.values, owner->call->values, sizeof own->call.values);
    own->job = (imp_job){.call = &own->call,
                         .options = *options,
                         .as_loaded = owner->as_loaded,
                         .schema_only = owner->schema_only,
                         .base = owner->base, /* borrowed */
                         .spec.piece = job->given->spec->piece};
    *ret_binder = job->binding = &own->binder;
    return SLUICE_OK;
}

sluice_status bind_copy_table(bind_state *binder, uint32_t number, imp_table *ret_table, sluice_error *err)
{
    const imp_table *given = &binder->request->job->tables[number];

    *ret_table = *given;
    ret_table->text = ret_table->shown = (pf_buffer){0};
    ret_table->envelope = false; /* a load takes each member as it is */
    ret_table->input = binder->load->given->files[number].input;
    ret_table->input.dialect = &ret_table->dialect;
    ret_table->room = given->count;
    IMP_NEW(binder->job, ret_table->columns, given->count + 1);
    IMP_NEW(binder->job, ret_table->cells, given->count + 1);
    for (uint32_t i = 0; i < given->count; i++) {
        ret_table->columns[i] = given->columns[i];
        ret_table->cells[i] = (wk_cell){WK_CELL_ABSENT, "", 0};
    }
    return SLUICE_OK;
}

sluice_status bind_scan_chunk(bind_state *binder, imp_table *table, uint32_t chunk, bool all,
                              sluice_status (*each)(void *context, imp_table *table, sluice_error *err), void *context,
                              sluice_error *err)
{
    const wk_chunk_view view = load_chunk_view(binder->load->given, table->number, chunk);
    const bool shows_records = all && binder->job->options.rejects_path;

    table->row = 0;
    if (table->document && chunk > 0) /* the first task reads all of it */
        return SLUICE_OK;
    return imp_scan_run(
        &(imp_scan){binder->job, table, IMP_ALL_ROWS, each, context, all, &view, .shows_records = shows_records}, err);
}

sluice_status bind_reader_get(bind_state *binder, uint32_t type, st_table_reader **ret_reader, sluice_error *err)
{
    PF_ASSERT(type < binder->base->type_count);
    if (!binder->readers[type])
        PF_TRY(st_table_reader_get(binder->snapshot, binder->base->types[type].table, &binder->readers[type], err));
    *ret_reader = binder->readers[type];
    return SLUICE_OK;
}

sluice_status bind_put_schema(const bind_state *binder, const st_schema *schema, pf_buffer *result, sluice_error *err)
{
    pf_buffer bytes = {0};
    pf_sha256 identity;

    PF_TRY(st_schema_identity(schema, &identity, err));
    sluice_status status = pf_sha256_equal(&identity, &st_snapshot_view(binder->snapshot)->schema_identity)
                               ? SLUICE_OK
                               : st_schema_encode(schema, &bytes, err);
    if (status == SLUICE_OK)
        status = co_put(result, bytes.data, bytes.length, err);
    pf_buffer_free(&bytes);
    return status;
}

sluice_status bind_take_schema(co_result *result, st_schema **ret_schema, sluice_error *err)
{
    const co_result bytes = co_take(result);

    *ret_schema = NULL;
    return bytes.length > 0 ? st_schema_decode(bytes.data, bytes.length, ret_schema, err) : SLUICE_OK;
}

/* ---- the binding ---- */

static void free_row(bind_state *binder)
{
    pf_buffer *buffers[] = {&binder->element.key, &binder->ends[0].key, &binder->ends[1].key, &binder->candidate.key,
                            &binder->extra,       &binder->value,       &binder->text,        &binder->bytes};

    for (size_t i = 0; i < sizeof buffers / sizeof *buffers; i++)
        pf_buffer_free(buffers[i]);
    st_converter_free(&binder->scratch);
    free(binder->found.items);
}

static void free_indexes(bind_state *binder)
{
    for (size_t i = 0; i < binder->listed.count; i++)
        free(binder->listed.items[i].matchings.items);
    for (bind_list_kind kind = 0; kind < BIND_CLAIMS; kind++)
        bind_index_close(&binder->indexes[kind]);
    for (uint32_t i = 0; binder->key_files && i < binder->node_tasks; i++)
        pf_unmap(&binder->key_files[i]);
    free(binder->key_files);
    free(binder->listed.items);
    free(binder->slices.items);
    free(binder->indexed_rules);
    free(binder->sought_rules);
    free(binder->sought_types);
    pf_number_map_free(&binder->facts);
    st_pair_index_free(&binder->pairs);
    st_column_builder_free(binder->id_column);
    bind_forget_searches(binder);
}

static void close_binding(bind_state *binder)
{
    imp_job *job = binder->job;

    PF_ASSERT(!binder->task);
    load_layout_leave(binder->load);
    free_row(binder);
    free_indexes(binder);
    bind_close_inputs(binder);
    bind_verdicts_free(binder->verdicts);
    bind_leader_free(binder->leader);
    for (uint32_t i = 0; i < job->table_count; i++) {
        pf_buffer_free(&job->tables[i].text);
        pf_buffer_free(&job->tables[i].shown);
    }
    job->table_count = 0;
    pf_arena_free(&job->arena);
    pf_buffer_free(&binder->notes);
    free(binder->readers);
    st_snapshot_close(binder->snapshot);
    *binder = (bind_state){binder->request, binder->load, job, binder->mode, .note_sink = &binder->notes};
}

/* The ids of new elements are consecutive from a random start of 62 bits, which every process of the job derives. */
static uint64_t choose_first_id(const bind_state *binder)
{
    const pf_id *attempt = &binder->load->runner.spool.attempt;
    const uint64_t words[] = {pf_xxh64_of(attempt, sizeof *attempt), binder->number};

    return pf_xxh64_of(words, sizeof words) >> 2;
}

static sluice_status read_base(bind_state *binder, const pf_id *head, sluice_error *err)
{
    const imp_job *owner = binder->request->job;
    imp_job *job = binder->job;
    char commit[PF_ID_TEXT];

    pf_id_text(head, commit);
    PF_TRY(st_snapshot_open(binder->load->runner.graph, binder->load->given->spec->source.name, commit,
                            &binder->snapshot, err));
    binder->base = st_snapshot_view(binder->snapshot)->schema;
    binder->first_id = choose_first_id(binder);
    PF_TRY(PF_NEW(binder->readers, binder->base->type_count, err));
    IMP_NEW(job, job->tables, owner->table_count);
    for (; job->table_count < owner->table_count; job->table_count++)
        PF_TRY(bind_copy_table(binder, job->table_count, &job->tables[job->table_count], err));
    PF_TRY(bind_read_survey(binder, err));
    PF_TRY(bind_open_inputs(binder, err));
    return bind_plan_indexes(binder, err);
}

static sluice_status open_binding(void *context, uint32_t number, co_result *bytes, sluice_error *err)
{
    bind_state *binder;
    bind_base base;

    co_take_copy(bytes, &base, sizeof base);
    PF_TRY(bind_state_get(context, &binder, err));
    close_binding(binder);
    binder->number = number;
    binder->generation = base.generation;
    const sluice_status status = read_base(binder, &base.head, err);
    if (status != SLUICE_OK)
        close_binding(binder); /* a later task must not find it open */
    return status;
}

static uint32_t current_binding(const void *context)
{
    const bind_state *binder = ((const load_job *)context)->binding;
    return binder && binder->snapshot ? binder->number : CO_NO_INPUT;
}

const co_input bind_binding_input = {
    .name = "binding", .limit = 1024, .reused = true, .current = current_binding, .open = open_binding};

void bind_state_free(load_job *job)
{
    bind_state *binder = job->binding;

    if (!binder)
        return;
    close_binding(binder);
    pf_buffer_free(&binder->job->key);
    pf_buffer_free(&binder->job->datum.buffer);
    free(binder);
    job->binding = NULL;
}
