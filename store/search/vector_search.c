/*
 * Nearest vectors. Index files give each row an interval for its distance. Rows whose interval begins below the k-th
 * smallest upper end are candidates, and only their stored vectors are read. A fragment without a file is scanned.
 *
 * Rankings hold negated distances until the end.
 */
#include "platform/reason.h"
#include "store/index/vector.h"
#include "store/labels/spilled_vectors.h"
#include "store/search/ranking.h"
#include "store/value/value.h"

#define CANDIDATES_MAX 16384u /* that wait for a lower limit */
#define PARSE_COST     16u    /* of a spilled list, in lists of a column */

typedef struct candidate {
    double low;
    uint64_t position;
    uint32_t fragment;
} candidate;

typedef struct vector_search {
    st_vector_sink sink; /* first, for `offer` */
    st_searcher *searcher;
    st_vector_query *query;
    st_ranking *exact, upper;
    PF_ARRAY(candidate) candidates;
    uint32_t fragment;      /* being probed */
    float *floats;          /* room for a list */
    bool of_lists;          /* the searcher's column has lists */
    bool allows_any_length; /* stored vectors may differ from the length of their index */
    int extras;             /* st_vector_extras */
    uint32_t dimensions;
    size_t other_length;      /* of a list that was skipped; 0: none */
    bool has_loose;           /* the searcher's type has a stored vector that no index file can cover */
    const st_rule *unindexed; /* an index whose column could hold such a vector; or NULL */
} vector_search;

static void lower_limit(vector_search *search, const st_ranking *ranking)
{
    if (-st_ranking_threshold(ranking) < search->sink.limit)
        search->sink.limit = -st_ranking_threshold(ranking);
}

static sluice_status rank_distance(vector_search *search, st_hit row, double distance, sluice_error *err)
{
    PF_TRY(st_searcher_rank(search->searcher, search->exact, row.fragment, row.position, -distance, err));
    lower_limit(search, search->exact);
    return SLUICE_OK;
}

/* The bytes are read only if they have the query's length. */
static sluice_status rank_floats(void *context, st_hit row, st_datum floats, sluice_error *err)
{
    vector_search *search = context;
    if (floats.length == search->dimensions * sizeof(float))
        return rank_distance(search, row, st_vector_distance_to(search->query, floats.bytes), err);
    search->other_length = floats.length / sizeof(float);
    st_searcher_skip(search->searcher, search->searcher->rule->properties[0]);
    return SLUICE_OK;
}

static sluice_status rank_loose(void *context, st_hit row, st_datum floats, sluice_error *err)
{
    vector_search *search = context;
    search->has_loose |= floats.length == search->dimensions * sizeof(float);
    return rank_floats(context, row, floats, err);
}

/* Fills search->floats from the spilled list. */
static sluice_status read_spilled(vector_search *search, st_hit row, size_t *ret_count, sluice_error *err)
{
    st_searcher *searcher = search->searcher;
    const char *name = searcher->rule->properties[0];
    st_stored stored;
    PF_TRY(st_searcher_read(searcher, row.fragment, row.position, (uint32_t)search->extras, &stored, err));
    PF_TRY(st_vector_round_member(&stored.column, row.position - stored.first, name, search->dimensions, search->floats,
                                  ret_count, err));
    if (*ret_count == ST_NO_VECTOR) {
        st_searcher_skip(searcher, name);
        *ret_count = 0;
    }
    return st_watch_step(searcher->request->watch, 1, err);
}

static sluice_status rank_row(vector_search *search, uint32_t fragment, uint64_t position, const st_stored *stored,
                              sluice_error *err)
{
    const st_hit row = {.fragment = fragment, .position = position};
    const st_column *column = &stored->column;
    double distance = 0;
    size_t count = 0;
    if (!search->of_lists) {
        PF_TRY(st_vector_distance(search->query, column, position - stored->first, &distance, err));
        return rank_distance(search, row, distance, err);
    }
    if (!st_column_is_null(column, position - stored->first))
        PF_TRY(st_vector_round(column->type, st_column_datum(column, position - stored->first), search->dimensions,
                               search->floats, &count, err));
    else if (search->extras >= 0)
        PF_TRY(read_spilled(search, row, &count, err));
    return count ? rank_floats(search, row, (st_datum){search->floats, count * sizeof(float)}, err) : SLUICE_OK;
}

static sluice_status rank_candidates(vector_search *search, sluice_error *err)
{
    for (size_t i = 0; i < search->candidates.count; i++) {
        const candidate *next = &search->candidates.items[i];
        st_stored stored;
        if (next->low > search->sink.limit)
            continue;
        PF_TRY(st_searcher_read(search->searcher, next->fragment, next->position, search->searcher->def.properties[0],
                                &stored, err));
        PF_TRY(rank_row(search, next->fragment, next->position, &stored, err));
    }
    search->candidates.count = 0;
    return SLUICE_OK;
}

