/*
 * Graph handles: creating, opening and closing.
 */
#include "lib/call.h"
#include "platform/files/path.h"
#include "platform/files/temporary.h"
#include "platform/s3/s3.h"
#include "store/read/snapshot.h"
#include "store/schema/includes.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void destroy_graph(void *handle)
{
    sluice_graph *graph = handle;
    lib_idle_remove(graph);
    st_graph_close(graph->graph);
    free(graph->path);
    free(graph);
}

/* The program may change its working directory while the handle is open. */
static sluice_status make_absolute(const char *path, char **ret_path, sluice_error *err)
{
    char *folder, *absolute;
    if (pf_is_s3_url(path))
        return (*ret_path = strdup(path)) ? SLUICE_OK : pf_fail_memory(err);
    PF_TRY(pf_path_folder(path, &folder, err));
    *ret_path = asprintf(&absolute, "%s%s", folder, pf_path_name(path)) < 0 ? NULL : absolute;
    free(folder);
    return *ret_path ? SLUICE_OK : pf_fail_memory(err);
}

sluice_status sluice_open(const char *path, sluice_access access, sluice_graph **ret_graph, sluice_error *err)
{
    PF_TRY(lib_need(ret_graph, "ret_graph", err));
    *ret_graph = NULL;
    PF_TRY(lib_need(path, "the path", err));
    pf_preflight_without_children();
    pf_temporary_choose(path);
    sluice_graph *graph = calloc(1, sizeof *graph);
    if (!graph)
        return pf_fail_memory(err);
    sluice_status status = make_absolute(path, &graph->path, err);
    if (status == SLUICE_OK)
        status = op_graph_open(path, access == SLUICE_WRITE ? PF_WRITE : PF_READ, &graph->graph, err);
    if (status != SLUICE_OK) {
        free(graph->path);
        free(graph);
        return status;
    }
    pf_volume_leave_to_parent(st_graph_volume(graph->graph));
    graph->epoch = pf_id_new();
    lib_guard_init(&graph->guard, destroy_graph, graph);
    *ret_graph = graph;
    return SLUICE_OK;
}

sluice_status sluice_create(const char *path, const char *schema, size_t length, sluice_mode mode,
                            sluice_graph **ret_graph, sluice_error *err)
{
    op_call call = {.op = &op_init_def, .path = path};
    PF_TRY(lib_need(ret_graph, "ret_graph", err));
    *ret_graph = NULL;
    PF_TRY(lib_need(path, "the path", err));
    PF_TRY(lib_need(schema, "the schema", err));
    if ((unsigned)mode > SLUICE_QUEUED)
        return pf_fail(err, SLUICE_USAGE, "there is no such mode");
    op_set_content(&call, schema, length);
    op_set_number(&call, "mode", mode);
    PF_TRY(lib_run(NULL, &call, err));
    sluice_status status = sluice_open(path, SLUICE_WRITE, ret_graph, err);
    if (status != SLUICE_OK && err) /* it stands, though it could not be opened */
        err->committed = err->acknowledged = SLUICE_TRUE;
    return status;
}

/* Checks that the main branch has the types and keys of a schema file. */
static sluice_status check_schema(sluice_graph *graph, const char *text, size_t length, sluice_error *err)
{
    st_schema *wanted = NULL;
    st_snapshot *snapshot = NULL;
    sluice_status status;
    PF_TRY(st_schema_parse(text, length, "schema", &wanted, err));
    if (wanted->type_count == 0 && wanted->rule_count == 0) {
        st_schema_free(wanted);
        return SLUICE_OK;
    }
    PF_GOTO(status, done, st_snapshot_open(graph->graph, NULL, NULL, &snapshot, err));
    status = st_schema_check_includes(st_snapshot_view(snapshot)->schema, wanted, err);
done:
    st_snapshot_close(snapshot);
    st_schema_free(wanted);
    return status;
}

/* Opens a graph for writing, if it has the types and keys of the schema. That may be NULL. */
static sluice_status open_existing(const char *path, const char *schema, size_t length, sluice_graph **ret_graph,
                                   sluice_error *err)
{
    PF_TRY(sluice_open(path, SLUICE_WRITE, ret_graph, err));
    const sluice_status status = schema ? check_schema(*ret_graph, schema, length, err) : SLUICE_OK;
    if (status != SLUICE_OK) {
        sluice_close(*ret_graph);
        *ret_graph = NULL;
    }
    return status;
}

sluice_status sluice_open_or_create(const char *path, const char *schema, size_t length, sluice_mode mode,
                                    sluice_graph **ret_graph, sluice_error *err)
{
    sluice_error last = {0};
    sluice_status status = open_existing(path, schema, length, ret_graph, &last);
    if (status == SLUICE_NOT_FOUND || status == SLUICE_UNSUPPORTED_FORMAT) { /* the latter also while it is created */
        pf_error_clear(&last);
        status = sluice_create(path, schema, length, mode, ret_graph, &last);
    }
    if (status == SLUICE_ALREADY_EXISTS)
        return open_existing(path, schema, length, ret_graph, err);
    if (status != SLUICE_OK && err)
        *err = last;
    return status;
}

const char *sluice_temporary_directory(void)
{
    return pf_temporary_directory();
}

void sluice_close(sluice_graph *graph)
{
    if (graph)
        lib_guard_close(&graph->guard);
}

void sluice_graph_id(const sluice_graph *graph, char ret_id[SLUICE_ID_TEXT])
{
    pf_id_text(st_graph_id(graph->graph), ret_id);
}
