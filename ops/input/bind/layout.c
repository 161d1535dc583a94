/*
 * A layout as the options of a load whose inputs are its routes (leader.h), and the owner's report under the names that were given.
 */
#include "ops/input/bind/leader.h"
#include "store/bucket/bucket.h"
#include "store/graph/schemas.h"

typedef struct layout_state {
    bind_layout_head head;
    st_schema *grown, *fetched; /* the second is the base's schema, in the owner */
    const st_schema *schema;
    const bind_layout_route *routes;
    uint32_t route_count;
    const char **names; /* of the inputs */
    co_result notes, emptied;
    pf_arena arena;
} layout_state;

/* ---- opening ---- */

sluice_status bind_list_scopes(const bind_state *binder, pf_arena *arena, co_load_options *options, sluice_error *err)
{
    co_load_scope *scopes;
    uint32_t count = 0;

    if (!bind_replaces(binder))
        return SLUICE_OK;
    PF_TRY(PF_ARENA_NEW(arena, scopes, binder->input_count + 1, err));
    for (const bind_input *input = binder->inputs; input < binder->inputs + binder->input_count; input++)
        if (input->starts_name)
            scopes[count++] = (co_load_scope){input->source->type || input->source->alias ? input->source->name : NULL,
                                              input->source->scope, input->only != NULL};
    options->scopes = scopes;
    options->scope_count = count;
    return SLUICE_OK;
}

static sluice_status copy_item(co_result *bytes, pf_arena *arena, co_result *ret_item, sluice_error *err)
{
    const co_result item = co_take(bytes);
    uint64_t *copy;

    PF_TRY(PF_ARENA_NEW(arena, copy, item.length / sizeof *copy + 1, err));
    if (item.length > 0)
        memcpy(copy, item.data, item.length);
    *ret_item = (co_result){(const uint8_t *)copy, item.length};
    return SLUICE_OK;
}

static bool has_guessed_key(const bind_input *input, const st_type_def *type)
{
    if (!st_has_generated_key(type))
        return type->edge && input->table->given.has_guessed_key;
    return type->edge && input->matching.identity == BIND_BY_ENDS;
}

/* `binder` is NULL in the owner. */
static sluice_status list_inputs(const bind_request *request, bind_state *binder, layout_state *state,
                                 const wk_chunk *chunks, const bind_extent *extents, co_load_options *options,
                                 sluice_error *err)
{
    const imp_job *owner = request->job;
    co_load_input *inputs;
    wk_dialect *dialects;
    bind_route *routes;

    PF_TRY(PF_ARENA_NEW(&state->arena, inputs, state->route_count + 1, err));
    PF_TRY(PF_ARENA_NEW(&state->arena, routes, state->route_count + 1, err));
    PF_TRY(PF_ARENA_NEW(&state->arena, dialects, owner->table_count, err));
    for (uint32_t i = 0; i < owner->table_count; i++)
        dialects[i] = imp_extracted_dialect(&owner->tables[i]);
    for (uint32_t i = 0; i < state->route_count; i++) {
        const bind_layout_route *own = &state->routes[i];
        const st_type_def *type = st_schema_find_table(state->schema, own->table);
        routes[i] = (bind_route){{&bind_format, &routes[i], chunks + own->first_chunk, own->chunk_count, own->records,
                                  own->bytes, own->table, own->has_stored_rows, .locate = NULL},
                                 binder,
                                 binder ? &binder->inputs[own->input] : NULL,
                                 extents};
        inputs[i] = (co_load_input){type->name, owner->tables[own->file].given.path, .dialect = &dialects[own->file],
                                    .given_name = state->names[own->input], .route = &routes[i].route};
        inputs[i].is_sparse = owner->tables[own->file].json || owner->tables[own->file].given.is_sparse;
        inputs[i].supplied = owner->tables[own->file].given.supplied;
        inputs[i].has_guessed_key = binder && has_guessed_key(&binder->inputs[own->input], type);
        if (!binder)
            continue;
        PF_TRY(bind_list_headings(binder, own, state->schema, type, &state->arena, &inputs[i].remap, err));
        PF_TRY(bind_list_columns(binder, &binder->inputs[own->input], &state->arena, &inputs[i], err));
    }
    options->inputs = inputs;
    options->input_count = state->route_count;
    return SLUICE_OK;
}