static sluice_status offer(st_vector_sink *sink, uint64_t position, double low, double high, sluice_error *err)
{
    vector_search *search = (vector_search *)sink;
    PF_TRY(PF_ARRAY_PUSH(&search->candidates, err, (candidate){low, position, search->fragment}));
    PF_TRY(st_ranking_add(&search->upper, (st_hit){.score = -high}, err));
    lower_limit(search, &search->upper);
    return search->candidates.count < CANDIDATES_MAX ? SLUICE_OK : rank_candidates(search, err);
}

static sluice_status scan_fragment(vector_search *search, const uint64_t *allowed, sluice_error *err)
{
    const uint32_t fragment = search->fragment;
    st_stored stored = {0};
    for (uint64_t position = 0; position < search->searcher->list->fragments[fragment].fragment.rows; position++) {
        if (!st_is_allowed(allowed, position))
            continue;
        if (position >= stored.end)
            PF_TRY(st_searcher_read(search->searcher, fragment, position, search->searcher->def.properties[0], &stored,
                                    err));
        PF_TRY(rank_row(search, fragment, position, &stored, err));
    }
    return SLUICE_OK;
}

/* Has much of the first batch spilled? Then a scan, which parses that, costs about as much as building a file. */
static sluice_status spills_much(vector_search *search, bool *ret_spills, sluice_error *err)
{
    st_stored lists, extras;
    uint64_t count = 0;
    PF_TRY(st_searcher_read(search->searcher, search->fragment, 0, search->searcher->def.properties[0], &lists, err));
    PF_TRY(st_searcher_read(search->searcher, search->fragment, 0, (uint32_t)search->extras, &extras, err));
    const uint64_t rows = lists.column.length < extras.column.length ? lists.column.length : extras.column.length;
    for (uint64_t row = 0; row < rows; row++)
        count += st_column_is_null(&lists.column, row) && !st_column_is_null(&extras.column, row);
    *ret_spills = count * PARSE_COST > rows;
    return SLUICE_OK;
}

/* *ret_file is NULL if the fragment is to be scanned. */
static sluice_status open_index(vector_search *search, st_index_file **ret_file, sluice_error *err)
{
    const st_searcher *searcher = search->searcher;
    const st_fragment_info *fragment = &searcher->list->fragments[search->fragment].fragment;
    const st_index index = st_index_for(&searcher->index, &searcher->list->fragments[search->fragment].borrows);
    bool builds = false;
    PF_TRY(st_index_open(&index, fragment, ret_file, err));
    if (!*ret_file && search->extras >= 0 && searcher->def.name[0])
        PF_TRY(spills_much(search, &builds, err));
    return builds ? st_index_open_or_build(&index, fragment, ret_file, err) : SLUICE_OK;
}

static sluice_status search_fragment(vector_search *search, sluice_error *err)
{
    st_searcher *searcher = search->searcher;
    const uint64_t *allowed = NULL;
    st_index_file *file = NULL;
    sluice_status status = SLUICE_OK;
    uint32_t count = 0;
    bool any = false;
    PF_TRY(st_searcher_select(searcher, search->fragment, rank_loose, search, &allowed, &any, err));
    if (!any)
        return SLUICE_OK;
    if (!searcher->request->exact)
        PF_TRY(open_index(search, &file, err));
    if (!file)
        return scan_fragment(search, allowed, err);
    const st_index_part *parts = st_index_parts(file, &count);
    for (uint32_t i = 0; i < count && status == SLUICE_OK; i++)
        status = st_vector_probe(search->query, &parts[i], search->of_lists, allowed, &search->sink, err);
    return st_searcher_close(searcher, file, status);
}

static sluice_status parse_vector(const char *text, st_datum_room *room, st_datum *ret_vector, sluice_error *err)
{
    const char *first = text + strspn(text, " \t\r\n");
    PF_ERROR(cause);
    size_t items = 1;
    for (const char *at = first; (at = strchr(at, ',')); at++)
        items++;
    if (items > ST_VECTOR_LENGTH_MAX)
        return pf_fail(err, SLUICE_USAGE, "the query vector has more than %u dimensions", ST_VECTOR_LENGTH_MAX);
    if (first[0] == '\0' || (first[0] == '[' && first[1 + strspn(first + 1, " \t\r\n")] == ']'))
        return pf_fail(err, SLUICE_USAGE, "the query vector is empty");
    sluice_status status = st_datum_parse(first[0] == '[' ? ST_VECTOR_OF(items) : ST_BYTES, (st_text_style){0}, first,
                                          strlen(first), room, ret_vector, &cause);
    if (status == SLUICE_OK && ret_vector->length > ST_VECTOR_LENGTH_MAX * sizeof(float))
        return pf_fail(err, SLUICE_USAGE, "the query vector has more than %u dimensions", ST_VECTOR_LENGTH_MAX);
    if (status == SLUICE_OK && ret_vector->length > 0 && ret_vector->length % sizeof(float) == 0)
        return SLUICE_OK;
    if (status == SLUICE_RESOURCE_LIMIT)
        return pf_fail_for(err, status, pf_reason_of(&cause), "%s", cause.message);
    pf_fail_private(err, SLUICE_USAGE, "the query vector is not an array of numbers",
                    "the query vector is not an array of numbers%s%s", first[0] == '[' ? ": " : "",
                    first[0] == '[' ? cause.text : "");
    pf_hint(err, "write it as [0.25, -1.5, 3], or as little-endian float32 values in base64");
    return SLUICE_USAGE;
}

