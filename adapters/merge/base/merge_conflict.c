/*
 * The conflicts of a merge: what stands in the way, in the order in which it was found; counted beyond what is listed.
 */
#include "adapters/merge/base/merge_job.h"
#include "platform/check.h"
#include "store/format/json.h"
#include "store/fragment/fragment_format.h"
#include "store/labels/rule_values.h"
#include "store/read/key_text.h"
#include "store/schema/property_rules.h"
#include <stdlib.h>
#include <string.h>

const char *co_conflict_kind_name(co_conflict_kind kind)
{
    switch (kind) {
    case CO_CONFLICT_INSERT:
        return "divergent-insert";
    case CO_CONFLICT_UPDATE:
        return "divergent-update";
    case CO_CONFLICT_DELETE:
        return "delete-update";
    case CO_CONFLICT_EDGE:
        return "orphan-edge";
    case CO_CONFLICT_UNIQUE:
        return "unique";
    case CO_CONFLICT_CARDINALITY:
        return "cardinality";
    case CO_CONFLICT_VALUE:
        return "value";
    case CO_CONFLICT_SCHEMA:
        return "schema";
    case CO_CONFLICT_REPLACED:
        return "divergent-replace";
    case CO_CONFLICT_ALIKE:
        return "look-alike";
    }
    return "unknown";
}

static void free_conflict(co_conflict *conflict)
{
    free(conflict->type);
    free(conflict->key);
    free(conflict->property);
    free(conflict->text);
    for (unsigned side = 0; side < CO_SIDES; side++)
        free(conflict->values[side]);
}

void mrg_conflicts_drop(co_merge_result *result)
{
    for (uint32_t i = 0; i < result->conflict_count; i++)
        free_conflict(&result->conflicts[i]);
    free(result->conflicts);
    result->conflicts = NULL;
    result->conflict_count = 0;
    result->conflicts_found = 0;
    for (; result->dispute_count > 0; result->dispute_count--)
        free(result->disputes[result->dispute_count - 1].property);
}

static sluice_status add(mrg_job *job, co_conflict_kind kind, const char *type, const char *key, const char *property,
                         const char *text, co_conflict **ret_conflict, sluice_error *err)
{
    co_merge_result *result = job->result;
    *ret_conflict = NULL;
    if (result->conflicts_found++ >= CO_CONFLICTS_MAX)
        return SLUICE_OK;
    PF_TRY(PF_RESIZE(result->conflicts, (size_t)result->conflict_count + 1, err));
    co_conflict *conflict = &result->conflicts[result->conflict_count];
    *conflict = (co_conflict){.kind = kind,
                              .type = strdup(type),
                              .key = key ? strdup(key) : NULL,
                              .property = property ? strdup(property) : NULL,
                              .text = strdup(text)};
    if (!conflict->type || !conflict->text || (key && !conflict->key) || (property && !conflict->property)) {
        free_conflict(conflict);
        return pf_fail_memory(err);
    }
    result->conflict_count++;
    *ret_conflict = conflict;
    return SLUICE_OK;
}

sluice_status mrg_row_commit(st_table_reader *reader, uint64_t place, pf_id *ret_commit, sluice_error *err)
{
    const st_edit_add *add = &reader->list.fragments[place >> 32];
    st_fragment *opened = NULL;
    uint32_t batch = 0;
    uint64_t row = 0;
    st_column column = {0};
    *ret_commit = add->commit;
    if (!add->fragment.explicit_ids)
        return SLUICE_OK;
    PF_TRY(st_table_reader_fragment(reader, (uint32_t)(place >> 32), &opened, err));
    int at = st_fragment_find_name(opened, ST_FRAGMENT_COMMIT);
    st_fragment_locate(opened, (uint32_t)place, &batch, &row);
    if (at >= 0)
        PF_TRY(st_fragment_column(opened, batch, (uint32_t)at, &column, err));
    if (at < 0 || column.type != ST_COMMIT_ID || column.nulls > 0)
        return pf_fail(err, SLUICE_CORRUPT, "a fragment lacks the commits of its rows");
    if (!pf_id_is_nil((const pf_id *)column.values + row)) /* else the list supplies it */
        *ret_commit = ((const pf_id *)column.values)[row];
    return SLUICE_OK;
}

