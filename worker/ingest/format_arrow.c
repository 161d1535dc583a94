/*
 * Arrow IPC and Parquet as a format: a record is a row of a batch, its line the number of the row, from 1. Where the rows lie:
 * arrow_input.h.
 */
#include "platform/check.h"
#include "platform/reason.h"
#include "store/arrow/bits.h"
#include "store/arrow/list.h"
#include "store/format/json.h"
#include "worker/ingest/arrow_floats.h"
#include "worker/ingest/arrow_input.h"
#include "worker/ingest/arrow_value.h"
#include "worker/ingest/hints.h"
#include "worker/ingest/row_digest.h"
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SLICE_ROWS 8192u

typedef struct arrow_reader {
    wk_record record; /* first: a record leads back to its reader */
    const wk_arrow_state *state;
    const st_arrow_input *input;
    const wk_mapping *mapping;
    st_arrow_reader *rows;
    const wk_parquet *parquet; /* not NULL: read instead of `rows` */
    wk_parquet_reader parquet_rows;
    bool *wanted;      /* per leaf */
    uint32_t *slots;   /* per column of the input: its array, RANGE_SLOT or NO_SLOT */
    st_type *refusing; /* per column: its property's type if only nulls convert to that, else ST_KINDS; NULL: none */
    uint64_t next, end;
    uint32_t batch; /* of row `next` */
    const st_arrow_array *arrays;
    uint64_t first, count; /* of the arrays' rows in the input */
    uint64_t row;          /* of the record in the arrays */
    pf_buffer text;
    wk_native *native;     /* per column of the input */
    uint64_t *cleared;     /* per column of the input: `next` as it was when the field was last made null */
    bool native_known;     /* for these arrays */
    uint32_t annotations;  /* the slot of the first, or NO_SLOT */
    st_arrow_value absent; /* that annotation of the record */
} arrow_reader;

#define NO_SLOT    UINT32_MAX
#define RANGE_SLOT (UINT32_MAX - 1)

/* ---- columns ---- */

static bool is_value(const wk_target *target)
{
    return target->kind == WK_TARGET_COLUMN || target->kind == WK_TARGET_MEMBER;
}

static st_type type_of(const st_column_spec *specs, const wk_target *target)
{
    const st_column_spec *spec = &specs[target->column];
    return target->kind == WK_TARGET_MEMBER ? spec->children[target->member].type : spec->type;
}

/* Refuses columns whose values can never be had. */
static void check_types(const wk_arrow_state *state, const wk_columns *columns, const st_column_spec *specs,
                        wk_fault *fault)
{
    for (uint32_t i = 0; i < state->column_count && !fault->present; i++) {
        const wk_target *target = &columns->mapping.targets[i];
        const st_arrow_field *field = state->columns[i].field;
        char text[ST_ARROW_TYPE_TEXT];
        sluice_error error;
        fault->column = i;
        if (target->style.zone && st_arrow_field_class(field) != ST_CLASS_TEXT) {
            wk_fault_set(fault, SLUICE_INPUT_SYNTAX, "column %s: the option timezone applies only to text",
                         target->name);
        } else if (is_value(target)) {
            if (wk_arrow_conversion(field, type_of(specs, target)) != WK_REFUSED)
                continue;
            (void)wk_arrow_refuse(target->name, field, type_of(specs, target), SLUICE_CONSTRAINT_TYPE, &error);
            wk_fault_from_error(fault, &error);
        } else if ((target->kind != WK_TARGET_IGNORE || target->names != WK_NAMES_NOTHING) &&
                   (!st_arrow_field_is_flat(field) ||
                    (target->kind == WK_TARGET_LABEL && st_arrow_field_class(field) != ST_CLASS_TEXT))) {
            wk_fault_set(fault, SLUICE_CONSTRAINT_TYPE, "column %u (\"%s\"): Arrow's %s is not text", i + 1,
                         target->name, st_arrow_field_text(field, text));
            (void)snprintf(fault->hint, sizeof fault->hint, "cast the column to text, or remove it from the file");
        }
    }
}

/* Such a struct was split into its members, which --ignore-unknown would drop although the property exists. */
static void check_endpoints(const st_arrow_input *input, const st_type_def *type, wk_fault *fault)
{
    for (uint32_t i = 0; i < input->leaf_count && !fault->present; i++) {
        const st_arrow_field *parent = input->leaves[i].parent;
        if (!parent || st_type_find_property(type, parent->name) < 0)
            continue;
        wk_fault_set(fault, SLUICE_CONSTRAINT_TYPE, "column %s: a struct of this name is read as an endpoint",
                     parent->name);
        wk_hint(fault, "convert the column to JSON text first");
    }
}

