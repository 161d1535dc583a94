/* See pitfalls.h. */
#include "query/graph/pitfalls.h"
#include "platform/digest.h"
#include "query/graph/graph_impl.h"
#include "query/value/integral.h"
#include "store/value/scalar.h"

#define ID_LEAST   INT32_MAX /* almost no hash is smaller, and most other numbers are */
#define TEXT_LEAST 16u       /* characters of a number that a float may have rounded */
#define TEXT_MOST  32u

typedef struct qy_given_id {
    int64_t id;
    uint64_t owner; /* another hash of the element that has this id; 0: none was seen */
} qy_given_id;

/* ---- the numbers that may be ids ---- */

static sluice_status collect_number(qy_pitfalls *pitfalls, qy_value value, sluice_error *err)
{
    value = qy_narrow_float(value);
    if (value.kind != QY_INTEGER || value.integer < ID_LEAST)
        return SLUICE_OK;
    if (pitfalls->ids.count == pitfalls->ids.capacity) {
        qy_given_id *grown;
        pitfalls->ids.capacity = 2 * pitfalls->ids.count + 16;
        PF_TRY(PF_ARENA_NEW(pitfalls->arena, grown, pitfalls->ids.capacity, err));
        for (size_t i = 0; i < pitfalls->ids.count; i++)
            grown[i] = pitfalls->ids.items[i];
        pitfalls->ids.items = grown;
    }
    pitfalls->ids.items[pitfalls->ids.count++] = (qy_given_id){.id = value.integer};
    return SLUICE_OK;
}

static bool is_part_of_number(char c)
{
    return (c >= '0' && c <= '9') || c == '.' || c == 'e' || c == 'E' || c == '+';
}

static sluice_status collect_from_text(qy_pitfalls *pitfalls, qy_value text, sluice_error *err)
{
    for (size_t at = 0, length; at < text.length; at += length + 1) {
        const char *number = text.text + at;
        int64_t integer = 0;
        double real = 0;
        for (length = 0; at + length < text.length && is_part_of_number(number[length]);)
            length++;
        if (length < TEXT_LEAST || length > TEXT_MOST)
            continue;
        if (st_parse_i64(number, length, &integer) == ST_PARSE_OK)
            PF_TRY(collect_number(pitfalls, qy_integer(integer), err));
        else if (st_parse_f64(number, length, &real) == ST_PARSE_OK)
            PF_TRY(collect_number(pitfalls, qy_float(real), err));
    }
    return SLUICE_OK;
}

static sluice_status collect_ids(qy_graph *graph, qy_value value, sluice_error *err)
{
    if (value.kind == QY_STRING && value.length <= TEXT_MOST) /* for toInteger() */
        return collect_from_text(graph->pitfalls, value, err);
    if (!qy_has_kind(value, QY_CONTAINERS))
        return collect_number(graph->pitfalls, value, err);
    for (size_t i = 0; i < qy_part_count(value); i++)
        PF_TRY(collect_ids(graph, value.items[i], err));
    return qy_visit(graph, value, err);
}

static int compare_ids(const void *left, const void *right)
{
    const int64_t a = ((const qy_given_id *)left)->id, b = ((const qy_given_id *)right)->id;
    return (a > b) - (a < b);
}

/* Compares them as floats, so that an id finds its rounded forms. */
static int compare_rounded(const void *left, const void *right)
{
    const double a = (double)((const qy_given_id *)left)->id, b = (double)((const qy_given_id *)right)->id;
    return (a > b) - (a < b);
}

static qy_given_id *find_given(const qy_pitfalls *pitfalls, int64_t id, int (*compare)(const void *, const void *))
{
    return bsearch(&(qy_given_id){.id = id}, pitfalls->ids.items, pitfalls->ids.count, sizeof(qy_given_id), compare);
}

/* ---- checks ---- */

/* The integer with the fewest significant digits that gives the same float, which is what JavaScript prints. */
static uint64_t shorten(uint64_t exact)
{
    for (uint64_t unit = UINT64_C(1000000000000000000); unit > 1; unit /= 10) {
        const uint64_t candidate = (exact + unit / 2) / unit * unit;
        if ((double)candidate == (double)exact)
            return candidate;
    }
    return exact;
}

/* Other numbers near an id may be meant, such as the next one as the start of a range. */
static bool is_given_rounded(const qy_pitfalls *pitfalls, int64_t id)
{
    int64_t rounded = 0;
    if (!qy_truncate((double)id, &rounded))
        return false;
    const uint64_t printed = shorten((uint64_t)rounded);
    return find_given(pitfalls, rounded, compare_ids) ||
           (printed <= INT64_MAX && find_given(pitfalls, (int64_t)printed, compare_ids));
}

static sluice_status refuse_rounded(sluice_error *err)
{
    const sluice_status status = qy_fail(err, QY_ARGUMENT_ERROR, "InvalidArgumentValue",
                                         "a number is an id() that was rounded to a float, and no longer equals it");
    pf_hint(err,
            "use elementId(), or keep the id as a 64-bit integer; over Bolt, --neo4j-ids gives ids that a float holds");
    return status;
}

sluice_status qy_check_given_ids(qy_graph *graph, qy_value element_id, int64_t id, sluice_error *err)
{
    qy_pitfalls *pitfalls = graph->pitfalls;
    if (!pitfalls)
        return SLUICE_OK;
    if (!pitfalls->has_collected) {
        pitfalls->has_collected = true;
        PF_TRY(collect_ids(graph, pitfalls->parameters, err));
        PF_TRY(collect_from_text(pitfalls, pitfalls->text, err));
        PF_ARRAY_SORT(&pitfalls->ids, compare_ids);
    }
    if (pitfalls->ids.count == 0 || !find_given(pitfalls, id, compare_rounded))
        return SLUICE_OK;
    qy_given_id *given = find_given(pitfalls, id, compare_ids);
    if (!given && pitfalls->tests_ids && !graph->repeats_commit && is_given_rounded(pitfalls, id))
        return refuse_rounded(err);
    if (!given)
        return SLUICE_OK;
    const uint64_t owner = pf_xxh128_of(element_id.text, element_id.length).high;
    if (given->owner && given->owner != owner)
        pitfalls->warning = "a number is the id() of two different elements; use elementId(), which is unique";
    given->owner = owner;
    return SLUICE_OK;
}

void qy_warn_of_bytes_and_list(qy_graph *graph)
{
    if (graph && graph->pitfalls)
        graph->pitfalls->warning = QY_BYTES_AND_LIST_WARNING;
}