static sluice_status take_items(const bind_request *request, bind_state *binder, co_result *bytes, layout_state *state,
                                co_load_options *options, sluice_error *err)
{
    co_result routes, chunks, extents, name;

    PF_TRY(copy_item(bytes, &state->arena, &routes, err));
    PF_TRY(copy_item(bytes, &state->arena, &chunks, err));
    PF_TRY(copy_item(bytes, &state->arena, &extents, err));
    PF_TRY(PF_ARENA_NEW(&state->arena, state->names, state->head.input_count + 1, err));
    for (uint32_t i = 0; i < state->head.input_count; i++) {
        PF_TRY(copy_item(bytes, &state->arena, &name, err));
        state->names[i] = (const char *)name.data;
    }
    PF_TRY(copy_item(bytes, &state->arena, &state->notes, err));
    PF_TRY(copy_item(bytes, &state->arena, &state->emptied, err));
    state->routes = (const void *)routes.data;
    state->route_count = (uint32_t)(routes.length / sizeof *state->routes);
    return list_inputs(request, binder, state, (const void *)chunks.data, (const void *)extents.data, options, err);
}

/* The owner has no snapshot of the base, whose schema gc may have removed since the commit. Any schema with its tables will do. */
static sluice_status find_base_schema(const bind_request *request, st_graph *graph, layout_state *state,
                                      const st_schema **ret_schema, sluice_error *err)
{
    pf_sha256 known;

    *ret_schema = request->job->base;
    PF_TRY(st_schema_identity(*ret_schema, &known, err));
    if (state->grown || pf_sha256_equal(&known, &state->head.base_schema))
        return SLUICE_OK;
    PF_TRY(st_bucket_refresh(st_graph_volume(graph), err));
    PF_TRY(st_schema_fetch(st_graph_volume(graph), &state->head.base_schema, &state->fetched, err));
    *ret_schema = state->fetched;
    return SLUICE_OK;
}

sluice_status bind_layout_open(const load_binder *own, load_job *job, st_graph *graph, co_result bytes,
                               load_layout *layout, sluice_error *err)
{
    const bind_request *request = (const bind_request *)own;
    co_load_options *options = &layout->options;
    const st_schema *base = NULL;
    bind_state *binder = NULL;
    layout_state *state;

    PF_TRY(PF_NEW(state, 1, err));
    layout->state = state;
    co_take_copy(&bytes, &state->head, sizeof state->head);
    PF_TRY(bind_take_schema(&bytes, &state->grown, err));
    if (job) {
        PF_TRY(co_input_open(&job->runner, &bind_binding_input, state->head.binding, err));
        binder = job->binding;
        base = binder->base;
        PF_TRY(bind_list_scopes(binder, &state->arena, options, err));
    } else {
        PF_TRY(find_base_schema(request, graph, state, &base, err));
    }
    state->schema = state->grown ? state->grown : base;
    options->request = own->request;
    options->evolved = state->grown;
    options->evolved_from = base;
    options->grown = state->grown != NULL;
    if (state->head.overwrites)
        co_load_overwrite_by_sync(options);
    options->max_deleted.is_by_label = state->head.limits_shares;
    return take_items(request, binder, &bytes, state, options, err);
}

void bind_layout_close(load_layout *layout)
{
    layout_state *state = layout->state;

    if (!state)
        return;
    st_schema_free(state->grown);
    st_schema_free(state->fetched);
    pf_arena_free(&state->arena);
    free(state);
}

/* ---- the report ---- */

typedef struct table_rest { /* of the loader's count */
    uint64_t rows, *last;
    bool is_loaded;
} table_rest;

static size_t position_of(const layout_state *state, uint64_t table)
{
    return (size_t)(st_schema_find_table(state->schema, table) - state->schema->types);
}

