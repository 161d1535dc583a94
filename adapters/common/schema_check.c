/*
 * Rows under a schema that does not stand yet (adapters/common/schema_check.h): nulls, checks, unique tuples, cardinality. The
 * first row found ends it, named by its key; or, with a watch, all are told.
 */
#include "adapters/common/schema_check.h"
#include "platform/check.h"
#include "store/labels/extra_scan.h"
#include "store/read/key_text.h"
#include "store/read/semi_join.h"
#include "worker/ingest/check.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct schema_check {
    st_snapshot *rows; /* under the newer schema */
    const st_step *step;
    const st_type_def *type;
    const co_schema_watch *watch; /* NULL: none */
    sluice_error *err;
} schema_check;

/* "Person 7", "KNOWS 7 -> 8", "Note in row 12". */
static sluice_status name_row(const st_type_def *type, const st_column *const *columns, uint32_t count, uint64_t row,
                              uint64_t row_id, pf_buffer *text, sluice_error *err)
{
    char number[32];
    PF_TRY(pf_buffer_append_text(text, type->name, err));
    for (uint32_t i = 0; i < count; i++) {
        const char *between = i == 0 ? " " : type->edge && i == 1 ? " -> " : ", ";
        PF_TRY(pf_buffer_append_text(text, between, err));
        PF_TRY(st_value_text(columns[i], row, text, err));
    }
    if (count > 0)
        return SLUICE_OK;
    (void)snprintf(number, sizeof number, " in row %llu", (unsigned long long)row_id);
    return pf_buffer_append_text(text, number, err);
}

uint32_t co_schema_name_columns(const st_type_def *type, uint32_t *ret_columns)
{
    uint32_t count = 0;
    for (uint32_t end = 0; type->edge && end < 2; end++)
        ret_columns[count++] = end;
    for (uint32_t i = 0; i < type->key_count; i++)
        ret_columns[count++] = (type->edge ? 2 : 0) + type->key[i];
    return count;
}

static bool is_elsewhere(const schema_check *check, uint64_t row_id)
{
    return check->watch && check->watch->elsewhere(check->watch->context, check->step, row_id);
}

static sluice_status fail_with(sluice_status code, const char *safe, const pf_buffer *rows, const char *text,
                               sluice_error *err)
{
    (void)pf_fail_private(err, code, safe, "%.*s: %s", (int)rows->length, (const char *)rows->data, text);
    pf_hint(err, "change such rows first, then apply the schema again; nothing has changed");
    return code;
}

sluice_status co_schema_refuse(const co_schema_breach *breach, const char *safe, sluice_error *err)
{
    pf_buffer name = {0};
    sluice_status status =
        name_row(breach->type, breach->columns, breach->column_count, breach->row, breach->row_id, &name, err);
    if (status == SLUICE_OK)
        status = fail_with(breach->code, safe, &name, breach->text, err);
    pf_buffer_free(&name);
    return status;
}

/* With a watch it goes on. */
static sluice_status refuse(const schema_check *check, const co_schema_breach *breach, const char *safe)
{
    return check->watch ? check->watch->found(check->watch->context, breach, check->err)
                        : co_schema_refuse(breach, safe, check->err);
}

/* ---- single values ---- */

static sluice_status check_batch(const schema_check *check, const st_batch *batch, uint32_t name_count,
                                 const wk_check *rule)
{
    const st_column *value = &batch->columns[name_count], *names[ST_RUN_COLUMNS_MAX];
    const char *property = check->type->properties[check->step->property_after].name;
    char text[320];
    for (uint32_t i = 0; i < name_count; i++)
        names[i] = &batch->columns[i];
    (void)snprintf(text, sizeof text, "its %s is null", property);
    for (uint64_t row = 0; row < batch->rows; row++) {
        wk_fault fault = {0};
        bool is_null = st_column_is_null(value, row);
        if (is_null ? rule != NULL : !rule || !rule->any || wk_check_value(rule, property, value, row, &fault))
            continue;
        if (is_elsewhere(check, batch->row_ids[row]))
            continue;
        const co_schema_breach breach = {.type = check->type,
                                         .step = check->step,
                                         .code = is_null ? SLUICE_CONSTRAINT_NULL : fault.code,
                                         .columns = names,
                                         .column_count = name_count,
                                         .row = row,
                                         .row_id = batch->row_ids[row],
                                         .text = is_null ? text : fault.text};
        PF_TRY(refuse(check, &breach, is_null ? "a row lacks a required value" : "a row fails a new check"));
    }
    return check->watch ? st_watch_step(check->watch->progress, batch->rows, check->err) : SLUICE_OK;
}

