#include "worker/sink/sink.h"

#include "platform/array.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "store/fragment/sorter.h"
#include "store/state/layout.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct wk_sink {
    wk_sink_setup setup;
    st_fragment_writer *writer;
    uint64_t written;
    uint32_t tries;
    uint64_t number; /* taken */
    char name[sizeof((st_fragment_info *)0)->name];
    wk_run_plan *plans;
    uint32_t plan_count;
    st_sorter *sorter;
    uint64_t *hashes;
};

/* ---- the runs of a type ---- */

static void add_plan(wk_run_plan *plans, uint32_t *count, st_run_use use, uint32_t unique, const uint32_t *properties,
                     uint32_t property_count, bool edge)
{
    wk_run_plan *plan = &plans[(*count)++];

    memset(plan, 0, sizeof *plan);
    plan->use = use;
    plan->unique = unique;
    if (use == ST_RUN_FROM || use == ST_RUN_TO) {
        plan->columns[plan->count++] = use == ST_RUN_TO;
        return;
    }
    if (use == ST_RUN_KEY && edge) {
        plan->columns[plan->count++] = 0;
        plan->columns[plan->count++] = 1;
    }
    for (uint32_t i = 0; i < property_count; i++)
        plan->columns[plan->count++] = properties[i] + (edge ? 2 : 0);
}

sluice_status wk_run_plans(const st_type_def *type, wk_run_plan **ret_plans, uint32_t *ret_count, sluice_error *err)
{
    wk_run_plan *plans = calloc(3 + (size_t)type->unique_count, sizeof *plans);

    *ret_count = 0;
    if (plans == NULL)
        return pf_fail_memory(err);
    if (type->edge ? type->identity == ST_EDGE_KEYED : type->key_count > 0)
        add_plan(plans, ret_count, ST_RUN_KEY, 0, type->key, type->key_count, type->edge);
    if (type->edge) {
        add_plan(plans, ret_count, ST_RUN_FROM, 0, NULL, 0, true);
        add_plan(plans, ret_count, ST_RUN_TO, 0, NULL, 0, true);
    }
    for (uint32_t i = 0; i < type->unique_count; i++)
        add_plan(plans, ret_count, ST_RUN_UNIQUE, type->uniques[i].id, type->uniques[i].properties,
                 type->uniques[i].count, type->edge);
    *ret_plans = plans;
    return SLUICE_OK;
}

sluice_status wk_run_is_exact(const st_schema *schema, const st_type_def *type, const wk_run_plan *plan,
                              bool *ret_exact, sluice_error *err)
{
    st_column_spec *specs = NULL;
    uint32_t count = 0;
    st_column column = {0};
    const st_column *only = &column;

    *ret_exact = false;
    if (plan->count != 1)
        return SLUICE_OK;
    PF_TRY(st_type_columns(schema, type, &specs, &count, err));
    column.type = specs[plan->columns[0]].type;
    if (column.type != ST_STRUCT)
        *ret_exact = st_key_hash_is_exact(&only, 1);
    st_type_columns_free(specs, count);
    return SLUICE_OK;
}

/* ---- batches ---- */

/* Tuples with a null never collide: they are not in the run. */
static sluice_status add_present(wk_sink *s, uint32_t run, const st_column *const *key, uint32_t count, uint64_t rows,
                                 sluice_error *err)
{
    uint64_t first = 0, end;

    for (uint64_t row = 0; row < rows; row = end) {
        first = row;
        while (first < rows && st_key_has_null(key, count, first))
            first++;
        end = first;
        while (end < rows && !st_key_has_null(key, count, end))
            end++;
        PF_TRY(st_sorter_add(s->sorter, run, s->hashes + first, end - first, s->written + first, err));
    }
    return SLUICE_OK;
}

