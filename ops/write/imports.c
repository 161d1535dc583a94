/*
 * imports show, imports forget: what a branch remembers of its imports (ops/input/import/record.h).
 */
#include "adapters/load/load_supplied.h"
#include "adapters/notes/notes.h"
#include "ops/input/import/record.h"
#include "store/schema/labels.h"

/* ---- show ---- */

static const op_field show_fields[] = {
    OP_SNAPSHOT_FIELDS,
    {0},
};

static sluice_status put_item(op_call *call, const char *name, const char *kind, const char *flags, sluice_error *err)
{
    st_json *json = op_begin(call);

    op_put_text(json, "name", name);
    op_put_text(json, "kind", kind);
    op_put_text(json, "flags", flags);
    return op_end(call, err);
}

/* The name by which `forget` finds it. NULL if it has none, or all its types are gone. */
static const char *name_of(const imp_reading *reading)
{
    return reading->type           ? reading->type->name
           : reading->name         ? reading->name
           : reading->filled.count ? reading->filled.items[0].type->name
                                   : NULL;
}

/* Files of several names that were read alike are one item. */
static sluice_status is_repeated(const imp_record *record, size_t at, bool *ret_repeated, sluice_error *err)
{
    const imp_reading *readings = record->readings.items;

    *ret_repeated = false;
    for (size_t i = at; i-- > 0 && readings[i].type == readings[at].type && !*ret_repeated;)
        if (name_of(&readings[i]) && strcmp(name_of(&readings[i]), name_of(&readings[at])) == 0)
            PF_TRY(imp_readings_agree(record, &readings[i], &readings[at], ret_repeated, err));
    return SLUICE_OK;
}

static sluice_status put_record(op_call *call, const imp_record *record, sluice_error *err)
{
    char word[PF_WORD_BYTES];

    for (size_t i = 0; i < record->readings.count; i++) {
        const imp_reading *reading = &record->readings.items[i];
        bool skipped = !name_of(reading);
        if (!skipped)
            PF_TRY(is_repeated(record, i, &skipped, err));
        if (skipped)
            continue;
        PF_TRY(put_item(call, name_of(reading), reading->was_planned ? "plan" : "files",
                        imp_reading_flags(record, reading), err));
    }
    for (size_t i = 0; i < record->links.count; i++) {
        const imp_stored_link *link = &record->links.items[i];
        if (link->member > 0)
            continue;
        const char *flag = pf_arena_format(record->arena, "--link %s", pf_word(word, imp_link_choice(record, link)));
        PF_TRY(flag ? put_item(call, imp_link_name(record, link), "link", flag, err) : pf_fail_memory(err));
    }
    return record->arena->failed ? pf_fail_memory(err) : SLUICE_OK;
}

static sluice_status run_show(op_call *call, sluice_error *err)
{
    pf_arena arena = {0};

    PF_TRY(op_pin(call, err));
    const st_view *view = st_snapshot_view(call->snapshot);
    imp_record record = {.schema = view->schema, .arena = &arena};
    sluice_status status = imp_record_read(view, &record, err);
    if (status == SLUICE_OK)
        status = put_record(call, &record, err);
    pf_arena_free(&arena);
    return status;
}

const op_def op_imports_show_def = {
    .name = "imports", .verb = "show", .traits = OP_SHORT, .fields = show_fields, .run = run_show};

/* ---- forget ---- */

static const op_field forget_fields[] = {
    {"names", 0, OP_LIST, "NAME", "a type or label, for how its files are read, or TYPE.COLUMN for a link",
     OP_OPERAND | OP_REQUIRED | OP_ONE_OR_MORE},
    OP_WRITE_BRANCH_FIELD,
    OP_DRY_RUN_FIELD,
    OP_COMMIT_FIELDS,
    {0},
};

/* Also a link that is not recorded, but that an import would suggest. */
static sluice_status forget_link(const imp_record *record, const char *name, st_delta *delta, sluice_error *err)
{
    const st_schema *schema = record->schema;

    for (const imp_stored_link *link = record->links.items; link < record->links.items + record->links.count; link++)
        if (link->members > 0 && strcmp(imp_link_name(record, link), name) == 0)
            PF_TRY(st_notes_put(delta, &(st_note){link->node->table, link->column->id, link->key, ""}, err));
    for (const st_type_def *node = schema->types; node < schema->types + schema->type_count; node++) {
        const size_t length = strlen(node->name);
        const int at = strncmp(name, node->name, length) == 0 && name[length] == '.'
                           ? st_type_find_property(node, name + length + 1)
                           : -1;
        if (at >= 0 && (imp_find_link(record, &node->properties[at]) ||
                        imp_find_unrecorded_link(record, node, &node->properties[at])))
            return st_notes_put(
                delta, &(st_note){node->table, node->properties[at].id, IMP_LINK_KEY, IMP_FORGOTTEN_LINK}, err);
    }
    return SLUICE_OK;
}