/* `rule` NULL: there must be a value. */
static sluice_status check_rows(const schema_check *check, const wk_check *rule)
{
    uint32_t columns[ST_RUN_COLUMNS_MAX + 1], count = co_schema_name_columns(check->type, columns);
    st_scan *scan = NULL;
    const st_batch *batch = NULL;
    columns[count] = (check->type->edge ? 2 : 0) + (uint32_t)check->step->property_after;
    PF_TRY(st_scan_open(check->rows, check->type, columns, count + 1, &scan, check->err));
    sluice_status status = st_scan_next(scan, &batch, check->err);
    while (status == SLUICE_OK && batch) {
        status = check_batch(check, batch, count, rule);
        if (status == SLUICE_OK)
            status = st_scan_next(scan, &batch, check->err);
    }
    st_scan_close(scan);
    return status;
}

static sluice_status check_values(const schema_check *check)
{
    uint32_t at = (uint32_t)check->step->property_after;
    const st_property *property = &check->type->properties[at];
    wk_check rule = {0};
    PF_TRY(wk_check_make(property, property->type, st_type_key_has(check->type, at), &rule, check->err));
    sluice_status status = rule.any ? check_rows(check, &rule) : SLUICE_OK;
    wk_check_free(&rule);
    return status;
}

/* ---- values outside their column ---- */

sluice_status co_unique_in_extra(st_snapshot *rows, const st_type_def *type, const st_unique *unique,
                                 const char **ret_name, sluice_error *err)
{
    *ret_name = NULL;
    for (uint32_t i = 0; i < unique->count && !*ret_name; i++)
        PF_TRY(st_extra_search(rows, type, type->properties[unique->properties[i]].name, ret_name, NULL, err));
    return SLUICE_OK;
}

static sluice_status check_extra(st_snapshot *rows, const st_type_def *type, const st_unique *unique, sluice_error *err)
{
    const char *name = NULL;
    PF_TRY(co_unique_in_extra(rows, type, unique, &name, err));
    if (!name)
        return SLUICE_OK;
    pf_fail_private(err, SLUICE_CONSTRAINT_TYPE, "a unique property has values of several types",
                    "%s.%s cannot be unique: some of its values do not fit its column", type->name, name);
    pf_hint(err, "convert them to the column's type first, or use CREATE CONSTRAINT; nothing has changed");
    return SLUICE_CONSTRAINT_TYPE;
}

/* ---- rows of one value ---- */

void co_unique_names(const st_type_def *type, const st_unique *unique, char *ret_text, size_t size)
{
    const bool several = unique->count > 1;
    for (size_t i = 0, at = 0; i < unique->count; i++, at = strlen(ret_text))
        (void)snprintf(ret_text + at, size - at, "%s%s%s",
                       i > 0     ? ", "
                       : several ? "("
                                 : "",
                       type->properties[unique->properties[i]].name, several && i + 1 == unique->count ? ")" : "");
}

typedef struct group_check {
    const schema_check *check;
    st_join_side side;
    uint64_t most;
} group_check;

/* The row at a place, by its key and row id. */
static sluice_status take_place(const group_check *group, uint64_t place, st_row_key *key, uint32_t *ret_count,
                                uint64_t *ret_row_id)
{
    const schema_check *check = group->check;
    uint32_t columns[ST_RUN_COLUMNS_MAX];
    *ret_count = co_schema_name_columns(check->type, columns);
    PF_TRY(st_row_key_read(group->side.reader, columns, *ret_count, (uint32_t)(place >> 32), (uint32_t)place, key,
                           check->err));
    return st_place_row_id(group->side.reader, place, ret_row_id, check->err);
}

static sluice_status refuse_place(const group_check *group, uint64_t place, sluice_status code, const char *safe,
                                  const char *text)
{
    const schema_check *check = group->check;
    st_row_key key;
    co_schema_breach breach = {.type = check->type, .step = check->step, .code = code, .text = text};
    PF_TRY(take_place(group, place, &key, &breach.column_count, &breach.row_id));
    breach.columns = key.columns;
    breach.row = key.row;
    return refuse(check, &breach, safe);
}

/* Of a group those rows that are not judged elsewhere; *ret_left is malloc'd. */
static sluice_status leave_out(const group_check *group, const uint64_t *rows, uint64_t count, uint64_t **ret_left,
                               uint64_t *ret_count, sluice_error *err)
{
    *ret_count = 0;
    *ret_left = malloc((count + 1) * sizeof **ret_left);
    if (!*ret_left)
        return pf_fail_memory(err);
    for (uint64_t i = 0; i < count; i++) {
        uint64_t row_id = 0;
        if (group->check->watch)
            PF_TRY(st_place_row_id(group->side.reader, rows[i], &row_id, err));
        if (!is_elsewhere(group->check, row_id))
            (*ret_left)[(*ret_count)++] = rows[i];
    }
    return SLUICE_OK;
}