static sluice_status add_entries(wk_sink *s, const st_column *columns, uint64_t rows, sluice_error *err)
{
    const st_column *key[ST_KEY_LEAVES_MAX];

    for (uint32_t p = 0; p < s->plan_count; p++) {
        const wk_run_plan *plan = &s->plans[p];
        for (uint32_t i = 0; i < plan->count; i++)
            key[i] = &columns[plan->columns[i]];
        st_key_hash_rows(key, plan->count, rows, s->hashes);
        if (plan->use == ST_RUN_UNIQUE)
            PF_TRY(add_present(s, p, key, plan->count, rows, err));
        else
            PF_TRY(st_sorter_add(s->sorter, p, s->hashes, rows, s->written, err));
    }
    return SLUICE_OK;
}

bool wk_is_scratch(const st_fragment_info *info)
{
    return strstr(info->name, WK_SCRATCH) != NULL;
}

sluice_status wk_fragment_open(const wk_spool *spool, uint64_t table, const st_fragment_info *info,
                               st_fragment **ret_fragment, sluice_error *err)
{
    char path[WK_SPOOL_PATH];

    if (!wk_is_scratch(info))
        return st_fragment_open(spool->volume, table, info, ret_fragment, err);
    wk_spool_path(spool, info->name, path);
    return st_fragment_open_at(spool->volume, path, table, info, ret_fragment, err);
}

static sluice_status finish_fragment(wk_sink *s, st_fragment_info *ret_info, sluice_error *err)
{
    st_fragment_writer *writer = s->writer;

    s->writer = NULL;
    PF_TRY(st_fragment_finish(writer, ret_info, err));
    memcpy(ret_info->name, s->name, sizeof s->name);
    return SLUICE_OK;
}

/* The first of the task's names that no earlier try has taken. */
static sluice_status create_fragment(wk_sink *s, sluice_error *err)
{
    const wk_sink_setup *setup = &s->setup;
    char path[WK_SPOOL_PATH];
    sluice_status status = SLUICE_ALREADY_EXISTS;
    sluice_error error;

    PF_TRY(PF_FAILPOINT(LOAD_BEFORE_FRAGMENT, err));
    for (uint32_t i = s->tries; i < WK_SINK_NAMES && status == SLUICE_ALREADY_EXISTS; i++) {
        s->number = setup->number + i;
        s->tries = i;
        int length = snprintf(s->name, sizeof s->name, "%s%" PRIu64 "%s.arrow", setup->scratch ? "" : setup->prefix,
                              s->number, setup->scratch ? WK_SCRATCH : "");
        PF_ALWAYS(length > 0 && (size_t)length < sizeof s->name);
        if (setup->mark && (size_t)length + strlen(setup->mark) < sizeof s->name)
            PF_ALWAYS(snprintf(s->name, sizeof s->name, "%s%" PRIu64 "%s.arrow", setup->prefix, s->number,
                               setup->mark) < (int)sizeof s->name);
        if (setup->scratch) {
            wk_spool_path(setup->spool, s->name, path);
            status = st_fragment_create_at(setup->volume, path, setup->type->table, setup->specs, setup->count,
                                           &s->writer, &error);
        } else {
            status = st_fragment_create(setup->volume, setup->type->table, s->name, setup->specs, setup->count,
                                        setup->compression, &s->writer, &error);
        }
    }
    if (status == SLUICE_ALREADY_EXISTS)
        return pf_fail(err, SLUICE_INTERNAL, "a fragment was tried %u times without success", WK_SINK_NAMES);
    if (status != SLUICE_OK && err)
        *err = error;
    for (uint32_t end = 0; status == SLUICE_OK && end < 2; end++)
        if (setup->coders[end])
            st_fragment_code_endpoint(s->writer, end, setup->coders[end]);
    return status;
}

#define ESCAPE_MAX 6u /* bytes of JSON for one of a string */

static uint64_t row_limit;

void wk_sink_limit_rows(uint64_t bytes)
{
    row_limit = bytes;
}

/* Of the rows [first, end), in values of variable length. */
static uint64_t bytes_of(const st_column *columns, uint32_t count, uint64_t first, uint64_t end)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < count; i++)
        bytes += columns[i].offsets ? (uint64_t)(columns[i].offsets[end] - columns[i].offsets[first]) : 0;
    return bytes;
}

