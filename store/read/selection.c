/*
 * Selections (see store/read/selection.h).
 */
#include "store/read/selection.h"
#include "store/read/reader.h"
#include <stdlib.h>

sluice_status st_filter_open(st_snapshot *snapshot, const st_type_def *type, const char *text, const char *parameters,
                             st_filter **ret_filter, sluice_error *err)
{
    st_column_spec *specs = NULL;
    uint32_t count = 0;
    PF_TRY(st_type_columns(snapshot->view->schema, type, &specs, &count, err));
    sluice_status status = st_filter_parse_with(text, parameters, specs, count, ret_filter, err);
    st_type_columns_free(specs, count);
    return status;
}

sluice_status st_select_bitmap(st_table_reader *reader, const st_filter *filter, uint32_t i, uint64_t *bits,
                               uint64_t *ret_count, sluice_error *err)
{
    uint64_t rows = reader->list.fragments[i].fragment.rows, first = 0;
    uint32_t count = reader->type->property_count + (reader->type->edge ? 2 : 0);
    st_fragment *fragment = NULL;
    sluice_status status = SLUICE_OK;
    uint8_t *keep = malloc(rows + 1);
    bool *needed = calloc(count + 1, sizeof *needed);
    st_column *views = calloc(count + 1, sizeof *views);
    const st_column **columns = calloc(count + 1, sizeof(st_column *));
    if (!keep || !needed || !views || !columns) {
        status = pf_fail_memory(err);
        goto done;
    }
    memset(keep, 1, rows);
    if (reader->list.dead[i])
        st_row_set_mask(reader->list.dead[i], 0, rows, keep);
    if (filter) {
        st_filter_mark(filter, needed);
        PF_GOTO(status, done, st_table_reader_fragment(reader, i, &fragment, err));
    }
    for (uint32_t batch = 0; filter && batch < st_fragment_batches(fragment); batch++) {
        for (uint32_t k = 0; k < count; k++) {
            columns[k] = &views[k];
            if (needed[k])
                PF_GOTO(status, done, st_table_reader_column(reader, fragment, batch, k, &views[k], err));
        }
        st_filter_apply(filter, columns, st_fragment_batch_rows(fragment, batch), keep + first);
        first += st_fragment_batch_rows(fragment, batch);
    }
    memset(bits, 0, (rows + 63) / 64 * sizeof *bits);
    *ret_count = 0;
    for (uint64_t row = 0; row < rows; row++) {
        bits[row / 64] |= (uint64_t)keep[row] << row % 64;
        *ret_count += keep[row];
    }
done:
    free(keep);
    free(needed);
    free(views);
    free(columns);
    return status;
}