static sluice_status tell_twins(const group_check *group, const uint64_t *rows, uint64_t count, sluice_error *err)
{
    st_row_key key;
    uint32_t columns = 0;
    uint64_t row_id = 0;
    pf_buffer text = {0};
    sluice_status status;
    PF_GOTO(status, done, pf_buffer_append_text(&text, "it has the unique value of ", err));
    PF_GOTO(status, done, take_place(group, rows[0], &key, &columns, &row_id));
    PF_GOTO(status, done, name_row(group->check->type, key.columns, columns, key.row, row_id, &text, err));
    PF_GOTO(status, done, pf_buffer_append(&text, "", 1, err));
    for (uint64_t i = 1; i < count; i++)
        PF_GOTO(status, done,
                refuse_place(group, rows[i], SLUICE_CONSTRAINT_UNIQUE, "two rows violate a new unique constraint",
                             (const char *)text.data));
    status = SLUICE_OK;
done:
    pf_buffer_free(&text);
    return status;
}

static sluice_status find_twins(void *context, const uint64_t *rows, uint64_t count, sluice_error *err)
{
    uint64_t *left = NULL;
    uint64_t left_count = 0;
    sluice_status status = leave_out(context, rows, count, &left, &left_count, err);
    if (status == SLUICE_OK && left_count > 1)
        status = tell_twins(context, left, left_count, err);
    free(left);
    return status;
}

static sluice_status find_crowds(void *context, const uint64_t *rows, uint64_t count, sluice_error *err)
{
    const group_check *group = context;
    char text[160];
    uint64_t *left = NULL;
    uint64_t left_count = 0;
    sluice_status status = leave_out(group, rows, count, &left, &left_count, err);
    (void)snprintf(text, sizeof text, "its %s has %llu of these edges; the limit is %llu",
                   group->side.use == ST_RUN_FROM ? "from" : "to", (unsigned long long)left_count,
                   (unsigned long long)group->most);
    if (status == SLUICE_OK && left_count > group->most)
        status =
            refuse_place(group, left[group->most], SLUICE_CONSTRAINT_CARDINALITY, "a node has too many edges", text);
    free(left);
    return status;
}

static sluice_status check_groups(const schema_check *check, st_run_use use, st_key_group_fn *each, uint64_t most)
{
    group_check group = {check, {.use = use, .unique = use == ST_RUN_UNIQUE ? check->step->unique->id : 0}, most};
    const st_watch watch = check->watch ? check->watch->progress : (st_watch){0};
    uint32_t columns[ST_RUN_COLUMNS_MAX];
    if (most == ST_NO_LIMIT)
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(check->rows, check->type->table, &group.side.reader, check->err));
    return st_key_groups(st_join_walk(&group.side, watch, columns), most, each, &group, check->err);
}

/* ---- a new key ---- */

#define REPEATS_SHOWN 3u   /* keys, and rows of each */
#define REPEATS_BYTES 320u /* of text, after which no further key is shown */

typedef struct key_check {
    group_check group;
    uint32_t columns[ST_RUN_COLUMNS_MAX], count;
    uint64_t keys, rows; /* that repeat */
    pf_buffer text;
} key_check;

static sluice_status note_repeats(void *context, const uint64_t *rows, uint64_t count, sluice_error *err)
{
    key_check *check = context;
    const st_type_def *type = check->group.check->type;
    st_row_key key;
    check->rows += count;
    if (check->keys++ >= REPEATS_SHOWN || check->text.length > REPEATS_BYTES)
        return SLUICE_OK;
    for (uint64_t i = 0; i < count && i < REPEATS_SHOWN; i++) {
        uint32_t columns = 0;
        uint64_t id = 0;
        PF_TRY(pf_buffer_append_text(&check->text, i > 0 ? ", " : check->keys > 1 ? "; " : "", err));
        PF_TRY(take_place(&check->group, rows[i], &key, &columns, &id));
        PF_TRY(name_row(type, key.columns, columns, key.row, id, &check->text, err));
        if (type->edge && type->identity == ST_EDGE_PARALLEL)
            PF_TRY(pf_buffer_append_format(&check->text, err, " in row %llu", (unsigned long long)id));
    }
    PF_TRY(pf_buffer_append_text(&check->text, count > REPEATS_SHOWN ? ", ... share " : " share ", err));
    PF_TRY(st_row_key_read(check->group.side.reader, check->columns, check->count, (uint32_t)(rows[0] >> 32),
                           (uint32_t)rows[0], &key, err));
    return st_key_to_json(key.columns, check->count, key.row, &check->text, err);
}

