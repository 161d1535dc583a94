/*
 * The directories of a graph that may be empty: creating those of a table, and restoring all after a copy lost them.
 *
 * Crash rule: a missing top-level directory is the sign that a restore is due, so those come last, each synced before
 * the next is made. Concurrent restores need no lock.
 */
#include "store/fragment/table_files.h"
#include "store/graph/graph.h"
#include "store/graph/random_ids.h"
#include "store/schema/files.h"
#include <stdlib.h>

sluice_status st_table_make_folders(pf_volume *volume, uint64_t table, sluice_error *err)
{
    return st_table_directories_make(volume, table, err);
}

/* Tables that statements added are not counted by control/, so only the schema files name them. */
static sluice_status restore_derived(void *volume, const char *name, pf_kind kind, sluice_error *err)
{
    st_schema_file file;
    st_schema *schema = NULL;
    /* A file that a crash left incomplete is named by no commit; a damaged one is reported when it is needed. */
    if (kind != PF_KIND_FILE || st_schema_file_peek(volume, name, &file, NULL) != SLUICE_OK ||
        (file.kind != ST_SCHEMA_OPEN && file.kind != ST_SCHEMA_CLOSED) ||
        st_schema_fetch(volume, &file.digest, &schema, NULL) != SLUICE_OK)
        return SLUICE_OK;
    sluice_status status = SLUICE_OK;
    for (uint32_t i = 0; i < schema->type_count && status == SLUICE_OK; i++)
        if (schema->types[i].table >= ST_RANDOM_ID_FIRST)
            status = st_table_make_folders(volume, schema->types[i].table, err);
    st_schema_free(schema);
    return status;
}

/* A table of a large schema needs its directories only if it has files. */
static sluice_status complete_table(void *volume, const char *name, pf_kind kind, sluice_error *err)
{
    char *end = NULL;
    const uint64_t table = strtoull(name, &end, 10);
    return kind == PF_KIND_FOLDER && table >= ST_RANDOM_ID_FIRST && !*end ? st_table_make_folders(volume, table, err)
                                                                          : SLUICE_OK;
}

sluice_status st_graph_restore_directories(st_graph *graph, sluice_error *err)
{
    static const char *const top[] = {"quarantine", "audit", "attempts", "trash"};
    pf_volume *volume = st_graph_volume(graph);
    st_control control = {0};
    bool complete = true;

    for (size_t i = 0; complete && i < sizeof top / sizeof top[0]; i++)
        PF_TRY(pf_is_there(volume, top[i], &complete, err));
    if (complete)
        return SLUICE_OK;
    PF_TRY(st_control_read(graph, &control, err));
    uint64_t end = control.next_table;
    st_control_free(&control);
    PF_TRY(st_directory_make(volume, "cache", err));
    PF_TRY(st_directory_make(volume, "tables", err));
    for (uint64_t table = ST_FIRST_TABLE; table < end; table++)
        PF_TRY(st_table_make_folders(volume, table, err));
    PF_TRY(pf_list(volume, "tables", complete_table, volume, err));
    PF_TRY(pf_list_if_there(volume, "schema", restore_derived, volume, err));
    for (size_t i = 0; i < sizeof top / sizeof top[0]; i++) {
        PF_TRY(pf_sync_dir(volume, "", err));
        PF_TRY(st_directory_make(volume, top[i], err));
    }
    return pf_sync_dir(volume, "", err);
}
