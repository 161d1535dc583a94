/*
 * The filter of a sync (--where). In an open graph it may name a property that has no column in some type, or in any. A misspelled
 * name would be null in every row, so it must be one that some synced type has.
 *
 * As in a scan, a unique value stands for the generated key of an endpoint. It names a node of the plan's base, so every process
 * finds the same one, and the commit relies on that. The same holds for the kinds of a property (store/labels/row_filter.h).
 * Both are the filter's *premises*. If another commit changes them, the sync compares all rows again.
 */
#include "adapters/common/commit.h"
#include "adapters/load/sync/load_sync.h"
#include "coord/read_set/rule_reads.h"
#include "store/labels/element_text.h"
#include "store/labels/extra_scan.h"
#include "store/labels/row_filter.h"
#include "store/schema/nearest.h"
#include "store/value/scalar.h"

/* ---- endpoints by unique value ---- */

typedef struct filter_search {
    load_filter_scope scope;
    const st_type_def *type;
    co_write *write;     /* NULL: the reads are not declared */
    pf_buffer *premises; /* as load_sync_type.premises */
} filter_search;

static sluice_status read_value(void *context, const st_rule *rule, st_datum value, sluice_error *err)
{
    const filter_search *search = context;
    return search->write ? co_read_value(&search->write->reads, search->scope.base, rule, value, err) : SLUICE_OK;
}

static sluice_status read_node(co_write *write, st_element node, sluice_error *err)
{
    const st_type_def *type = node.reader->type;
    st_row_set *places = NULL;
    sluice_status status;

    PF_TRY(ad_gate_table(write, type->table, false, err));
    PF_TRY(st_row_set_new(&places, err));
    PF_GOTO(status, done, st_row_set_add(places, node.place, err));
    status = ad_commit_read(
        write, CO_READ_ROW,
        &(ad_keys){type, ST_RUN_KEY, .listed_max = ST_LISTED_HASHES_MAX, .reader = node.reader, .places = places}, err);
done:
    st_row_set_free(places);
    return status;
}

static bool is_given_by_type(const load_filter_scope *scope)
{
    const load_spec *given = scope->job->given ? scope->job->given->spec : scope->job->spec;

    for (uint32_t i = 0; i < given->input_count; i++) {
        const st_type_def *type = st_schema_find(scope->schema, given->inputs[i].type);
        if (type && type->edge)
            return true;
    }
    return false;
}

/* Marks the types with generated keys at this end of any synced edge. An integer stays a key wherever it may be a declared one, and
 * under a type's name. */
static bool may_be_unique_value(const load_filter_scope *scope, uint32_t end, bool is_integer, bool *types)
{
    const st_schema *schema = scope->schema;
    bool generated = false, declared = false;

    for (const st_type_def *edge = schema->types; edge < schema->types + schema->type_count; edge++) {
        if (!edge->edge || !scope->is_synced(scope->job, edge))
            continue;
        const uint32_t node = end ? edge->to : edge->from;
        generated |= types[node] = st_has_generated_key(&schema->types[node]);
        declared |= !types[node];
    }
    return generated && !(is_integer && (declared || is_given_by_type(scope)));
}

static sluice_status find_endpoint(void *context, uint32_t end, st_datum name, bool *named, pf_buffer *id,
                                   sluice_error *err)
{
    const filter_search *search = context;
    const st_schema *schema = search->scope.schema;
    const bool is_integer = st_parse_i64(name.bytes, name.length, &(int64_t){0}) == ST_PARSE_OK;
    st_element node = {0};
    bool *types = NULL;

    PF_TRY(PF_NEW(types, schema->type_count, err));
    const bool is_sought = may_be_unique_value(&search->scope, end, is_integer, types);
    const st_naming naming = {search->scope.base, &(st_scope){0}, .sought = read_value, context, types};
    const sluice_status status = is_sought ? st_node_find(&naming, name.bytes, name.length, &node, err) : SLUICE_OK;
    free(types);
    if (status != SLUICE_OK || !is_sought)
        return status;
    *named = node.reader || !is_integer; /* an integer may be the `_id` of a node of this load */
    if (node.reader && node.reader->type->table == schema->types[end ? search->type->to : search->type->from].table)
        PF_TRY(st_node_id_text(node, id, err));
    if (node.reader && search->write)
        PF_TRY(read_node(search->write, node, err));
    PF_TRY(pf_buffer_append(search->premises, id->data, id->length, err));
    return pf_buffer_append_text(search->premises, ",", err);
}

/* ---- parsing ---- */

typedef PF_ARRAY(st_source *) source_list;

static sluice_status add_source(const filter_search *search, const co_load_scope *scope, source_list *sources,
                                sluice_error *err)
{
    st_source *source = NULL;

    if (!scope->name && st_scope_extent(&scope->labels, search->type) == ST_NO_ROWS)
        return SLUICE_OK;
    PF_TRY(PF_ARRAY_RESERVE(sources, 1, err));
    PF_TRY(load_scope_open(scope, search->scope.stored, &source, err));
    if (source && (!scope->name || st_source_part(source, search->type->table)))
        sources->items[sources->count++] = source;
    else
        st_source_close(source);
    return SLUICE_OK;
}

/* The names under which the type is synced. A new type may have none. */
static sluice_status list_sources(const filter_search *search, source_list *sources, sluice_error *err)
{
    const co_load_options *options = search->scope.options;
    const co_load_scope whole = {search->type->name, .labels.edges = search->type->edge};

    for (uint32_t i = 0; i < options->scope_count; i++)
        PF_TRY(add_source(search, &options->scopes[i], sources, err));
    return options->scopes ? SLUICE_OK : add_source(search, &whole, sources, err);
}