static sluice_status names_of(const wk_arrow_state *state, wk_name **ret_names, sluice_error *err)
{
    wk_name *names = calloc((size_t)state->column_count + 1, sizeof *names);

    if (names == NULL)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < state->column_count; i++)
        names[i] = (wk_name){state->columns[i].name, strlen(state->columns[i].name)};
    *ret_names = names;
    return SLUICE_OK;
}

static sluice_status map(const wk_input *input, const wk_input *owner, wk_columns *columns, wk_fault *ret_fault,
                         sluice_error *err)
{
    wk_arrow_state *state = NULL;
    st_column_spec *specs = NULL;
    wk_name *names = NULL;
    uint32_t count = 0;
    sluice_status status;

    (void)owner;
    PF_TRY(wk_arrow_state_get(input, &state, err));
    if (state->input == NULL) {
        *ret_fault = state->fault;
        ret_fault->line = 1;
        return SLUICE_OK;
    }
    ret_fault->present = false;
    check_endpoints(state->input, columns->type, ret_fault);
    if (ret_fault->present)
        return SLUICE_OK;
    PF_TRY(names_of(state, &names, err));
    if (input->remap.headings && input->remap.count == state->column_count)
        memcpy(names, input->remap.headings, input->remap.count * sizeof *names);
    PF_GOTO(status, done,
            wk_mapping_make(columns->schema, columns->type, names, state->column_count, input->remap.partitions,
                            wk_columns_allow(columns), &columns->mapping, ret_fault, err));
    if (ret_fault->present)
        goto done;
    columns->mapping.sparse = input->dialect->annotated;
    PF_GOTO(status, done, st_type_columns(columns->schema, columns->type, &specs, &count, err));
    check_types(state, columns, specs, ret_fault);
    if (ret_fault->present)
        wk_mapping_free(&columns->mapping);
done:
    st_type_columns_free(specs, count);
    free(names);
    return status;
}

/* ---- records ---- */

/* The reader of a chunk that ended inside a compressed batch. The thread's next chunk goes on with it, and so does not
 * decompress the batch from its start. */
static thread_local arrow_reader *kept;

static void free_reader(arrow_reader *r)
{
    if (r == NULL)
        return;
    st_arrow_reader_free(r->rows);
    wk_parquet_reader_close(&r->parquet_rows);
    pf_buffer_free(&r->text);
    free(r->slots);
    free(r->wanted);
    free(r->refusing);
    free(r->native);
    free(r->cleared);
    free(r);
}

void wk_read_ahead_drop(void)
{
    free_reader(kept);
    kept = NULL;
    wk_parquet_drop_scan();
}

static void close_reader(void *reader)
{
    arrow_reader *r = reader;
    const st_arrow_batch_place *batch =
        r && r->rows && r->batch < r->input->batch_count ? &r->input->batches[r->batch] : NULL;

    if (batch && batch->compressed && r->count > 0 && r->next == r->end && r->end < batch->first_row + batch->rows) {
        wk_read_ahead_drop();
        kept = r;
    } else {
        free_reader(r);
    }
}

/* NULL if the kept reader has other columns, or has passed the first row. */
static st_arrow_reader *take_kept(const arrow_reader *r)
{
    st_arrow_reader *rows = NULL;

    if (kept && kept->input == r->input && kept->next <= r->next &&
        memcmp(kept->wanted, r->wanted, r->input->leaf_count * sizeof *r->wanted) == 0) {
        rows = kept->rows;
        kept->rows = NULL;
    }
    free_reader(kept);
    kept = NULL;
    return rows;
}