/* `length` is that of the rule's vectors, or 0 for any. */
static sluice_status check_length(const vector_search *search, const st_rule *rule, const char *prefix, size_t length,
                                  sluice_error *err)
{
    if (length == 0 || length == search->dimensions)
        return SLUICE_OK;
    pf_fail_private(err, SLUICE_USAGE, "the query vector has the wrong number of dimensions",
                    "the query vector has %u dimensions, but %s%s.%s has %zu", search->dimensions, prefix,
                    st_rule_owner(rule), rule->properties[0], length);
    if (rule->name && search->allows_any_length && !prefix[0])
        pf_hint(err,
                "embed the query with the model that made the stored vectors; if those have %u dimensions too, drop "
                "the index %s and create it with that number",
                search->dimensions, rule->name);
    else
        pf_hint(err, "embed the query with the model that made the stored vectors%s",
                prefix[0] ? ", and exclude others with --where" : "");
    return SLUICE_USAGE;
}

static sluice_status search_type(vector_search *search, const st_search_run *run, const st_rule *rule,
                                 sluice_error *err)
{
    st_searcher *searcher = search->searcher;
    const int column = st_type_find_property(searcher->type, rule->properties[0]);
    if (!run->schema->open && run->collection->scope.type && column >= 0)
        PF_TRY(check_length(search, rule, "", st_vector_length(searcher->type->properties[column].type), err));
    PF_TRY(st_searcher_bind(searcher, rule, search->dimensions, err));
    PF_TRY(check_length(search, searcher->rule, "", searcher->rule->dimensions, err));
    search->extras = st_vector_extras(searcher->type, &searcher->def);
    search->of_lists =
        searcher->def.count > 0 && !st_vector_length(searcher->type->properties[searcher->def.properties[0]].type);
    search->has_loose = false;
    for (search->fragment = 0; search->fragment < searcher->list->count; search->fragment++)
        PF_TRY(search_fragment(search, err));
    if (search->has_loose && searcher->rule->name &&
        st_column_for_vectors(run->schema, searcher->type, rule->properties[0], search->dimensions) != ST_KINDS)
        search->unindexed = searcher->rule;
    PF_TRY(st_searcher_each_unstored(searcher, rank_floats, search, err));
    return rank_candidates(search, err);
}

/* A closed schema refuses other lengths, unless the property is a list. */
static bool allows_any_length(const st_search_run *run, const st_rule *rule)
{
    bool allows = run->schema->open;
    for (const st_searcher *each = run->searchers; each < run->end && !allows; each++) {
        const int column = st_type_find_property(each->type, rule->properties[0]);
        allows = column >= 0 && !st_vector_length(each->type->properties[column].type);
    }
    return allows;
}

static void warn_of_unindexed(const st_search_run *run, const st_rule *index)
{
    st_skipped *skipped = run->request->skipped;
    static_assert(sizeof skipped->warning >= ST_UNINDEXED_WARNING_BYTES, "the warning fits");
    if (index && skipped && !skipped->warning[0])
        st_describe_unindexed(index, false, skipped->warning);
}

sluice_status st_rank_vectors(const st_search_run *run, st_half *half, sluice_error *err)
{
    const st_rule *rule = &half->rule;
    st_ranking *ranking = &half->ranking;
    vector_search search = {{INFINITY, offer}, .exact = ranking, .upper.limit = ranking->limit};
    st_datum_room room = {0};
    st_datum vector = {0};
    sluice_status status;
    PF_GOTO(status, done, parse_vector(half->query, &room, &vector, err));
    search.dimensions = (uint32_t)(vector.length / sizeof(float));
    search.allows_any_length = allows_any_length(run, rule);
    PF_GOTO(status, done, check_length(&search, rule, "", rule->dimensions, err));
    PF_GOTO(status, done, PF_NEW(search.floats, search.dimensions, err));
    PF_GOTO(status, done, st_vector_query_open(rule->option, vector, &search.query, err));
    for (search.searcher = run->searchers; search.searcher < run->end; search.searcher++)
        PF_GOTO(status, done, search_type(&search, run, rule, err));
    warn_of_unindexed(run, search.unindexed);
    /* Where nothing fixes the length, another one suggests the wrong model. An open graph may mix several. */
    if (!run->request->rule && !rule->dimensions && (ranking->hits.count == 0 || (!run->schema->open && !rule->name)))
        PF_GOTO(status, done, check_length(&search, rule, "a list in ", search.other_length, err));
    for (size_t i = 0; i < ranking->hits.count; i++)
        ranking->hits.items[i].score = st_vector_score(search.query, -ranking->hits.items[i].score);
done:
    st_vector_query_close(search.query);
    pf_buffer_free(&room.buffer);
    free(search.floats);
    free(search.upper.hits.items);
    free(search.candidates.items);
    return status;
}
