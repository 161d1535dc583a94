/*
 * Splits (split.h): dividing a fragment list by bytes, and finding a split's commit again.
 */
#include "store/labels/split.h"
#include "platform/check.h"
#include "store/bucket/bucket.h"
#include "store/format/fields.h"
#include "store/read/reader.h"
#include "store/state/footprint.h"
#include <string.h>

static const st_field split_fields[] = {
    ST_FIELD_FORMAT("sluice-split/1"),
    ST_FIELD_ID(st_split, graph, "graph"),
    ST_FIELD_ID(st_split, commit, "commit"),
    ST_FIELD_U64(st_split, incarnation, "incarnation", .min = 1),
    ST_FIELD_U64(st_split, generation, "generation", .min = 1),
    ST_FIELD_NUMBER(st_split, index, "index"),
    ST_FIELD_U64(st_split, table, "table"),
    ST_FIELD_NUMBER(st_split, first, "first"),
    ST_FIELD_NUMBER(st_split, end, "end"),
    ST_FIELD_NUMBER(st_split, rows, "rows"),
    ST_FIELD_NUMBER(st_split, bytes, "bytes"),
    {0},
};

sluice_status st_split_source_open(st_snapshot *snapshot, const char *name, st_source **ret_source, sluice_error *err)
{
    st_snapshot *stored = NULL;
    PF_TRY(st_snapshot_as_stored(snapshot, &stored, err));
    return st_source_open_given(stored, name, ST_WANT_ANY, ret_source, err);
}

static uint64_t identity_of(const st_source *source)
{
    if (source->type)
        return source->type->table;
    const bool has_one_label = !source->alias && source->scope.count == 1; /* whichever way it was spelled */
    const char *name = has_one_label ? source->scope.labels[0] : source->name;
    return pf_xxh64_of(name, strlen(name));
}

/* Extends the split up to this fragment. A scan skips those without live rows. */
static sluice_status extend(st_split *split, st_source *source, uint32_t end, sluice_error *err)
{
    for (; split->end < end; split->end++) {
        const st_table_list *list = NULL;
        uint32_t i = 0;
        PF_TRY(st_source_fragment(source, split->end, &list, &i, err));
        const uint64_t live = list->fragments[i].fragment.rows - list->dead_count[i];
        split->rows += live;
        split->bytes += live ? st_add_plain_bytes(&list->fragments[i]) : 0;
    }
    return SLUICE_OK;
}

sluice_status st_splits_write(st_source *source, uint32_t count, pf_buffer *lines, sluice_error *err)
{
    const st_snapshot *snapshot = source->snapshot;
    const st_view *view = snapshot->view;
    st_split split = {.graph = *st_graph_id(snapshot->graph),
                      .commit = view->head,
                      .incarnation = view->incarnation,
                      .generation = view->generation,
                      .index = view->index,
                      .table = identity_of(source)};
    st_split all = {0};
    uint32_t fragments = 0;
    PF_ASSERT(snapshot->is_as_stored);
    PF_TRY(st_source_fragments(source, &fragments, err));
    PF_TRY(extend(&all, source, fragments, err));
    uint64_t rest = all.bytes;

    uint64_t left = count ? count : rest / ST_SPLIT_BYTES + 1;
    do {
        PF_ASSERT(left > 0); /* the last split's share is all the rest */
        const uint64_t share = rest / left--;
        /* A fragment belongs to the share in which its middle lies. */
        for (st_split longer = split; split.end < fragments; split = longer) {
            PF_TRY(extend(&longer, source, split.end + 1, err));
            const uint64_t next = longer.bytes - split.bytes;
            if (split.rows > 0 && next > 0 && split.bytes + next / 2 > share)
                break;
        }
        PF_TRY(st_fields_encode(split_fields, &split, lines, err));
        rest -= split.bytes;
        split.first = split.end;
        split.rows = split.bytes = 0;
    } while (split.end < fragments);
    return SLUICE_OK;
}

static sluice_status refuse(const char *reason, sluice_error *err)
{
    pf_fail(err, SLUICE_USAGE, "%s", reason);
    pf_hint(err, "pass one of the splits of this graph and type, unchanged");
    return SLUICE_USAGE;
}

