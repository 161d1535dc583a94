/*
 * The directories of a graph that may be empty: creating those of a table, and restoring all after a copy lost them.
 *
 * Crash rule: a missing top-level directory is the sign that a restore is due, so those come last, each synced before
 * the next is made. Concurrent restores need no lock.
 */
#include "store/graph/graph.h"
#include "store/schema/grow.h"
#include <stdio.h>

/* Found counts as made: its name may be another's, not yet durable, so the caller syncs the parent in any case. */
static sluice_status make(pf_volume *volume, const char *path, sluice_error *err)
{
    sluice_error probe = {0};
    sluice_status status = pf_make_folder(volume, path, &probe);
    if (status == SLUICE_OK || status == SLUICE_ALREADY_EXISTS)
        return SLUICE_OK;
    if (err)
        *err = probe;
    return status;
}

sluice_status st_table_make_folders(pf_volume *volume, uint64_t table, sluice_error *err)
{
    static const char *const folders[] = {"fragments", "lists", "keys", "deletions", "indexes"};
    char parent[48], path[64];
    (void)snprintf(parent, sizeof(parent), "tables/%llu", (unsigned long long)table);
    PF_TRY(make(volume, parent, err));
    for (size_t i = 0; i < sizeof(folders) / sizeof(folders[0]); i++) {
        (void)snprintf(path, sizeof(path), "%s/%s", parent, folders[i]);
        PF_TRY(make(volume, path, err));
    }
    PF_TRY(pf_sync_dir(volume, parent, err));
    return pf_sync_dir(volume, "tables", err);
}

/* Tables that statements added are not counted by control/, so only the schema files name them. */
static sluice_status restore_derived(void *volume, const char *name, pf_kind kind, sluice_error *err)
{
    char text[PF_SHA256_TEXT];
    pf_sha256 identity;
    st_schema *schema = NULL;
    (void)snprintf(text, sizeof text, "%s", name);
    /* A file that a crash left incomplete is named by no commit; a damaged one is reported when it is needed. */
    if (kind != PF_KIND_FILE || !pf_sha256_parse(text, &identity) ||
        st_schema_fetch(volume, &identity, &schema, NULL) != SLUICE_OK)
        return SLUICE_OK;
    sluice_status status = SLUICE_OK;
    for (uint32_t i = 0; i < schema->type_count && status == SLUICE_OK; i++)
        if (schema->types[i].table >= ST_DERIVED_ID_FIRST)
            status = st_table_make_folders(volume, schema->types[i].table, err);
    st_schema_free(schema);
    return status;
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
    PF_TRY(make(volume, "cache", err));
    PF_TRY(make(volume, "tables", err));
    for (uint64_t table = ST_FIRST_TABLE; table < end; table++)
        PF_TRY(st_table_make_folders(volume, table, err));
    PF_TRY(pf_list_if_there(volume, "schema", restore_derived, volume, err));
    for (size_t i = 0; i < sizeof top / sizeof top[0]; i++) {
        PF_TRY(pf_sync_dir(volume, "", err));
        PF_TRY(make(volume, top[i], err));
    }
    return pf_sync_dir(volume, "", err);
}