/* The batch that has row `row`, or the number of batches. */
static uint32_t find_batch(const st_arrow_input *input, uint64_t row)
{
    uint32_t low = 0, high = input->batch_count;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (input->batches[middle].first_row + input->batches[middle].rows <= row)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* Arrays for the columns that something is made of. */
static sluice_status open_rows(arrow_reader *r, bool is_annotated, sluice_error *err)
{
    uint32_t fields = r->mapping->field_count, count = 0;
    uint32_t *leaves = calloc((size_t)fields + WK_ANNOTATIONS, sizeof *leaves);

    r->slots = calloc((size_t)fields + 1, sizeof *r->slots);
    r->native = calloc((size_t)fields + 1, sizeof *r->native);
    r->cleared = calloc((size_t)fields + 1, sizeof *r->cleared);
    r->wanted = calloc((size_t)r->input->leaf_count + 1, sizeof *r->wanted);
    if (leaves == NULL || r->slots == NULL || r->native == NULL || r->cleared == NULL || r->wanted == NULL) {
        free(leaves);
        return pf_fail_memory(err);
    }
    for (uint32_t i = 0; i < fields; i++) {
        const wk_target *target = &r->mapping->targets[i];
        bool wanted = target->kind != WK_TARGET_IGNORE || target->names != WK_NAMES_NOTHING;
        uint32_t leaf = r->state->columns[i].leaf;
        r->slots[i] = !wanted ? NO_SLOT : leaf == WK_ARROW_RANGE ? RANGE_SLOT : r->parquet ? leaf : count;
        if (r->slots[i] < RANGE_SLOT)
            r->wanted[leaves[count++] = leaf] = true;
    }
    r->annotations = is_annotated ? count : NO_SLOT;
    for (uint32_t left = is_annotated ? WK_ANNOTATIONS : 0; left > 0; left--)
        r->wanted[leaves[count++] = r->input->leaf_count - left] = true;
    r->rows = take_kept(r);
    sluice_status status =
        r->parquet || r->rows ? SLUICE_OK : st_arrow_reader_new(r->input, leaves, count, &r->rows, err);
    free(leaves);
    return status;
}

static sluice_status find_refusing(arrow_reader *r, const wk_columns *columns, sluice_error *err)
{
    st_column_spec *specs = NULL;
    uint32_t count = 0;
    bool any = false;

    if (!(r->refusing = calloc((size_t)r->mapping->field_count + 1, sizeof *r->refusing)))
        return pf_fail_memory(err);
    PF_TRY(st_type_columns(columns->schema, columns->type, &specs, &count, err));
    for (uint32_t i = 0; i < r->mapping->field_count; i++) {
        const wk_target *target = &r->mapping->targets[i];
        bool refuses =
            is_value(target) && wk_arrow_conversion(r->state->columns[i].field, type_of(specs, target)) == WK_NULLS;
        r->refusing[i] = refuses ? type_of(specs, target) : ST_KINDS;
        any |= refuses;
    }
    st_type_columns_free(specs, count);
    if (!any) {
        free(r->refusing);
        r->refusing = NULL;
    }
    return SLUICE_OK;
}

static void open_parquet(arrow_reader *r, const wk_input *input)
{
    wk_parquet_reader *reader = &r->parquet_rows;

    *reader = (wk_parquet_reader){.wanted = r->wanted, .first = r->next, .end = r->end};
    for (; input && input->format == &wk_arrow_ops && reader->file_count < WK_PARQUET_FILES; input = input->next) {
        const wk_arrow_state *state = *input->state;
        if (!state || !state->input || !state->parquet)
            break;
        reader->files[reader->file_count++] = state->parquet;
    }
}

static sluice_status open_reader(const wk_chunk_view *view, void **ret_reader, sluice_error *err)
{
    wk_arrow_state *state = NULL;
    arrow_reader *r = NULL;
    sluice_status status;

    PF_TRY(wk_arrow_state_get(view->input, &state, err));
    if (state->input == NULL)
        return pf_fail(err, SLUICE_INPUT_CHANGED, "an input file changed while it was read");
    r = calloc(1, sizeof *r);
    if (r == NULL)
        return pf_fail_memory(err);
    r->state = state;
    r->input = state->input;
    r->parquet = state->parquet;
    r->mapping = &view->columns->mapping;
    r->record = (wk_record){.kept = r->mapping->field_count, .count = r->mapping->field_count, .mapping = r->mapping};
    r->next = view->place->first_record;
    r->end = r->next + view->place->records;
    r->batch = find_batch(r->input, r->next);
    PF_GOTO(status, failed, open_rows(r, view->input->dialect->annotated, err));
    if (r->parquet)
        open_parquet(r, view->input);
    if (view->columns->type) /* inference has none */
        PF_GOTO(status, failed, find_refusing(r, view->columns, err));
    *ret_reader = r;
    return SLUICE_OK;
failed:
    close_reader(r);
    return status;
}

/* Where in the input its content is wrong: the column, where one is known. */
static sluice_status blame(const arrow_reader *r, sluice_status status, uint32_t leaf, sluice_error *error,
                           sluice_error *err)
{
    if (!wk_arrow_is_content(status, error)) {
        if (err)
            *err = *error;
        return status;
    }
    (void)pf_fail_private_for(err, error->code, pf_reason_of(error), error->message, "column %s: %s",
                              r->input->leaves[leaf].name, error->text);
    if (error->hint[0])
        pf_hint(err, "%s", error->hint);
    return error->code;
}

static sluice_status read_slice(arrow_reader *r, sluice_error *err)
{
    uint64_t wanted = r->end - r->next;
    uint32_t leaf = 0;
    sluice_error error;

    r->first = r->next;
    r->native_known = false;
    if (r->parquet) {
        const sluice_status status = wk_parquet_read(&r->parquet_rows, r->next, &r->arrays, &r->first, &r->count, err);
        if (status != SLUICE_OK)
            r->next = r->first;
        return status;
    }
    while (r->batch < r->input->batch_count &&
           r->input->batches[r->batch].first_row + r->input->batches[r->batch].rows <= r->next)
        r->batch++;
    if (r->batch == r->input->batch_count) {
        error = r->input->damage;
        (void)wk_arrow_is_content(error.code, &error);
        if (err)
            *err = error;
        return error.code;
    }
    const st_arrow_batch_place *batch = &r->input->batches[r->batch];
    pf_error_clear(&error);
    sluice_status status =
        st_arrow_read(r->rows, r->batch, r->next - batch->first_row, wanted < SLICE_ROWS ? wanted : SLICE_ROWS,
                      &r->arrays, &r->count, &leaf, &error);
    if (status != SLUICE_OK)
        return blame(r, status, leaf, &error, err);
    return SLUICE_OK;
}

static sluice_status get(const arrow_reader *r, uint32_t i, st_arrow_value *ret_value, sluice_error *err)
{
    if (r->slots[i] != RANGE_SLOT)
        return st_arrow_get(&r->arrays[r->slots[i]], r->row, ret_value, err);
    __int128 number = r->state->range_start + (__int128)r->state->range_step * (r->first + r->row);
    *ret_value = (st_arrow_value){.class = ST_CLASS_SIGNED, .i64 = (int64_t)number};
    return SLUICE_OK;
}

sluice_status wk_arrow_record_get(const wk_record *record, uint32_t field, st_arrow_value *ret_value, sluice_error *err)
{
    const arrow_reader *r = (const arrow_reader *)record;

    if (r->slots[field] != NO_SLOT)
        return get(r, field, ret_value, err);
    *ret_value = (st_arrow_value){.class = ST_CLASS_NOTHING};
    return SLUICE_OK;
}

/* The fault is the column's, so skipping rows does not pass it. */
static sluice_status check_nulls(const arrow_reader *r, sluice_error *err)
{
    for (uint32_t i = 0; i < r->mapping->field_count; i++) {
        st_arrow_value value = {.class = ST_CLASS_NOTHING};
        if (r->refusing[i] != ST_KINDS)
            PF_TRY(get(r, i, &value, err));
        if (value.class != ST_CLASS_NOTHING)
            return wk_arrow_refuse(r->mapping->targets[i].name, r->state->columns[i].field, r->refusing[i],
                                   SLUICE_CONSTRAINT_TYPE, err);
    }
    return SLUICE_OK;
}

static sluice_status read_annotations(arrow_reader *r, sluice_error *err)
{
    const st_arrow_array *arrays = &r->arrays[r->annotations];
    st_arrow_value line;

    PF_TRY(st_arrow_get(&arrays[WK_ANNOTATION_LINE], r->row, &line, err));
    r->record.line = (uint64_t)line.i64;
    return st_arrow_get(&arrays[WK_ANNOTATION_ABSENT], r->row, &r->absent, err);
}

static bool is_absent(const arrow_reader *r, uint32_t column)
{
    return r->annotations != NO_SLOT && r->absent.class != ST_CLASS_NOTHING && st_bit(r->absent.bytes, column);
}

static sluice_status next(void *reader, wk_record **ret_record, sluice_error *err)
{
    arrow_reader *r = reader;

    *ret_record = NULL;
    if (r->next == r->end)
        return SLUICE_OK;
    if (r->count == 0 || r->next - r->first == r->count) {
        r->count = 0;
        PF_TRY(read_slice(r, err));
    }
    r->row = r->next - r->first;
    if (r->refusing)
        PF_TRY(check_nulls(r, err));
    r->record.number = r->next++;
    r->record.line = r->next;
    r->record.length = 1;
    *ret_record = &r->record;
    return r->annotations == NO_SLOT ? SLUICE_OK : read_annotations(r, err);
}

static void place(const void *reader, uint64_t *ret_number, uint64_t *ret_line)
{
    const arrow_reader *r = reader;
    *ret_number = r->next;
    *ret_line = r->next + 1;
}

static const char *text_of(const wk_input *input, wk_record *record, uint32_t i, size_t *ret_length)
{
    arrow_reader *r = (arrow_reader *)record;
    st_arrow_value value;

    (void)input;
    r->text.length = 0;
    *ret_length = 0;
    if (r->slots[i] == NO_SLOT || get(r, i, &value, NULL) != SLUICE_OK ||
        wk_arrow_text(&value, &r->text, NULL) != SLUICE_OK)
        return "";
    *ret_length = r->text.length;
    return r->text.length ? (const char *)r->text.data : "";
}

static void show_value(st_json *json, arrow_reader *r, uint32_t i)
{
    st_arrow_value value;
    sluice_error error;
    size_t length;

    pf_error_clear(&error);
    if (get(r, i, &value, &error) != SLUICE_OK) { /* it cannot be said: why */
        st_json_text(json, error.text);
        return;
    }
    const char *text = text_of(NULL, &r->record, i, &length);
    bool number = value.class == ST_CLASS_SIGNED || value.class == ST_CLASS_UNSIGNED || value.class == ST_CLASS_EXACT ||
                  (value.class == ST_CLASS_FLOATING && isfinite(value.f64));
    if (value.class == ST_CLASS_NOTHING)
        st_json_null(json);
    else if (number || value.class == ST_CLASS_TRUTH)
        st_json_raw(json, text, length);
    else
        st_json_lossy_text(json, text, length);
}

/* As an object of the columns that are loaded. */
static sluice_status show(wk_record *record, pf_buffer *buffer, sluice_error *err)
{
    arrow_reader *r = (arrow_reader *)record;
    st_json json;

    st_json_begin(&json, buffer);
    st_json_object(&json);
    for (uint32_t i = 0; i < record->kept; i++) {
        const char *name = r->mapping->targets[i].name;
        if (r->slots[i] == NO_SLOT || is_absent(r, i) || !st_utf8_is_valid(name, strlen(name)))
            continue;
        st_json_name(&json, name);
        show_value(&json, r, i);
    }
    st_json_object_end(&json);
    return st_json_end(&json, false, err);
}

/* ---- fields ---- */

static void add_cure(const arrow_reader *r, uint32_t i, wk_fault *fault)
{
    const st_arrow_field *field = r->state->columns[i].field;
    st_arrow_class class = st_arrow_field_class(st_arrow_field_is_list(field) ? field->children : field);
    const char *cure = wk_arrow_value_cure(field);

    if (fault->code != SLUICE_CONSTRAINT_TYPE || fault->hint[0])
        return;
    if (cure && st_arrow_field_is_list(field) && class != ST_CLASS_DAY && class != ST_CLASS_MOMENT) {
        st_type type = wk_arrow_type(field);
        wk_hint(fault, "give the property the type %s, or change the items first",
                st_type_name(st_vector_length(type) ? ST_LIST_OF(ST_FLOAT32) : type));
    } else if (cure) {
        const bool number = class == ST_CLASS_SIGNED || class == ST_CLASS_UNSIGNED || class == ST_CLASS_FLOATING ||
                            class == ST_CLASS_EXACT;
        wk_hint(fault, "%s%s", cure, number ? "; --evolve widens numbers" : "");
    }
}

/* A value that cannot be had is asked for again, to learn why: clearing an error for each value would cost more than
 * reading it. */
static sluice_status refuse_field(arrow_reader *r, uint32_t i, wk_fault *fault, sluice_error *err)
{
    st_arrow_value value;
    sluice_error error;

    pf_error_clear(&error);
    sluice_status status = get(r, i, &value, &error);
    if (status == SLUICE_OK)
        status = wk_arrow_text(&value, &r->text, &error);
    if (status == SLUICE_OK)
        return pf_fail(err, SLUICE_INPUT_CHANGED, "an input file changed while it was read");
    if (status == SLUICE_CONSTRAINT_TYPE) {
        wk_fault_set(fault, SLUICE_CONSTRAINT_TYPE, "column %s: %s", r->mapping->targets[i].name, error.text);
        add_cure(r, i, fault);
        return SLUICE_OK;
    }
    if (err)
        *err = error;
    return status;
}

static sluice_status add_field(wk_rows *rows, arrow_reader *r, uint32_t i, uint64_t *bytes, wk_fault *fault,
                               sluice_error *err)
{
    const wk_target *target = &r->mapping->targets[i];
    st_arrow_value value;
    size_t length;
    char shown[WK_SHOWN_ROOM];

    if (target->kind == WK_TARGET_IGNORE)
        return SLUICE_OK;
    fault->column = i;
    if (get(r, i, &value, NULL) != SLUICE_OK)
        return refuse_field(r, i, fault, err);
    if (value.class == ST_CLASS_NOTHING && is_absent(r, i) && wk_rows_may_be_null(rows, target))
        return st_append_null(rows->builders[target->column], err);
    if (is_value(target)) {
        PF_TRY(wk_arrow_put(rows, target, &value, bytes, fault, err));
        if (fault->present && value.class != ST_CLASS_NOTHING)
            add_cure(r, i, fault);
        return SLUICE_OK;
    }
    const char *text = text_of(rows->input, &r->record, i, &length);
    if (target->kind == WK_TARGET_LABEL)
        wk_rows_label(rows, target, text, length, fault);
    else if (value.class != ST_CLASS_NOTHING)
        wk_fault_set(fault, SLUICE_INPUT_SYNTAX, "column %u has no name, and holds %s", i + 1,
                     wk_shown(text, length, shown));
    return SLUICE_OK;
}

static void find_native(const wk_rows *rows, arrow_reader *r)
{
    for (uint32_t i = 0; i < r->mapping->field_count; i++) {
        const wk_target *target = &r->mapping->targets[i];
        r->native[i] = (wk_native){0};
        if (target->kind != WK_TARGET_COLUMN || !rows->quick[target->column].builder || r->slots[i] == RANGE_SLOT)
            continue;
        r->native[i] = wk_arrow_native(&r->arrays[r->slots[i]], rows->quick[target->column].type);
    }
    r->native_known = true;
}

static sluice_status add(wk_rows *rows, wk_record *record, wk_fault *fault, sluice_error *err)
{
    arrow_reader *r = (arrow_reader *)record;
    uint64_t bytes = 0;

    if (!r->native_known)
        find_native(rows, r);
    for (uint32_t i = 0; i < record->kept && !fault->present; i++) {
        if (r->cleared[i] == r->next)
            PF_TRY(wk_rows_nothing(rows, &r->mapping->targets[i], false, fault, err));
        else if (r->native[i].values &&
                 wk_native_append(r->native[i], r->row, rows->quick[r->mapping->targets[i].column].builder))
            bytes += WK_ARROW_VALUE_BYTES;
        else
            PF_TRY(add_field(rows, r, i, &bytes, fault, err));
    }
    record->length = bytes; /* what batches are measured by */
    return SLUICE_OK;
}

static void clear(wk_record *record, uint32_t i)
{
    arrow_reader *r = (arrow_reader *)record;
    r->cleared[i] = r->next;
}

/* Only numbers that are stored as they come. */
static sluice_status add_alike(wk_rows *rows, wk_record *record, uint64_t most, uint64_t *ret_count, sluice_error *err)
{
    arrow_reader *r = (arrow_reader *)record;
    const wk_target *targets = r->mapping->targets;
    const uint64_t left = (r->first + r->count < r->end ? r->first + r->count : r->end) - r->next;

    *ret_count = 0;
    if (r->annotations != NO_SLOT || r->refusing)
        return SLUICE_OK;
    for (uint32_t i = 0; i < record->kept; i++)
        if (r->slots[i] != NO_SLOT &&
            (!r->native[i].values || r->native[i].narrow != (rows->specs[targets[i].column].type == ST_INT32)))
            return SLUICE_OK;
    *ret_count = left < most ? left : most;
    for (uint32_t i = 0; i < record->kept; i++)
        if (r->slots[i] != NO_SLOT)
            PF_TRY(st_append_values(rows->builders[targets[i].column],
                                    r->native[i].values + (r->row + 1) * (r->native[i].narrow ? 4 : 8), *ret_count,
                                    err));
    r->next += *ret_count;
    return SLUICE_OK;
}

static void mark_absent(const wk_record *record, uint8_t *bits)
{
    const arrow_reader *r = (const arrow_reader *)record;

    for (uint32_t i = 0; i < record->kept; i++)
        if (r->mapping->targets[i].kind == WK_TARGET_COLUMN && is_absent(r, i))
            st_bit_set(bits, r->mapping->targets[i].column);
}

/* A sync lists the absent values of every row if the format can mark some, so other inputs go without. */
static void prepare(wk_input *input)
{
    if (!input->dialect->annotated)
        return;
    input->derived = wk_arrow_ops;
    input->derived.mark_absent = mark_absent;
    input->format = &input->derived;
}

/* ---- inference ---- */

static sluice_status list_columns(const wk_input *input, wk_column_fn *each, void *context, wk_fault *ret_fault,
                                  sluice_error *err)
{
    wk_arrow_state *state = NULL;

    PF_TRY(wk_arrow_state_get(input, &state, err));
    if (!state->input) {
        *ret_fault = state->fault;
        ret_fault->line = 1;
    }
    for (uint32_t i = 0; state->input && i < state->column_count; i++) {
        const wk_arrow_column *column = &state->columns[i];
        st_type type =
            st_arrow_field_is_readable(column->field) ? wk_arrow_inferred_type(column->field) : WK_UNREADABLE;
        PF_TRY(each(context, (wk_name){column->name, strlen(column->name)}, type, err));
    }
    return SLUICE_OK;
}

static sluice_status read_cell(const wk_input *input, wk_record *record, uint32_t i, wk_cell *ret_cell, wk_fault *fault,
                               sluice_error *err)
{
    arrow_reader *r = (arrow_reader *)record;
    st_arrow_value value = {.class = ST_CLASS_NOTHING};

    (void)input;
    if (is_absent(r, i)) {
        *ret_cell = (wk_cell){WK_CELL_ABSENT, "", 0};
        return SLUICE_OK;
    }
    r->text.length = 0;
    if (r->slots[i] != NO_SLOT &&
        (get(r, i, &value, NULL) != SLUICE_OK || wk_arrow_text(&value, &r->text, NULL) != SLUICE_OK))
        return refuse_field(r, i, fault, err);
    *ret_cell = (wk_cell){value.class == ST_CLASS_NOTHING ? WK_CELL_NULL : WK_CELL_STORED,
                          r->text.length ? (const char *)r->text.data : "", r->text.length};
    return SLUICE_OK;
}

static bool is_finite_item(st_datum item)
{
    const uint32_t narrow = UINT32_C(0xFF) << 23; /* the bits of the exponent */
    const uint64_t wide = UINT64_C(0x7FF) << 52;

    return item.bytes && (item.length == sizeof(float) ? (pf_get_u32(item.bytes) & narrow) != narrow
                                                       : (pf_get_u64(item.bytes) & wide) != wide);
}

void wk_arrow_read_floats(wk_record *record, uint32_t i, wk_floats *floats)
{
    arrow_reader *r = (arrow_reader *)record;
    st_arrow_value list;
    st_datum packed;

    floats->value = (st_datum){0};
    if (is_absent(r, i) || r->slots[i] == NO_SLOT || get(r, i, &list, NULL) != SLUICE_OK ||
        list.class != ST_CLASS_LIST || list.items->field->kind != ST_ARROW_FLOATING_POINT ||
        wk_arrow_datum(floats->type, NULL, &list, &floats->room, &packed, NULL) != SLUICE_OK)
        return;
    for (st_datum rest = packed, item; st_items_next(floats->type, &rest, &item);)
        if (!is_finite_item(item))
            return;
    floats->value = packed;
}

const wk_format_ops wk_arrow_ops = {.prepare = prepare,
                                    .release = wk_arrow_release,
                                    .scan = wk_arrow_scan,
                                    .join = wk_arrow_join,
                                    .map = map,
                                    .open = open_reader,
                                    .next = next,
                                    .place = place,
                                    .close = close_reader,
                                    .add = add,
                                    .clear = clear,
                                    .add_alike = add_alike,
                                    .columns = list_columns,
                                    .cell = read_cell,
                                    .text = text_of,
                                    .show = show};