static sluice_status parse_filter(filter_search search, st_filter **ret_filter, sluice_error *err)
{
    source_list sources = {0};
    sluice_status status = search.scope.schema->open ? list_sources(&search, &sources, err) : SLUICE_OK;
    const st_synced_rows rows = {search.scope.schema, search.type,   sources.items,
                                 sources.count,       find_endpoint, &search};

    if (status == SLUICE_OK)
        status = st_row_filter_parse(search.scope.options->where, &rows, search.premises, ret_filter, err);
    for (size_t i = 0; i < sources.count; i++)
        st_source_close(sources.items[i]);
    free(sources.items);
    if (status == SLUICE_USAGE && err && !err->hint[0])
        pf_hint(err, "--where applies to every type of the load; this is %.200s", search.type->name);
    return status;
}

sluice_status load_sync_parse_filter(load_filter_scope scope, const st_type_def *type, pf_buffer *premises,
                                     st_filter **ret_filter, sluice_error *err)
{
    return parse_filter((filter_search){scope, type, .premises = premises}, ret_filter, err);
}

static load_filter_scope scope_of_plan(const load_job *job)
{
    return (load_filter_scope){job,           job->plan.base,   job->payload.schema,
                               load_is_named, job->plan.stored, job->spec->options};
}

sluice_status load_sync_open_filter(const load_job *job, const st_type_def *type, load_sync_type *sync,
                                    sluice_error *err)
{
    return parse_filter((filter_search){scope_of_plan(job), type, .premises = &sync->premises}, &sync->filter, err);
}

/* Finds the filter's premises again, in the plan's current base. `write` may be NULL. */
static sluice_status compare_premises(const load_job *job, const load_sync_type *sync, co_write *write, bool *ret_same,
                                      sluice_error *err)
{
    st_filter *filter = NULL;
    pf_buffer premises = {0};

    *ret_same = true;
    if (sync->premises.length == 0)
        return SLUICE_OK;
    const sluice_status status =
        parse_filter((filter_search){scope_of_plan(job), sync->diff.type, write, &premises}, &filter, err);
    *ret_same =
        premises.length == sync->premises.length && memcmp(premises.data, sync->premises.data, premises.length) == 0;
    st_filter_free(filter);
    pf_buffer_free(&premises);
    return status;
}

sluice_status load_sync_premises_hold(const load_job *job, const load_sync_type *sync, bool *ret_same,
                                      sluice_error *err)
{
    return compare_premises(job, sync, NULL, ret_same, err);
}

sluice_status load_sync_read_named(const load_job *job, const load_sync_type *sync, co_write *write, sluice_error *err)
{
    bool is_same = false;

    PF_TRY(compare_premises(job, sync, write, &is_same, err));
    PF_ALWAYS(is_same);
    return SLUICE_OK;
}

/* ---- unknown properties ---- */

/* Without reading rows. The members of records are tallied only for a type with stored rows, so any other may have the name. */
static bool may_get_property(const load_sync_type *sync, const char *name, bool has_stored_rows)
{
    const st_properties layout = st_properties_of(sync->diff.type);
    const st_named property = st_properties_find(&layout, name);

    return st_type_find_property(sync->diff.type, name) >= 0 || wk_tally_records(&sync->members, &property) > 0 ||
           (!has_stored_rows && st_type_spills(sync->diff.type));
}

static sluice_status is_known(const load_job *job, const char *name, bool *ret_known, sluice_error *err)
{
    const load_sync_type *first = load_sync_of(job, job->payload.schema->types);
    const load_sync_type *end = first + job->payload.schema->type_count;
    const char *found = NULL;
    bool has_stored_rows = false;

    *ret_known = false;
    for (const load_sync_type *sync = first; sync < end; sync++)
        has_stored_rows |= sync->diff.buckets > 0;
    for (const load_sync_type *sync = first; sync < end && !*ret_known; sync++)
        *ret_known = sync->diff.type && may_get_property(sync, name, has_stored_rows);
    for (const load_sync_type *sync = first; sync < end && !*ret_known; sync++) {
        if (sync->diff.type)
            PF_TRY(st_extra_search(job->plan.base, sync->diff.type, name, &found, NULL, err));
        *ret_known = found != NULL;
    }
    return SLUICE_OK;
}

static sluice_status refuse_unknown(const st_type_def *type, const char *name, sluice_error *err)
{
    st_nearest nearest;

    st_nearest_begin(&nearest, name);
    for (uint32_t i = 0; i < type->property_count; i++)
        st_nearest_offer(&nearest, type->properties[i].name);
    (void)pf_fail_private(err, SLUICE_USAGE, "the filter names an unknown column", "filter: no column \"%s\"", name);
    if (nearest.best)
        pf_hint(err, "did you mean %s?", nearest.best);
    else
        pf_hint(err, "no synced type has this property; `sluice describe GRAPH --by label` lists them");
    return SLUICE_USAGE;
}

/* A name that no type has is a member in every filter, so the first filter has them all. */
sluice_status load_sync_check_filter(load_job *job, sluice_error *err)
{
    const load_sync_type *sync = load_sync_of(job, job->payload.schema->types);
    const load_sync_type *end = sync + job->payload.schema->type_count;
    const char *name;

    while (sync < end && !sync->filter)
        sync++;
    for (size_t i = 0; sync < end && (name = st_row_filter_member(sync->filter, i)); i++) {
        bool known = false;
        PF_TRY(is_known(job, name, &known, err));
        if (!known)
            return refuse_unknown(sync->diff.type, name, err);
    }
    return SLUICE_OK;
}