/* As JSON; several members are an array. */
static sluice_status name_row(st_table_reader *reader, st_run_use use, uint64_t place, pf_buffer *text,
                              sluice_error *err)
{
    st_join_value value;
    PF_TRY(st_join_read(&(st_join_side){.reader = reader, .use = use}, place, &value, err));
    return st_key_to_json(value.key.columns, value.count, value.key.row, text, err);
}

/* By its caption on the first side that has it, if its key is generated. */
static sluice_status name_endpoint(const mrg_job *job, st_join_side edge, uint64_t place, pf_buffer *text,
                                   sluice_error *err)
{
    const st_type_def *own = edge.reader->type;
    const st_type_def *type = &edge.reader->schema->types[edge.use == ST_RUN_FROM ? own->from : own->to];
    for (uint32_t side = 0; st_has_generated_key(type) && mrg_stored_side(job, side); side++) {
        st_element node;
        PF_TRY(st_table_reader_get(mrg_shown_side(job, side), type->table, &node.reader, err));
        PF_TRY(
            st_join_first(&edge, place, &(st_join_side){.reader = node.reader, .use = ST_RUN_KEY}, &node.place, err));
        if (node.place != ST_NOWHERE)
            return st_row_caption(node, text, NULL, err);
    }
    return name_row(edge.reader, edge.use, place, text, err);
}

/* The row's key and then the conflict's text, each terminated. A row id or a generated key says little, so the text gets
 * the node's caption or the edge's endpoints. */
static sluice_status describe(const mrg_job *job, st_table_reader *reader, uint64_t place, const char *text,
                              pf_buffer *out, sluice_error *err)
{
    const bool generated = st_has_generated_key(reader->type);
    PF_TRY(name_row(reader, ST_RUN_KEY, place, out, err));
    PF_TRY(pf_buffer_append(out, "", 1, err));
    PF_TRY(pf_buffer_append_text(out, text, err));
    if (reader->type->edge && (generated || mrg_is_keyless(reader->type))) {
        for (st_join_side edge = {.reader = reader, .use = ST_RUN_FROM}; edge.use <= ST_RUN_TO; edge.use++) {
            PF_TRY(pf_buffer_append_text(out, edge.use == ST_RUN_FROM ? " (the edge from " : " to ", err));
            PF_TRY(name_endpoint(job, edge, place, out, err));
        }
        PF_TRY(pf_buffer_append_text(out, ")", err));
    } else if (generated) {
        PF_TRY(pf_buffer_append_text(out, " (the node ", err));
        PF_TRY(st_row_caption((st_element){reader, place}, out, NULL, err));
        PF_TRY(pf_buffer_append_text(out, ")", err));
    }
    return pf_buffer_append(out, "", 1, err);
}

sluice_status mrg_conflict(mrg_job *job, co_conflict_kind kind, st_table_reader *reader, uint64_t place,
                           const char *property, const pf_id *ours, const pf_id *theirs, const char *text,
                           sluice_error *err)
{
    pf_buffer words = {0};
    co_conflict *conflict = NULL;
    sluice_status status = mrg_lists_conflicts(job) ? describe(job, reader, place, text, &words, err) : SLUICE_OK;
    const char *key = (const char *)words.data;
    if (status == SLUICE_OK)
        status = add(job, kind, reader->type->name, key, property, key ? key + strlen(key) + 1 : text, &conflict, err);
    pf_buffer_free(&words);
    PF_TRY(status);
    if (conflict) {
        conflict->ours = *ours;
        conflict->theirs = *theirs;
    }
    return SLUICE_OK;
}

sluice_status mrg_schema_conflict(mrg_job *job, const char *type, const char *key, const char *property,
                                  const char *text, sluice_error *err)
{
    co_conflict *conflict = NULL;
    PF_TRY(add(job, CO_CONFLICT_SCHEMA, type ? type : "schema", key, property, text, &conflict, err));
    if (conflict) {
        conflict->ours = st_snapshot_view(job->write->base)->head;
        conflict->theirs = st_snapshot_view(job->source.snapshot)->head;
    }
    return SLUICE_OK;
}

