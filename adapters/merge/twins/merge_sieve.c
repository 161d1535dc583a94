/* See merge_sieve.h. */
#include "adapters/merge/twins/merge_sieve.h"
#include "adapters/merge/rows/merge_rows.h"
#include "store/read/cell.h"

#define BITS_PER_HASH 32u /* of a filter, if memory allows */

/* ---- filters ---- */

sluice_status mrg_filter_begin(mrg_filter *filter, uint64_t hashes, sluice_error *err)
{
    const uint64_t wanted = hashes * BITS_PER_HASH / 64 + 1;
    filter->count = wanted / mrg_count_passes(wanted * sizeof *filter->words);
    return PF_NEW(filter->words, filter->count, err);
}

static uint64_t *find_word(const mrg_filter *filter, uint64_t hash, uint64_t *ret_bits)
{
    const uint64_t mixed = st_mix(hash + 1);
    *ret_bits = UINT64_C(1) << (mixed & 63) | UINT64_C(1) << (mixed >> 6 & 63) | UINT64_C(1) << (mixed >> 12 & 63);
    return &filter->words[(uint64_t)((unsigned __int128)mixed * filter->count >> 64)];
}

void mrg_filter_add(mrg_filter *filter, uint64_t hash)
{
    uint64_t bits, *word = find_word(filter, hash, &bits);
    *word |= bits;
}

bool mrg_filter_may_have(const mrg_filter *filter, uint64_t hash)
{
    uint64_t bits;
    const uint64_t *word = find_word(filter, hash, &bits);
    return (*word & bits) == bits;
}

/* ---- a pass over one side ---- */

typedef struct scanned_column {
    st_column cells;
    uint64_t end; /* of the batch that they are from */
    bool is_compared, is_hidden;
} scanned_column;

typedef struct scan scan;
struct scan {
    mrg_twins *all;
    bool edges;
    st_row_set *const *among;                           /* the rows to judge; NULL: all->added */
    sluice_status (*judge)(scan *s, sluice_error *err); /* sets `keeps`, itself or through `offer` */
    const mrg_value_sieve *sieve;                       /* for judge_values */
    bool either_direction;                              /* for judge_endpoints */
    bool only_links;                                    /* for judge_id */
    uint64_t previous_id;                               /* for judge_id */
    const mrg_filter *wanted;                           /* NULL: every hash is */
    mrg_filter *found;                                  /* gets the wanted hashes; may be NULL */
    /* The current row */
    mrg_ref row;
    st_table_reader *reader;
    st_fragment *fragment;
    uint32_t batch;
    uint64_t first, end; /* the places of that batch */
    scanned_column *columns;
    bool keeps;
};

static void offer(scan *s, uint64_t hash)
{
    if (s->wanted && !mrg_filter_may_have(s->wanted, hash))
        return;
    s->keeps = true;
    if (s->found)
        mrg_filter_add(s->found, hash);
}

/* The current row is at s->row.place - s->first in it. */
static sluice_status read_column(scan *s, uint32_t index, const st_column **ret_cells, sluice_error *err)
{
    scanned_column *column = &s->columns[index];
    *ret_cells = &column->cells;
    if (column->end == s->end)
        return SLUICE_OK;
    const st_row_at at = {s->fragment, s->batch, .row = s->row.place - s->first};
    bool is_sparse = false;
    PF_TRY(st_reader_cell(s->reader, at, index, &column->cells, &is_sparse, err));
    column->end = is_sparse ? 0 : s->end;
    return SLUICE_OK;
}

static sluice_status enter_batch(scan *s, uint64_t *row_bytes, sluice_error *err)
{
    uint64_t position = 0;
    if (s->end > 0)
        st_reader_limit_unpacked(s->reader, (uint32_t)(s->first >> 32), row_bytes);
    PF_TRY(st_table_reader_fragment(s->reader, (uint32_t)(s->row.place >> 32), &s->fragment, err));
    st_fragment_locate(s->fragment, (uint32_t)s->row.place, &s->batch, &position);
    s->first = s->row.place - position;
    s->end = s->first + st_fragment_batch_rows(s->fragment, s->batch);
    return SLUICE_OK;
}

/* Does the sieve compare this property by itself? */
static bool is_compared(const mrg_value_sieve *sieve, const char *property)
{
    return sieve->is_compared && sieve->is_compared(sieve->context, property);
}

