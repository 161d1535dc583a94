/*
 * usage: decode_fragment GRAPH_DIRECTORY TABLE FILE_NAME
 *
 * Prints the values that a fragment or a key directory stores, column by column, as a plain file would have them. It needs no commit
 * that names the file. Borrowed columns are skipped, since they belong to their lenders. For support/stored_text.py.
 */
#include "store/fragment/key_directory.h"
#include <stdio.h>
#include <stdlib.h>

/* The slots of nulls are printed too. */
static bool print_column(const st_column *column)
{
    const void *bytes = column->values;
    size_t length = column->length * st_type_width(column->type);

    for (uint32_t i = 0; i < column->child_count; i++)
        if (!print_column(&column->children[i]))
            return false;
    if (column->offsets && column->data) {
        bytes = column->data + column->offsets[0];
        length = (size_t)(column->offsets[column->length] - column->offsets[0]);
    }
    return length == 0 || fwrite(bytes, 1, length, stdout) == length;
}

static sluice_status print_columns(st_fragment *fragment, sluice_error *err)
{
    for (uint32_t batch = 0; batch < st_fragment_batches(fragment); batch++) {
        for (uint32_t i = 0; i < st_fragment_columns(fragment); i++) {
            st_column column;
            PF_TRY(st_fragment_column(fragment, batch, i, &column, err));
            if (!print_column(&column))
                return pf_fail(err, SLUICE_INTERNAL, "cannot write the output");
        }
    }
    return SLUICE_OK;
}

static sluice_status print_file(const char *graph, uint64_t table, const char *name, sluice_error *err)
{
    pf_volume *volume = NULL;
    st_fragment *fragment = NULL;
    st_fragment_info info = {0};
    pf_buffer type = {0};
    sluice_status status;

    PF_TRY(pf_volume_open(graph, PF_READ, &volume, err));
    PF_GOTO(status, done, st_fragment_look(volume, table, name, &info, &type, err));
    info.as_lender = true;
    PF_GOTO(status, done, st_fragment_open(volume, table, &info, &fragment, err));
    status = print_columns(fragment, err);
done:
    st_fragment_close(fragment);
    pf_buffer_free(&type);
    st_directories_forget(volume);
    pf_volume_close(volume);
    return status;
}

int main(int argc, char **argv)
{
    PF_ERROR(err);

    if (argc != 4)
        return 2;
    if (print_file(argv[1], strtoull(argv[2], NULL, 10), argv[3], &err) != SLUICE_OK) {
        (void)fprintf(stderr, "%s\n", err.message);
        return 1;
    }
    return fflush(stdout) != 0;
}