co_conflict_kind mrg_conflict_kind(sluice_status code)
{
    if (code == SLUICE_CONSTRAINT_ENDPOINT)
        return CO_CONFLICT_EDGE;
    if (code == SLUICE_CONSTRAINT_UNIQUE)
        return CO_CONFLICT_UNIQUE;
    return code == SLUICE_CONSTRAINT_CARDINALITY ? CO_CONFLICT_CARDINALITY : CO_CONFLICT_VALUE;
}

sluice_status mrg_row_conflict(mrg_job *job, sluice_status code, const char *type, const char *key,
                               const char *property, const pf_id *ours, const char *text, sluice_error *err)
{
    co_conflict *conflict = NULL;
    PF_TRY(add(job, mrg_conflict_kind(code), type, key, property, text, &conflict, err));
    if (conflict) {
        conflict->ours = *ours;
        conflict->theirs = st_snapshot_view(job->source.snapshot)->head;
    }
    return SLUICE_OK;
}

void mrg_advise_last(mrg_job *job, const char *remedy, const char *undo_remedy)
{
    co_merge_result *result = job->result;
    if (result->conflicts_found > CO_CONFLICTS_MAX)
        return;
    result->conflicts[result->conflict_count - 1].remedy = remedy;
    result->conflicts[result->conflict_count - 1].undo_remedy = undo_remedy;
}

/* ---- values ---- */

static sluice_status attach(co_merge_result *result, co_merge_side side, const pf_buffer *json, sluice_error *err)
{
    char **value = &result->conflicts[result->conflict_count - 1].values[side];
    *value = strndup((const char *)json->data, json->length);
    return *value ? SLUICE_OK : pf_fail_memory(err);
}

/* In the type of `spec`, if the column's is narrower. A base's is wider if both sides have reverted a widening. */
static sluice_status value_json(const st_column_spec *spec, const st_column *column, uint64_t row, pf_buffer *text,
                                sluice_error *err)
{
    st_column_builder *builder = NULL;
    st_column widened;
    if (!st_type_widens(column->type, spec->type))
        return st_value_json(column, row, text, err);
    PF_TRY(st_column_builder_new(spec, &builder, err));
    sluice_status status = st_append_from(builder, column, row, err);
    st_builder_view(builder, &widened);
    if (status == SLUICE_OK)
        status = st_value_json(&widened, 0, text, err);
    st_column_builder_free(builder);
    return status;
}

sluice_status mrg_conflict_value(mrg_job *job, co_merge_side side, const st_column_spec *spec, const st_column *column,
                                 uint64_t row, sluice_error *err)
{
    pf_buffer text = {0};
    if (job->result->conflicts_found > CO_CONFLICTS_MAX)
        return SLUICE_OK;
    sluice_status status = value_json(spec, column, row, &text, err);
    if (status == SLUICE_OK)
        status = attach(job->result, side, &text, err);
    pf_buffer_free(&text);
    return status;
}

sluice_status mrg_conflict_datum(mrg_job *job, co_merge_side side, st_type type, st_datum value, sluice_error *err)
{
    pf_buffer text = {0};
    if (job->result->conflicts_found > CO_CONFLICTS_MAX)
        return SLUICE_OK;
    sluice_status status =
        value.bytes ? st_datum_json(type, value, &text, err) : pf_buffer_append_text(&text, "null", err);
    if (status == SLUICE_OK)
        status = attach(job->result, side, &text, err);
    pf_buffer_free(&text);
    return status;
}

sluice_status mrg_conflict_row(mrg_job *job, co_merge_side side, const mrg_table *table,
                               const st_row_cursor *const *values, sluice_error *err)
{
    pf_buffer text = {0}, value = {0};
    st_json json;
    sluice_status status;
    if (job->result->conflicts_found > CO_CONFLICTS_MAX)
        return SLUICE_OK;
    st_json_begin(&json, &text);
    st_json_object(&json);
    for (uint32_t i = 0; i < table->count; i++) {
        value.length = 0;
        PF_GOTO(status, done, value_json(&table->specs[i], &values[i]->columns[i], values[i]->row, &value, err));
        st_json_name(&json, table->specs[i].name);
        st_json_raw(&json, (const char *)value.data, value.length);
    }
    st_json_object_end(&json);
    PF_GOTO(status, done, st_json_end(&json, false, err));
    status = attach(job->result, side, &text, err);
done:
    pf_buffer_free(&value);
    pf_buffer_free(&text);
    return status;
}