/* What JSON adds to the strings of a row. */
static uint64_t escapes_of(const st_column *columns, uint32_t count, uint64_t row)
{
    uint64_t bytes = 0;
    for (const st_column *column = columns; column < columns + count; column++) {
        if (column->type != ST_STRING)
            continue;
        for (int32_t at = column->offsets[row]; at < column->offsets[row + 1]; at++) {
            uint8_t byte = column->data[at];
            bool is_short = byte == '"' || byte == '\\' || byte == '\n' || byte == '\r' || byte == '\t';
            bytes += is_short ? 1 : byte < ' ' ? ESCAPE_MAX - 1 : 0;
        }
    }
    return bytes;
}

bool wk_sink_limits_rows(void)
{
    return row_limit > 0;
}

sluice_status wk_sink_check_sizes(const st_type_def *type, const st_column *columns, uint32_t count, uint64_t rows,
                                  const bool *chosen, sluice_error *err)
{
    if (row_limit == 0 || bytes_of(columns, count, 0, rows) <= row_limit / ESCAPE_MAX)
        return SLUICE_OK;
    for (uint64_t row = 0; row < rows; row++) {
        uint64_t bytes = bytes_of(columns, count, row, row + 1);
        if (bytes > row_limit / ESCAPE_MAX)
            bytes += escapes_of(columns, count, row);
        if (bytes <= row_limit || (chosen && !chosen[row]))
            continue;
        pf_fail_private(err, SLUICE_RESOURCE_LIMIT, "a row is too large to be read back within the graph's memory",
                        "a row of %s would have %" PRIu64 " bytes, but the graph's memory allows %" PRIu64, type->name,
                        bytes, row_limit);
        pf_hint(err, "split the values among several rows, or ask the host's operator to raise the graph's \"memory\", "
                     "which is --memory in `sluice serve GRAPH`");
        return SLUICE_RESOURCE_LIMIT;
    }
    return SLUICE_OK;
}

static sluice_status write_batch(wk_sink *s, const st_column *columns, uint64_t rows, sluice_error *err)
{
    PF_TRY(wk_sink_check_sizes(s->setup.type, columns, s->setup.count, rows, NULL, err));
    if (s->writer == NULL)
        PF_TRY(create_fragment(s, err));
    return st_fragment_write(s->writer, columns, rows, err);
}

sluice_status wk_sink_write(wk_sink *s, const st_column *columns, uint64_t rows, sluice_error *err)
{
    PF_ASSERT(rows <= WK_SINK_ROWS);
    if (rows == 0)
        return SLUICE_OK;
    if (!s->setup.only_run)
        PF_TRY(write_batch(s, columns, rows, err));
    PF_TRY(add_entries(s, columns, rows, err));
    s->written += rows;
    return SLUICE_OK;
}

uint64_t wk_sink_rows(const wk_sink *s)
{
    return s->written;
}

uint32_t wk_sink_tries(const wk_sink *s)
{
    return s->tries;
}

/* ---- files ---- */

static void run_name(const wk_sink *s, const wk_run_plan *plan, char *ret_name, size_t room)
{
    static const char *const uses[] = {
        [ST_RUN_KEY] = "key", [ST_RUN_FROM] = "from", [ST_RUN_TO] = "to", [ST_RUN_UNIQUE] = "u"};
    char unique[16] = "";

    if (plan->use == ST_RUN_UNIQUE)
        (void)snprintf(unique, sizeof unique, "%u", plan->unique);
    (void)snprintf(ret_name, room, "%s%" PRIu64 ".%s%s.run", s->setup.prefix, s->number, uses[plan->use], unique);
}

typedef struct run_output {
    wk_sink *sink;
    const wk_run_plan *plan;
    st_run_info *info;
} run_output;

/* A run has the number of its fragment. One without a fragment takes the first name that it can create, since another try
 * of the task may be running, or may have reserved a name on an object store and died. */