sluice_status st_split_read(const pf_id *graph, const char *text, st_split *ret_split, sluice_error *err)
{
    pf_buffer line = {0};
    *ret_split = (st_split){0};
    sluice_status status = pf_buffer_append(&line, text, strlen(text), err);
    if (status == SLUICE_OK)
        status = pf_buffer_append(&line, "\n", 1, err);
    if (status == SLUICE_OK)
        status = st_fields_decode(split_fields, line.data, line.length, ret_split, err);
    pf_buffer_free(&line);
    if (status == SLUICE_CORRUPT)
        return refuse("the text is not a split", err);
    PF_TRY(status);
    return pf_id_equal(&ret_split->graph, graph) ? SLUICE_OK : refuse("the split is of another graph", err);
}

bool st_split_is_at(const st_split *split, const st_snapshot *snapshot)
{
    return snapshot->view->incarnation == split->incarnation && pf_id_equal(&snapshot->view->head, &split->commit);
}

static sluice_status stop_at_branch(void *context, const char *name, uint64_t incarnation, sluice_error *err)
{
    (void)name, (void)err;
    return incarnation == *(const uint64_t *)context ? SLUICE_ALREADY_EXISTS : SLUICE_OK;
}

/* gc removes the log of a deleted branch, whose absence is then no damage. */
static bool is_deleted(st_graph *graph, uint64_t incarnation)
{
    return incarnation != ST_MAIN_INCARNATION && st_ref_list(graph, stop_at_branch, &incarnation, NULL) == SLUICE_OK;
}

static sluice_status fail_expired(const st_split *split, const char *scope, sluice_error *err)
{
    char commit[PF_ID_TEXT];
    pf_id_text(&split->commit, commit);
    pf_error_clear(err);
    pf_fail(err, SLUICE_READ_SET_CHANGED, "the split's commit %s has expired, or is not in this %s", commit, scope);
    pf_hint(err, "make new splits, and keep their snapshot open or name it in a checkpoint until they are read");
    return SLUICE_READ_SET_CHANGED;
}

sluice_status st_split_open(st_graph *graph, const st_split *split, st_snapshot **ret_snapshot, sluice_error *err)
{
    const st_reach place = {.incarnation = split->incarnation, .generation = split->generation, .index = split->index};
    PF_TRY(st_bucket_refresh(st_graph_volume(graph), err));
    sluice_status status = st_snapshot_open_commit(graph, &place, ret_snapshot, err);
    if (status == SLUICE_OK && pf_id_equal(&(*ret_snapshot)->view->head, &split->commit))
        return SLUICE_OK;
    if (status == SLUICE_OK) { /* a copy of the graph that has had other commits since */
        st_snapshot_close(*ret_snapshot);
        *ret_snapshot = NULL;
    } else if (status != SLUICE_NOT_FOUND && (status != SLUICE_CORRUPT || !is_deleted(graph, split->incarnation))) {
        return status;
    }
    return fail_expired(split, "graph", err);
}

sluice_status st_split_open_on(st_graph *graph, const char *branch, const st_split *split, st_snapshot **ret_snapshot,
                               sluice_error *err)
{
    uint64_t incarnation = 0;
    PF_TRY(st_bucket_refresh(st_graph_volume(graph), err));
    PF_TRY(st_ref_read(graph, branch, &incarnation, err));
    char commit[PF_ID_TEXT];
    pf_id_text(&split->commit, commit);
    const sluice_status status = incarnation == split->incarnation
                                     ? st_split_open(graph, split, ret_snapshot, err)
                                     : st_snapshot_open(graph, branch, commit, ret_snapshot, err); /* if inherited */
    if (status == SLUICE_OK ? st_split_is_at(split, *ret_snapshot) : status != SLUICE_NOT_FOUND)
        return status;
    if (status == SLUICE_OK)
        st_snapshot_close(*ret_snapshot);
    *ret_snapshot = NULL;
    return fail_expired(split, "branch", err);
}

sluice_status st_split_check(const st_split *split, st_source *source, sluice_error *err)
{
    uint32_t fragments = 0;
    st_split found = {.end = split->first};
    const uint64_t as_spelled = pf_xxh64_of(source->name, strlen(source->name)); /* in the splits of 0.6.0 */
    PF_ASSERT(source->snapshot->is_as_stored);
    if (split->table != identity_of(source) && split->table != as_spelled)
        return refuse("the split is of another type", err);
    PF_TRY(st_source_fragments(source, &fragments, err));
    PF_TRY(extend(&found, source, split->end < fragments ? split->end : fragments, err));
    const bool fits =
        found.end == split->end && found.end <= fragments && found.rows == split->rows && found.bytes == split->bytes;
    return fits ? SLUICE_OK : refuse("the split does not match the rows of its commit", err);
}
