/* See schemas.h. */
#include "store/graph/schemas.h"
#include "store/graph/internal.h"
#include "store/graph/transaction.h"
#include "store/schema/large.h"
#include <string.h>

#define WAIT_MS 30000

static sluice_status write_file(st_graph *graph, sluice_error *err)
{
    struct st_last_schema *last = &graph->last_schema;
    if (last->is_large && last->base.bytes.length == 0)
        st_schema_base_find(graph->volume, &last->fetched, &last->base);
    return st_schema_file_write(graph->volume, &last->text, last->is_large ? &last->base : NULL, err);
}

static sluice_status lock_and_write(void *context, sluice_error *err)
{
    st_graph *graph = context;
    lk_lockfile *locks = NULL;
    PF_TRY(lk_lockfile_open(graph->volume, ST_GRAPH_LOCKS, &locks, err));
    sluice_status status = lk_take(locks, LK_GRAPH_RECLAIM, PF_LOCK_SHARED, pf_deadline_in_ms(WAIT_MS), err);
    if (status == SLUICE_OK)
        status = write_file(graph, err);
    lk_lockfile_close(locks);
    return status;
}

/* The commonest change appends an edge type, so the hash resumes if the older text's types are a prefix. */
static sluice_status make_text(struct st_last_schema *last, const st_schema *schema, const pf_buffer *older,
                               sluice_error *err)
{
    const size_t tail = strlen("]}\n");
    pf_buffer *text = &last->text.bytes;
    PF_TRY(pf_buffer_reserve(text, older->length + older->length / 16, err));
    PF_TRY(st_schema_encode(schema, text, err));
    size_t hashed = older->length > tail && older->length <= text->length ? older->length - tail : 0;
    if (hashed == 0 || memcmp(older->data, text->data, hashed) != 0) {
        if (last->stream)
            (void)pf_sha256_end(last->stream);
        last->stream = NULL;
        hashed = 0;
        PF_TRY(pf_sha256_begin(&last->stream, err));
    }
    pf_sha256_add(last->stream, text->data + hashed, text->length - tail - hashed);
    last->text.digest = pf_sha256_with(last->stream, text->data + text->length - tail, tail);
    return SLUICE_OK;
}

sluice_status st_graph_store_schema(st_graph *graph, const st_schema *schema, pf_sha256 *ret_identity,
                                    sluice_error *err)
{
    struct st_last_schema *last = &graph->last_schema;
    st_schema_free(last->decoded);
    last->decoded = NULL;
    last->is_large = st_schema_is_large(schema);
    pf_buffer older = last->text.bytes;
    last->text = (st_schema_text){0};
    const sluice_status status = make_text(last, schema, &older, err);
    pf_buffer_free(&older);
    if (status != SLUICE_OK) {
        last->text.bytes.length = 0; /* so the stream is not resumed */
        return status;
    }
    PF_TRY(st_graph_transact(graph, lock_and_write, graph, pf_deadline_in_ms(WAIT_MS), err));
    *ret_identity = last->text.digest;
    return SLUICE_OK;
}

sluice_status st_graph_store_grown_schema(st_graph *graph, st_schema *schema, pf_sha256 *ret_identity,
                                          sluice_error *err)
{
    PF_TRY(st_graph_store_schema(graph, schema, ret_identity, err));
    if (graph->last_schema.is_large)
        graph->last_schema.decoded = st_schema_share(schema);
    return SLUICE_OK;
}

sluice_status st_graph_fetch_new_schema(st_graph *graph, const pf_sha256 *identity, st_schema **ret_schema,
                                        sluice_error *err)
{
    struct st_last_schema *last = &graph->last_schema;
    if (!pf_sha256_equal(identity, &last->text.digest))
        return st_schema_fetch(graph->volume, identity, ret_schema, err);
    if (!last->decoded)
        PF_TRY(st_schema_decode(last->text.bytes.data, last->text.bytes.length, &last->decoded, err));
    *ret_schema = st_schema_share(last->decoded);
    return SLUICE_OK;
}

sluice_status st_graph_restore_schema(st_graph *graph, const pf_sha256 *identity, sluice_error *err)
{
    char path[ST_SCHEMA_PATH];
    bool exists = false;
    if (!pf_sha256_equal(identity, &graph->last_schema.text.digest))
        return SLUICE_OK;
    st_schema_path(identity, path);
    PF_TRY(pf_is_there(graph->volume, path, &exists, err));
    /* It may be another writer's file by now, whose name is not durable yet. */
    return exists ? pf_sync_dir(graph->volume, ST_SCHEMA_FOLDER, err) : write_file(graph, err);
}

sluice_status st_graph_fetch_past_schema(st_graph *graph, uint64_t incarnation, uint64_t generation,
                                         const pf_sha256 *identity, st_schema **ret_schema, sluice_error *err)
{
    bool expired = false;
    *ret_schema = NULL;
    const sluice_status status = st_schema_fetch(graph->volume, identity, ret_schema, err);
    if (status != SLUICE_CORRUPT ||
        st_graph_is_collected(graph, incarnation, generation, &expired, NULL) != SLUICE_OK || !expired)
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}