/* The loader counts by table. Where inputs share one, each gets at most its own rows, and the last one also the rest. */
static sluice_status count_by_input(imp_job *job, const layout_state *state, const co_load_result *result,
                                    uint64_t *rows, sluice_error *err)
{
    const bool overwrites = state->head.overwrites;
    table_rest *rests;

    IMP_NEW(job, rests, state->schema->type_count + 1);
    for (uint32_t i = 0; i < result->type_count; i++)
        if (st_schema_find_table(state->schema, result->types[i].table))
            rests[position_of(state, result->types[i].table)] = (table_rest){result->types[i].rows, .is_loaded = true};
    for (const bind_layout_route *route = state->routes; route < state->routes + state->route_count; route++) {
        const size_t position = position_of(state, route->table);
        table_rest *rest = &rests[position];
        const uint64_t own = route->rows < rest->rows || overwrites ? route->rows : rest->rows;
        if (!rest->is_loaded || route->borrowed)
            continue;
        *(rest->last = &rows[route->input]) += own;
        rest->rows = overwrites ? 0 : rest->rows - own;
        job->loaded[state->schema->types[position].edge] += own;
    }
    for (uint32_t i = 0; i < state->schema->type_count; i++)
        if (rests[i].last) {
            *rests[i].last += rests[i].rows;
            job->loaded[state->schema->types[i].edge] += rests[i].rows;
        }
    return SLUICE_OK;
}

static sluice_status count_by_name(imp_job *job, const layout_state *state, co_load_result *result, sluice_error *err)
{
    struct co_load_rows *named = NULL;
    uint32_t count = 0;
    uint64_t *rows;

    IMP_NEW(job, rows, state->head.input_count + 1);
    PF_TRY(count_by_input(job, state, result, rows, err));
    PF_TRY(PF_NEW(named, state->head.input_count, err));
    for (uint32_t i = 0; i < state->head.input_count; i++) {
        uint32_t at = 0;
        while (at < count && strcmp(named[at].name, state->names[i]) != 0)
            at++;
        if (at == count)
            named[count++].name = imp_format(job, "%s", state->names[i]);
        named[at].rows += rows[i];
    }
    free(result->types);
    result->types = named;
    result->type_count = count;
    return job->arena.failed ? pf_fail_memory(err) : SLUICE_OK;
}

static int compare_lines(const void *left, const void *right)
{
    const char *a = ((const st_datum *)left)->bytes, *b = ((const st_datum *)right)->bytes;
    return strncmp(a, b, strcspn(a, "\n") + 1);
}

/* Adds the binder's lines to the loader's. They are sorted, because their order follows from random ids. */
static sluice_status add_emptied(const layout_state *state, co_load_result *result, sluice_error *err)
{
    const char *own = result->emptied ? result->emptied : "";
    load_emptied_lines all = {0};
    PF_ARRAY(st_datum) lines = {0};
    sluice_status status;

    for (const char *line = (const char *)state->emptied.data; *line; line = strchr(line, '\n') + 1)
        PF_GOTO(status, done, PF_ARRAY_PUSH(&lines, err, (st_datum){line, strcspn(line, "\n") + 1}));
    PF_ARRAY_SORT(&lines, compare_lines);
    PF_GOTO(status, done, load_emptied_add_text(&all, (st_datum){own, strlen(own)}, err));
    for (size_t i = 0; i < lines.count; i++)
        PF_GOTO(status, done, load_emptied_add_text(&all, lines.items[i], err));
    PF_GOTO(status, done, pf_buffer_append(&all.text, "", 1, err));
    free(result->emptied);
    result->emptied = (char *)all.text.data;
    all.text = (pf_buffer){0};
done:
    load_emptied_free(&all);
    free(lines.items);
    return status;
}

sluice_status bind_report(const load_binder *binder, const load_layout *layout, co_load_result *result,
                          sluice_error *err)
{
    imp_job *job = ((const bind_request *)binder)->job;
    const layout_state *state = layout->state;

    for (co_result notes = state->notes; notes.length > 0;)
        op_relay_note(job->call, (const char *)co_take(&notes).data);
    if (state->emptied.length > 0)
        PF_TRY(add_emptied(state, result, err));
    if (result->is_planned)
        return SLUICE_OK;
    job->inference = NULL;
    job->unconnected = UINT64_MAX;
    return count_by_name(job, state, result, err);
}