/* `kept` may be NULL. */
static sluice_status scan_rows(scan *s, const st_row_set *places, st_row_set *kept, sluice_error *err)
{
    const st_type_def *type = s->reader->type;
    uint64_t row_bytes = 0;
    s->end = 0;
    for (uint32_t i = 0; s->sieve && i < type->property_count; i++) {
        s->columns[i].is_hidden = st_property_is_hidden(&type->properties[i]);
        s->columns[i].is_compared = !s->columns[i].is_hidden && is_compared(s->sieve, type->properties[i].name);
    }
    for (st_row_iterator rows = {.set = places}; st_row_next(&rows, &s->row.place);) {
        if (s->row.place >= s->end)
            PF_TRY(enter_batch(s, &row_bytes, err));
        s->keeps = false;
        PF_TRY(s->judge(s, err));
        if (s->keeps && kept)
            PF_TRY(st_row_set_add(kept, s->row.place, err));
        PF_TRY(mrg_step(s->all->job, s->all->steps++, err));
    }
    return SLUICE_OK;
}

/* Replaces the side's part of `sets`, which may be all->added or NULL, by the rows that are kept. */
static sluice_status scan_side(scan *s, uint32_t side, st_row_set **sets, sluice_error *err)
{
    for (s->row = (mrg_ref){.side = side}; s->row.type < s->all->schema->type_count; s->row.type++) {
        const st_row_set *places = (s->among ? s->among : s->all->added)[mrg_side_slot(side, s->row.type)];
        st_row_set *kept = NULL;
        if (s->all->schema->types[s->row.type].edge != s->edges || st_row_set_count(places) == 0)
            continue;
        PF_TRY(mrg_twin_reader(s->all, s->row, &s->reader, err));
        PF_TRY(PF_NEW(s->columns, (size_t)s->reader->type->property_count + 2, err));
        sluice_status status = sets ? st_row_set_new(&kept, err) : SLUICE_OK;
        if (status == SLUICE_OK)
            status = scan_rows(s, places, kept, err);
        free(s->columns);
        if (sets) {
            st_row_set_free(sets[mrg_side_slot(side, s->row.type)]);
            sets[mrg_side_slot(side, s->row.type)] = kept;
        }
        PF_TRY(status);
    }
    return SLUICE_OK;
}

/* Keeps the rows of both sides that offer a hash in common. */
static sluice_status scan_both(scan s, uint32_t smaller, st_row_set **sets, sluice_error *err)
{
    const uint64_t rows = mrg_count_added(s.all, smaller, s.edges);
    mrg_filter offered = {0}, common = {0};
    sluice_status status;
    /* With few rows, a filter of the usual size would let too many of the larger side pass. */
    PF_GOTO(status, done, mrg_filter_begin(&offered, rows + ST_WATCH_ROWS, err));
    PF_GOTO(status, done, mrg_filter_begin(&common, rows + ST_WATCH_ROWS, err));
    s.found = &offered;
    PF_GOTO(status, done, scan_side(&s, smaller, NULL, err));
    s.wanted = &offered;
    s.found = &common;
    PF_GOTO(status, done, scan_side(&s, mrg_other_side(smaller), sets, err));
    s.wanted = &common;
    s.found = NULL;
    status = scan_side(&s, smaller, sets, err);
done:
    free(offered.words);
    free(common.words);
    return status;
}

/* ---- endpoints ---- */

static sluice_status judge_endpoints(scan *s, sluice_error *err)
{
    const mrg_resolved_edge *kept = mrg_find_resolved(s->all, s->row);
    mrg_resolved_edge key = kept ? *kept : (mrg_resolved_edge){0};
    for (uint32_t end = 0; end < 2 && !kept; end++) {
        const st_column *cells;
        PF_TRY(read_column(s, end, &cells, err));
        PF_TRY(mrg_name_endpoint(s->all, s->reader, end, cells, s->row.place - s->first, &key, err));
    }
    const mrg_identity edge = {.ends = {key.ends[0], key.ends[1]}};
    offer(s, s->either_direction ? mrg_between_either(&edge, 0) : mrg_between(&edge, 0));
    return SLUICE_OK;
}

sluice_status mrg_sift_endpoints(mrg_twins *all, uint32_t smaller, sluice_error *err)
{
    scan s = {.all = all, .edges = true, .judge = judge_endpoints};
    for (uint32_t i = 0; i < all->schema->type_count; i++) /* only a generated key records an undirected pattern */
        for (uint32_t side = 0; side < MRG_ANCESTORS; side++)
            s.either_direction |= all->schema->types[i].edge && st_has_generated_key(&all->schema->types[i]) &&
                                  st_row_set_count(*mrg_added_rows(all, side, i)) > 0;
    return scan_both(s, smaller, all->added, err);
}

/* ---- ids ---- */