sluice_status co_schema_check_key(st_snapshot *rows, const st_type_def *keyed, st_watch watch, sluice_error *err)
{
    const schema_check table = {rows, .type = st_schema_find_table(st_snapshot_view(rows)->schema, keyed->table),
                                .err = err};
    const uint32_t ends = keyed->edge ? 2 : 0;
    key_check check = {.group.check = &table};
    char text[128];

    check.count = st_run_columns(keyed, ST_RUN_KEY, 0, check.columns);
    for (uint32_t i = ends; i < check.count; i++) {
        const int at = st_type_find_property_id(table.type, keyed->properties[keyed->key[i - ends]].id);
        if (at < 0)
            return SLUICE_OK;
        check.columns[i] = ends + (uint32_t)at;
    }
    if (check.count == 0)
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(rows, keyed->table, &check.group.side.reader, err));
    const st_hash_walk walk = {.reader = check.group.side.reader,
                               .columns = check.columns,
                               .column_count = check.count,
                               .skips_nulls = true,
                               .watch = watch};
    sluice_status status = st_key_groups(walk, 1, note_repeats, &check, err);
    (void)snprintf(text, sizeof text, "the new key is not unique; in all, %llu rows share %llu of its values",
                   (unsigned long long)check.rows, (unsigned long long)check.keys);
    if (status == SLUICE_OK && check.keys > 0)
        status = fail_with(SLUICE_CONSTRAINT_UNIQUE, "two rows would have the same key", &check.text, text, err);
    pf_buffer_free(&check.text);
    return status;
}

/* ---- steps ---- */

static sluice_status check_step(const schema_check *check)
{
    const st_step_kind kind = check->step->kind;
    if (kind == ST_STEP_FORBID_NULL)
        return check_rows(check, NULL);
    if (kind == ST_STEP_TIGHTEN_CHECKS)
        return check_values(check);
    if (kind == ST_STEP_ADD_PROPERTY) {
        /* In a merge, its constraints may have changed since its initial value was set. */
        const st_property *added = &check->type->properties[check->step->property_after];
        if (!added->nullable && st_initial_is_null(added))
            PF_TRY(check_rows(check, NULL));
        return check_values(check);
    }
    if (kind == ST_STEP_ADD_UNIQUE) {
        PF_TRY(check_extra(check->rows, check->type, check->step->unique, check->err));
        return check_groups(check, ST_RUN_UNIQUE, find_twins, 1);
    }
    if (kind == ST_STEP_TIGHTEN_CARDINALITY) {
        PF_TRY(check_groups(check, ST_RUN_FROM, find_crowds, check->type->max_out));
        return check_groups(check, ST_RUN_TO, find_crowds, check->type->max_in);
    }
    return SLUICE_OK;
}

sluice_status co_schema_look(st_snapshot *rows, const st_evolution *evolution, const co_schema_watch *watch,
                             sluice_error *err)
{
    schema_check check = {.rows = rows, .watch = watch, .err = err};
    for (uint32_t i = 0; i < evolution->count; i++) {
        check.step = &evolution->steps[i];
        check.type = check.step->after;
        PF_TRY(check_step(&check));
    }
    return SLUICE_OK;
}

/* `stored` NULL: all tables are readable. */
static sluice_status check_plan(st_snapshot *rows, const st_view *stored, const co_schema_plan *plan, sluice_error *err)
{
    for (uint32_t i = 0; i < plan->evolution.count; i++) {
        const st_step *step = &plan->evolution.steps[i];
        if (plan->steps[i].cost == CO_COST_CHECKS && !(stored && co_schema_outdates(stored, plan->newer, step->after)))
            PF_TRY(check_step(&(schema_check){rows, step, step->after, .err = err}));
    }
    return SLUICE_OK;
}

sluice_status co_schema_check_rows(st_snapshot *rows, const co_schema_plan *plan, sluice_error *err)
{
    return check_plan(rows, NULL, plan, err);
}

sluice_status co_schema_check(st_snapshot *base, const co_schema_plan *plan, sluice_error *err)
{
    st_snapshot *rows = NULL;
    PF_TRY(st_snapshot_recast(base, plan->newer, &rows, err));
    sluice_status status = check_plan(rows, st_snapshot_view(base), plan, err);
    st_snapshot_close(rows);
    return status;
}