static bool has_unguessed_number(const st_type_def *type)
{
    for (const st_property *own = type->properties; own < type->properties + type->property_count; own++)
        if (st_type_is_number(own->type) && !own->guess && !st_property_is_hidden(own))
            return true;
    return false;
}

/* That nobody has declared a type is no decision about files, so it outlasts the reading. Otherwise 02134 would become 2134. */
static sluice_status keep_inferred(const imp_record *record, const imp_reading *reading, st_delta *delta,
                                   sluice_error *err)
{
    const st_schema *schema = record->schema;

    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++)
        if (!reading->has_declared_types && imp_has_filled(reading, type) && has_unguessed_number(type))
            PF_TRY(st_notes_put(delta, &(st_note){type->table, 0, IMP_INFERRED_KEY, "{}"}, err));
    return SLUICE_OK;
}

static sluice_status forget_name(const imp_record *record, const st_notes *notes, const char *name, st_delta *delta,
                                 sluice_error *err)
{
    const size_t before = delta->trailer.length;

    for (size_t i = 0; i < record->readings.count; i++) {
        const imp_reading *reading = &record->readings.items[i];
        if (!imp_stored_types_have(&reading->filled, name) &&
            !(name_of(reading) && strcmp(name_of(reading), name) == 0))
            continue;
        PF_TRY(imp_remove_reading(record, reading, delta, err));
        PF_TRY(keep_inferred(record, reading, delta, err));
    }
    const st_type_def *type = st_schema_find(record->schema, name);
    for (const st_note *own = notes->items; type && own < notes->items + notes->count; own++)
        if (co_load_is_columns_note(own, type->table))
            PF_TRY(st_notes_put(delta, &(st_note){own->table, 0, own->key, ""}, err));
    PF_TRY(forget_link(record, name, delta, err));
    if (delta->trailer.length > before)
        return SLUICE_OK;
    (void)pf_fail_private(err, SLUICE_NOT_FOUND, "the branch remembers no such import",
                          "the branch remembers no import or link of %s", name);
    pf_hint(err, "`sluice imports show GRAPH` lists the names");
    return SLUICE_NOT_FOUND;
}

static sluice_status forget(void *context, const st_view *base, st_delta *delta, sluice_error *err)
{
    const op_value *names = op_arg(context, "names");
    pf_arena arena = {0};
    imp_record record = {.schema = base->schema, .arena = &arena};
    st_notes notes;
    sluice_status status = st_notes_read(base, NULL, &notes, err);

    if (status == SLUICE_OK)
        status = imp_record_read(base, &record, err);
    for (uint64_t i = 0; i < names->number && status == SLUICE_OK; i++)
        status = forget_name(&record, &notes, names->items[i], delta, err);
    st_notes_free(&notes);
    pf_arena_free(&arena);
    return status;
}

static sluice_status digest_request(const op_value *names, pf_sha256 *ret_digest, sluice_error *err)
{
    pf_sha256_stream *stream = NULL;

    PF_TRY(pf_sha256_begin(&stream, err));
    pf_sha256_add(stream, "imports forget", sizeof "imports forget");
    for (uint64_t i = 0; i < names->number; i++)
        pf_sha256_add(stream, names->items[i], strlen(names->items[i]) + 1);
    *ret_digest = pf_sha256_end(stream);
    return SLUICE_OK;
}

static sluice_status run_forget(op_call *call, sluice_error *err)
{
    wk_executor executor = op_executor(call);
    co_request request = {.branch = op_branch(call),
                          .operation = op_operation_id(call),
                          .operation_given = op_given(call, "op-id"),
                          .actor = call->actor,
                          .message = op_text(call, "message"),
                          .if_head = op_arg(call, "if-head")->id,
                          .dry_run = op_given(call, "dry-run")};

    PF_TRY(digest_request(op_arg(call, "names"), &request.request, err));
    PF_TRY(op_open(call, PF_WRITE, err));
    PF_TRY(co_notes_change(call->graph, &request, &executor, forget, call, &call->receipt, err));
    st_json *json = op_begin(call);
    op_put_commit(call);
    op_put_bool(json, "dry_run", request.dry_run);
    op_put_operation(call);
    return op_end(call, err);
}

const op_def op_imports_forget_def = {.name = "imports",
                                      .verb = "forget",
                                      .traits = OP_WRITES | OP_COMMITS | OP_SHORT,
                                      .fields = forget_fields,
                                      .run = run_forget};
