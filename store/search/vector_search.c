/*
 * Nearest vectors. Index files give each row an interval for its distance. Rows whose interval begins below the k-th
 * smallest upper end are candidates, and only their stored vectors are read. A fragment without a file is scanned,
 * and so is a list of numbers, which is rounded as a load into a vector would round it.
 *
 * Rankings hold negated distances until the end.
 */
#include "platform/reason.h"
#include "store/arrow/list.h"
#include "store/index/vector.h"
#include "store/schema/value.h"
#include "store/search/ranking.h"

#define CANDIDATES_MAX 16384u /* that wait for a lower limit */

typedef struct candidate {
    double low;
    uint64_t position;
    uint32_t fragment;
} candidate;

typedef struct vector_search {
    st_vector_sink sink; /* first, for `offer` */
    st_searcher *searcher;
    const st_index *index;
    st_vector_query *query;
    st_ranking *exact, upper;
    PF_ARRAY(candidate) candidates;
    uint32_t fragment; /* being probed */
    float *floats;     /* room for a row, if the property is a list */
    size_t dimensions;
} vector_search;

static void lower_limit(vector_search *search, const st_ranking *ranking)
{
    if (-st_ranking_threshold(ranking) < search->sink.limit)
        search->sink.limit = -st_ranking_threshold(ranking);
}

static float float_of(st_type type, st_datum item)
{
    union {
        int32_t i32;
        int64_t i64;
        float f32;
        double f64;
    } as = {0};
    if (!item.bytes)
        return NAN;
    memcpy(&as, item.bytes, item.length < sizeof as ? item.length : sizeof as);
    if (type == ST_FLOAT64)
        return fabs(as.f64) <= 0x1.fffffep127 ? (float)as.f64 : NAN;
    return type == ST_FLOAT32 ? as.f32 : (float)(type == ST_INT32 ? as.i32 : as.i64);
}

static sluice_status list_distance(vector_search *search, const st_column *column, uint64_t row, double *ret_distance,
                                   sluice_error *err)
{
    const st_search_request *request = search->searcher->request;
    const char *name = search->index->type->properties[search->index->def->properties[0]].name;
    size_t count = 0;
    *ret_distance = NAN;
    if (st_column_is_null(column, row))
        return SLUICE_OK;
    st_datum rest = st_column_datum(column, row);
    for (st_datum item; st_items_next(column->type, &rest, &item); count++)
        if (count < search->dimensions)
            search->floats[count] = float_of(st_type_item(column->type), item);
    PF_TRY(st_items_end(rest, err));
    if (count == search->dimensions) {
        *ret_distance = st_vector_distance_to(search->query, search->floats);
    } else if (count > 0 && !request->def) {
        pf_fail_private(err, SLUICE_USAGE, "the query vector has the wrong number of dimensions",
                        "the query vector has %zu dimensions, but a list in %s.%s has %zu", search->dimensions,
                        search->index->type->name, name, count);
        pf_hint(err, "embed the query with the model that made the stored vectors, and exclude others with --where");
        return SLUICE_USAGE;
    } else if (count > 0 && request->skipped) {
        *request->skipped = name;
    }
    return SLUICE_OK;
}

static sluice_status rank_row(vector_search *search, uint32_t fragment, uint64_t position, const st_stored *stored,
                              sluice_error *err)
{
    double distance = 0;
    PF_TRY(search->floats
               ? list_distance(search, &stored->column, position - stored->first, &distance, err)
               : st_vector_distance(search->query, &stored->column, position - stored->first, &distance, err));
    PF_TRY(st_searcher_rank(search->searcher, search->exact, fragment, position, -distance, err));
    lower_limit(search, search->exact);
    return SLUICE_OK;
}

static sluice_status rank_candidates(vector_search *search, sluice_error *err)
{
    for (size_t i = 0; i < search->candidates.count; i++) {
        const candidate *next = &search->candidates.items[i];
        st_stored stored;
        if (next->low > search->sink.limit)
            continue;
        PF_TRY(st_searcher_read(search->searcher, next->fragment, next->position, search->index->def->properties[0],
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
            PF_TRY(st_searcher_read(search->searcher, fragment, position, search->index->def->properties[0], &stored,
                                    err));
        PF_TRY(rank_row(search, fragment, position, &stored, err));
    }
    return SLUICE_OK;
}

static sluice_status search_fragment(vector_search *search, sluice_error *err)
{
    st_searcher *searcher = search->searcher;
    const uint64_t *allowed = NULL;
    st_index_file *file = NULL;
    sluice_status status = SLUICE_OK;
    uint32_t count = 0;
    bool any = false;
    PF_TRY(st_searcher_select(searcher, search->fragment, &allowed, &any, err));
    if (!any)
        return SLUICE_OK;
    if (!searcher->request->exact && !search->floats)
        PF_TRY(st_index_open(search->index, &searcher->list->fragments[search->fragment].fragment, &file, err));
    if (!file)
        return scan_fragment(search, allowed, err);
    const st_index_part *parts = st_index_parts(file, &count);
    for (uint32_t i = 0; i < count && status == SLUICE_OK; i++)
        status = st_vector_probe(search->query, &parts[i], allowed, &search->sink, err);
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

sluice_status st_rank_vectors(st_searcher *searcher, const st_index *index, st_ranking *ranking, sluice_error *err)
{
    vector_search search = {{INFINITY, offer}, searcher, index, .exact = ranking, .upper.limit = ranking->limit};
    st_datum_room room = {0};
    st_datum vector = {0};
    sluice_status status;
    PF_GOTO(status, done, parse_vector(searcher->request->vector, &room, &vector, err));
    search.dimensions = vector.length / sizeof(float);
    if (st_vector_length(index->type->properties[index->def->properties[0]].type) == 0)
        PF_GOTO(status, done, PF_NEW(search.floats, search.dimensions, err));
    PF_GOTO(status, done, st_vector_query_open(index->type, index->def, vector, &search.query, err));
    for (; search.fragment < searcher->list->count; search.fragment++)
        PF_GOTO(status, done, search_fragment(&search, err));
    PF_GOTO(status, done, rank_candidates(&search, err));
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