/* The nodes of a load or a CREATE have consecutive ids. Those of MERGE do not, because it takes two for each. */
static sluice_status judge_id(scan *s, sluice_error *err)
{
    const st_type_def *type = s->reader->type;
    const st_column *cells;
    if (!st_has_generated_key(type))
        return SLUICE_OK;
    PF_TRY(read_column(s, (s->edges ? 2 : 0) + type->key[0], &cells, err));
    PF_ALWAYS(cells->type == ST_INT64);
    const uint64_t id = ((const uint64_t *)cells->values)[s->row.place - s->first];
    s->keeps = s->edges ? (!s->only_links && st_id_may_have_pattern(id)) || st_id_may_be_link(id, &(st_pattern_link){0})
                        : st_id_may_have_pattern(id) && id != s->previous_id + 1;
    s->previous_id = id;
    return SLUICE_OK;
}

static sluice_status sift_ids(scan s, st_row_set ***ret_sets, sluice_error *err)
{
    s.judge = judge_id;
    PF_TRY(PF_NEW(*ret_sets, mrg_side_slot(0, s.all->schema->type_count), err));
    for (uint32_t side = 0; side < MRG_ANCESTORS; side++)
        PF_TRY(scan_side(&s, side, *ret_sets, err));
    return SLUICE_OK;
}

sluice_status mrg_sift_patterned(mrg_twins *all, bool edges, st_row_set ***ret_sets, sluice_error *err)
{
    return sift_ids((scan){.all = all, .edges = edges}, ret_sets, err);
}

sluice_status mrg_sift_links(mrg_twins *all, st_row_set ***ret_sets, sluice_error *err)
{
    return sift_ids((scan){.all = all, .edges = true, .only_links = true}, ret_sets, err);
}

/* ---- the values of nodes ---- */

/* For a node whose columns do not show its values as they are. It offers all that judge_values might. */
static sluice_status judge_element(scan *s, sluice_error *err)
{
    mrg_element node;
    uint64_t sum = 0, term;
    PF_TRY(mrg_twin_element(s->all, s->row, &node, err));
    for (size_t i = 0; i < node.count; i++) {
        if (node.items[i].kind != MRG_PROPERTY)
            continue;
        PF_TRY(mrg_item_term(&s->all->room, &node.items[i], &term, err));
        if (is_compared(s->sieve, node.items[i].name.bytes))
            offer(s, term);
        sum += term;
    }
    offer(s, sum);
    return SLUICE_OK;
}

/* *ret_term is 0 for a null. *is_plain is cleared if the stored value must be widened first. */
static sluice_status read_term(scan *s, uint32_t index, uint64_t *ret_term, bool *is_plain, sluice_error *err)
{
    const st_property *property = &s->reader->type->properties[index];
    const uint64_t row = s->row.place - s->first;
    const st_column *cells;
    *ret_term = 0;
    PF_TRY(read_column(s, index, &cells, err));
    if (st_column_is_null(cells, row))
        return SLUICE_OK;
    *is_plain &= cells->type == property->type;
    const mrg_item item = {
        MRG_PROPERTY, {property->name, strlen(property->name)}, st_column_datum(cells, row), .type = cells->type};
    return mrg_item_term(&s->all->room, &item, ret_term, err);
}

static sluice_status judge_values(scan *s, sluice_error *err)
{
    const uint32_t count = s->reader->type->property_count;
    bool spills = false, has_compared = false;
    uint64_t sum = 0, term;
    PF_TRY(mrg_row_spills(s->reader, s->row.place, &spills, err));
    bool is_plain = !spills;
    for (uint32_t i = 0; i < count && is_plain; i++) {
        if (!s->columns[i].is_compared)
            continue;
        PF_TRY(read_term(s, i, &term, &is_plain, err));
        if (term == 0)
            continue;
        offer(s, term);
        has_compared = true;
    }
    for (uint32_t i = 0; i < count && is_plain && !has_compared && s->sieve->compares_rest; i++)
        if (!s->columns[i].is_hidden) {
            PF_TRY(read_term(s, i, &term, &is_plain, err));
            sum += term;
        }
    if (sum != 0)
        offer(s, sum);
    return is_plain ? SLUICE_OK : judge_element(s, err);
}

sluice_status mrg_sift_by_terms(mrg_twins *all, const mrg_value_sieve *sieve, uint32_t side, const mrg_filter *terms,
                                st_row_set *const *among, st_row_set **sets, sluice_error *err)
{
    scan s = {.all = all, .among = among, .judge = judge_values, .sieve = sieve, .wanted = terms};
    return scan_side(&s, side, sets, err);
}

sluice_status mrg_sift_agreeing(mrg_twins *all, const mrg_value_sieve *sieve, uint32_t smaller, st_row_set **sets,
                                sluice_error *err)
{
    return scan_both((scan){.all = all, .judge = judge_values, .sieve = sieve}, smaller, sets, err);
}
