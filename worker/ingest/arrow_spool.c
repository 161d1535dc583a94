#include "worker/ingest/arrow_spool.h"

#include "platform/check.h"
#include "platform/reason.h"
#include "store/arrow/ipc.h"
#include "worker/ingest/arrow_value.h"
#include <stdlib.h>
#include <string.h>

#define BATCH_ROWS  65536u
#define BATCH_BYTES (UINT64_C(8) << 20) /* of texts in one column */

typedef struct spooler {
    st_c_input *input;
    st_column_spec *specs;
    st_column_builder **builders;
    st_column *views;
    wk_native *native;
    uint32_t count;
    st_ipc_writer *writer;
    st_datum_room room;
    uint64_t rows;
} spooler;

static void end(spooler *s)
{
    for (uint32_t i = 0; i < s->count; i++)
        st_column_builder_free(s->builders[i]);
    free(s->specs); /* names are the input's */
    free(s->builders);
    free(s->views);
    free(s->native);
    st_ipc_writer_free(s->writer);
    pf_buffer_free(&s->room.buffer);
    st_c_input_close(s->input);
}

/* A float32 has its own shortest text, and import infers int64 for the narrow unsigned integers. */
static st_type spooled_type(const st_arrow_field *field)
{
    if (field->kind == ST_ARROW_FLOATING_POINT && field->unit != ST_ARROW_DOUBLE)
        return ST_FLOAT32;
    return field->kind == ST_ARROW_INT && field->width < 64 ? ST_INT64 : wk_arrow_type(field);
}

static sluice_status add_column(spooler *s, uint32_t i, sluice_error *err)
{
    const char *name = NULL;
    const st_arrow_field *field = st_c_input_field(s->input, i, &name);

    if (!st_arrow_field_is_readable(field))
        return wk_arrow_refuse(name, field, ST_KINDS, SLUICE_UNSUPPORTED_FORMAT, err);
    s->specs[i] = (st_column_spec){.name = (char *)(uintptr_t)name,
                                   .type = spooled_type(field),
                                   .nullable = true,
                                   .extension = (st_arrow_field_is_list(field) ? field->children : field)->extension};
    if (s->specs[i].type == ST_JSON)
        s->specs[i].extension = ST_EXTENSION_NESTED; /* as plain JSON text it would load into a string, too */
    PF_TRY(st_column_builder_new(&s->specs[i], &s->builders[i], err));
    s->count++;
    return SLUICE_OK;
}

static sluice_status begin(spooler *s, const st_ipc_options *options, sluice_error *err)
{
    uint32_t count = st_c_input_columns(s->input);

    s->specs = calloc((size_t)count + 1, sizeof *s->specs);
    s->builders = calloc((size_t)count + 1, sizeof(st_column_builder *));
    s->views = calloc((size_t)count + 1, sizeof *s->views);
    s->native = calloc((size_t)count + 1, sizeof *s->native);
    if (!s->specs || !s->builders || !s->views || !s->native)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < count; i++)
        PF_TRY(add_column(s, i, err));
    const st_arrow_pairs *metadata = &st_c_input_root(s->input)->metadata; /* pandas may keep an index there */
    return st_ipc_writer_new(options, s->specs, count, metadata->count ? metadata : NULL, &s->writer, err);
}

static sluice_status flush(spooler *s, sluice_error *err)
{
    if (s->count == 0 || st_builder_length(s->builders[0]) == 0)
        return SLUICE_OK;
    for (uint32_t i = 0; i < s->count; i++)
        st_builder_view(s->builders[i], &s->views[i]);
    PF_TRY(st_ipc_write(s->writer, s->views, s->views[0].length, err));
    for (uint32_t i = 0; i < s->count; i++)
        st_builder_truncate(s->builders[i], 0);
    return SLUICE_OK;
}

static sluice_status add_row(spooler *s, const st_arrow_array *arrays, uint64_t row, sluice_error *err)
{
    bool full = s->count > 0 && st_builder_length(s->builders[0]) + 1 >= BATCH_ROWS;
    st_arrow_value value;
    sluice_error error;

    for (uint32_t i = 0; i < s->count; i++) {
        if (wk_native_append(s->native[i], row, s->builders[i]))
            continue;
        st_datum datum;
        sluice_status status = st_arrow_get(&arrays[i], row, &value, &error);
        if (status == SLUICE_OK)
            status = wk_arrow_datum(s->specs[i].type, NULL, &value, &s->room, &datum, &error);
        if (status == SLUICE_OK)
            status = st_append_datum(s->builders[i], datum, &error);
        if (status != SLUICE_OK) {
            const char *cure =
                st_vector_length(s->specs[i].type)
                    ? "cast the column to a list of variable size first, for a property of type list<float32>"
                    : wk_arrow_value_cure(arrays[i].field);
            (void)pf_fail_private_for(err, status, pf_reason_of(&error), error.message, "row %llu: column %.200s: %s",
                                      (unsigned long long)s->rows + 1, s->specs[i].name, error.text);
            if (cure && status == SLUICE_CONSTRAINT_TYPE)
                pf_hint(err, "%s", cure);
            return status;
        }
        full |= s->builders[i]->data_length >= BATCH_BYTES;
    }
    s->rows++;
    return full ? flush(s, err) : SLUICE_OK;
}

sluice_status wk_arrow_spool(struct ArrowArrayStream *stream, wk_arrow_put_fn *put, void *context, uint64_t *ret_rows,
                             sluice_error *err)
{
    st_ipc_options options = {.context = context, .put = put};
    spooler s = {0};
    const st_arrow_array *arrays = NULL;
    sluice_status status;

    *ret_rows = 0;
    PF_TRY(st_c_input_open(stream, &s.input, err));
    PF_GOTO(status, done, begin(&s, &options, err));
    do {
        uint64_t count = 0;
        PF_GOTO(status, done, st_c_input_next(s.input, &arrays, &count, err));
        for (uint32_t i = 0; arrays && i < s.count; i++)
            s.native[i] = wk_arrow_native(&arrays[i], s.specs[i].type);
        for (uint64_t row = 0; arrays && row < count; row++)
            PF_GOTO(status, done, add_row(&s, arrays, row, err));
    } while (arrays);
    PF_GOTO(status, done, flush(&s, err));
    status = st_ipc_finish(s.writer, NULL, err);
    *ret_rows = s.rows;
done:
    end(&s);
    return status;
}