static sluice_status write_run(void *context, const st_run_source *source, uint64_t count, sluice_error *err)
{
    const run_output *run = context;
    wk_sink *s = run->sink;
    char name[sizeof run->info->name];

    for (; s->tries < WK_SINK_NAMES; s->tries++) {
        if (s->setup.only_run)
            s->number = s->setup.number + s->tries;
        run_name(s, run->plan, name, sizeof name);
        const sluice_status status =
            st_run_write_sorted(s->setup.volume, s->setup.type->table, name, source, count, run->info, err);
        if (status != SLUICE_ALREADY_EXISTS || !s->setup.only_run)
            return status;
        pf_error_clear(err);
    }
    return pf_fail(err, SLUICE_INTERNAL, "a run was tried %u times without success", WK_SINK_NAMES);
}

static sluice_status write_runs(wk_sink *s, st_edit_add *add, sluice_error *err)
{
    for (uint32_t p = 0; p < s->plan_count; p++) {
        st_run_ref *ref = &add->runs[add->run_count];
        ref->use = s->plans[p].use;
        ref->unique = s->plans[p].unique;
        PF_TRY(st_sorter_read(s->sorter, p, write_run, &(run_output){s, &s->plans[p], &ref->info}, err));
        add->run_count++;
    }
    return SLUICE_OK;
}

sluice_status wk_sink_finish(wk_sink *s, st_edit_add *ret_add, sluice_error *err)
{
    if (s->written == 0)
        return SLUICE_OK;
    PF_TRY(PF_FAILPOINT(LOAD_AFTER_FRAGMENT_WRITE, err));
    if (!s->setup.only_run) {
        PF_TRY(st_layout_describe(s->setup.schema, s->setup.type, s->writer, err));
        ret_add->codings = st_fragment_writer_codings(s->writer);
        PF_TRY(finish_fragment(s, &ret_add->fragment, err));
    }
    ret_add->runs = calloc(s->plan_count + 1, sizeof *ret_add->runs);
    if (ret_add->runs == NULL)
        return pf_fail_memory(err);
    PF_TRY(write_runs(s, ret_add, err));
    return PF_FAILPOINT(LOAD_AFTER_FRAGMENT_SYNC, err);
}

/* ---- making ---- */

static void drop_end_plans(wk_sink *s)
{
    uint32_t kept = 0;

    for (uint32_t p = 0; p < s->plan_count; p++)
        if (s->plans[p].use != ST_RUN_FROM && s->plans[p].use != ST_RUN_TO)
            s->plans[kept++] = s->plans[p];
    s->plan_count = kept;
}

static void keep_only_plan(wk_sink *s)
{
    PF_ALWAYS(s->plan_count > 0 && s->setup.count == s->setup.only_run->count);
    s->plan_count = 1;
    s->plans[0] = *s->setup.only_run;
    for (uint32_t i = 0; i < s->setup.count; i++)
        s->plans[0].columns[i] = i;
}

sluice_status wk_sink_open(const wk_sink_setup *setup, wk_sink **ret_sink, sluice_error *err)
{
    sluice_status status;
    wk_sink *s = calloc(1, sizeof *s);

    if (s == NULL)
        return pf_fail_memory(err);
    s->setup = *setup;
    if (!setup->scratch && !setup->no_runs)
        PF_GOTO(status, failed, wk_run_plans(setup->type, &s->plans, &s->plan_count, err));
    if (setup->only_run)
        keep_only_plan(s);
    if (setup->no_ends)
        drop_end_plans(s);
    PF_GOTO(status, failed,
            st_sorter_open(setup->volume, setup->spool ? setup->spool->folder : NULL, s->plan_count, setup->expected,
                           &s->sorter, err));
    PF_GOTO(status, failed, PF_RESIZE(s->hashes, WK_SINK_ROWS, err));
    *ret_sink = s;
    return SLUICE_OK;
failed:
    wk_sink_close(s);
    return status;
}

void wk_sink_close(wk_sink *s)
{
    if (s == NULL)
        return;
    st_sorter_close(s->sorter);
    free(s->hashes);
    free(s->plans);
    st_fragment_abandon(s->writer);
    free(s);
}