/* ---- by property ---- */

sluice_status mrg_count_dispute(mrg_job *job, const char *property, unsigned suitable, sluice_error *err)
{
    co_merge_result *result = job->result;
    uint32_t at = 0;
    while (at < result->dispute_count && strcmp(result->disputes[at].property, property) != 0)
        at++;
    if (at == CO_DISPUTES_MAX)
        return SLUICE_OK;
    co_dispute *dispute = &result->disputes[at];
    if (at == result->dispute_count) {
        *dispute = (co_dispute){.property = strdup(property), .suitable = suitable};
        if (!dispute->property)
            return pf_fail_memory(err);
        result->dispute_count++;
    }
    dispute->conflicts++;
    dispute->suitable &= suitable;
    return SLUICE_OK;
}

static int compare_disputes(const void *a, const void *b)
{
    const co_dispute *one = a, *two = b;
    return one->conflicts != two->conflicts ? pf_compare_u64(&two->conflicts, &one->conflicts)
                                            : strcmp(one->property, two->property);
}

/* ---- the error ---- */

static const char *remedy(const co_conflict *conflict)
{
    if (conflict->remedy)
        return conflict->remedy;
    switch (conflict->kind) {
    case CO_CONFLICT_INSERT:
    case CO_CONFLICT_UPDATE:
    case CO_CONFLICT_DELETE:
        return "get with --branch shows each branch's version: change one of them, or resolve with --on-conflict ours "
               "or theirs; ours-value and theirs-value keep the row's other changes";
    case CO_CONFLICT_REPLACED:
        return "repeat the source's load on the target, with a file that has the changes of both; --on-conflict ours "
               "or theirs discards the other branch's changes to the whole node type, or to the edges between those "
               "nodes, also outside --where";
    case CO_CONFLICT_ALIKE:
        return MRG_ALIKE_REMEDY;
    case CO_CONFLICT_SCHEMA:
        return conflict->key ? "to keep the values, copy them to a new property; then drop the old one on both "
                               "branches with `schema apply` and merge again"
                             : "change one branch with `schema apply`, then merge again: rename or drop a name that "
                               "both added, otherwise make the definitions agree";
    case CO_CONFLICT_UNIQUE:
        return "the merged rows would violate a constraint: change or delete them on one branch, or DROP CONSTRAINT; "
               "then merge again";
    case CO_CONFLICT_VALUE:
        return "the merged rows would violate a constraint: change or delete them on one branch, or relax the property "
               "with `schema apply`, or DROP INDEX if a vector index fixes its type; then merge again";
    case CO_CONFLICT_EDGE:
    case CO_CONFLICT_CARDINALITY:
        break;
    }
    return "the merged rows would violate a constraint: change or delete them on one branch, then merge again";
}

static const char *suggest_rules(const co_merge_result *result)
{
    for (uint32_t i = 0; i < result->dispute_count; i++)
        if (result->disputes[i].suitable >> ST_SETTLE_MIN & 1)
            return "; --rule PROPERTY=ours, theirs, min, max or sum settles one property";
    return result->dispute_count > 0 ? "; --rule PROPERTY=ours or theirs settles one property" : "";
}

sluice_status mrg_fail_by_conflicts(co_merge_result *result, sluice_error *err)
{
    unsigned long long found = result->conflicts_found;
    sluice_status status =
        pf_fail(err, SLUICE_MERGE_CONFLICT, "%llu conflict%s; nothing was changed", found, found == 1 ? "" : "s");
    pf_details(err, "{\"conflicts\":%llu}", found);
    qsort(result->disputes, result->dispute_count, sizeof *result->disputes, compare_disputes);
    if (result->conflict_count > 0) /* schema, rows and constraints are checked in turn, so the first is typical */
        pf_hint(err, "%s%s", remedy(&result->conflicts[0]), suggest_rules(result));
    return status;
}
