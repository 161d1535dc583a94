/*
 * See extra_order.h. Filters have no negation, so such a row has a member that meets one comparison, and also the others
 * of that conjunction. The candidates are the union over all comparisons.
 */
#include "store/read/extra_order.h"
#include "store/fragment/sorted_term.h"
#include "store/read/filter_impl.h"
#include "store/read/reader.h"
#include "store/schema/extra.h"
#include "store/value/scalar.h"

enum { UNORDERED, NUMBER, STRING };

typedef struct term_range {
    st_member_entry low, high;
} term_range;

typedef struct search {
    st_table_reader *reader;
    const st_datum *members;
    st_effort *effort;
    uint32_t fragment;
    const st_member_entry *entries;
    size_t count;
    PF_ARRAY(uint64_t) bits; /* by position; empty until a row is marked */
    pf_buffer text;
} search;

/* ---- terms ---- */

static st_member_entry make_term(uint8_t kind, st_datum bytes, uint8_t padding)
{
    st_member_entry entry = {.term = {kind}};
    const size_t room = sizeof entry.term - 1;
    memset(entry.term + 1, padding, room);
    memcpy(entry.term + 1, bytes.bytes, bytes.length < room ? bytes.length : room);
    return entry;
}

/* A source reads an integer beyond int64 as a string, so numbers of that size have no order. */
static st_member_entry number_term(const char *text, size_t length)
{
    uint8_t room[16];
    double number = 0;
    if (st_parse_f64(text, length, &number) != ST_PARSE_OK || fabs(number) >= 0x1p63)
        return (st_member_entry){0};
    const st_datum term = st_sorted_term(ST_FLOAT64, (st_datum){&number, sizeof number}, room);
    return term.bytes ? make_term(NUMBER, term, 0) : (st_member_entry){0};
}

st_member_entry st_member_entry_of(const st_node *member, uint32_t position)
{
    st_member_entry entry = {0};
    if (member && member->kind == ST_NODE_NUMBER)
        entry = number_term(member->text, member->length);
    else if (member && member->kind == ST_NODE_STRING)
        entry = make_term(STRING, (st_datum){member->text, member->length}, 0);
    entry.position = position;
    return entry;
}

int st_compare_member_entries(const void *a, const void *b)
{
    return memcmp(a, b, offsetof(st_member_entry, position));
}

/* ---- kinds ---- */

static bool has_live_kind(const search *s, uint8_t kind)
{
    const st_member_entry least = {.term = {kind}};
    size_t at = pf_items_lower_bound(s->entries, s->count, sizeof *s->entries, &least, st_compare_member_entries);
    for (; at < s->count && s->entries[at].term[0] == kind; at++)
        if (!st_table_reader_row_is_dead(s->reader, s->fragment, s->entries[at].position))
            return true;
    return false;
}

sluice_status st_find_spilled_kinds(st_table_reader *reader, const char *name, st_spilled_kinds *ret_kinds,
                                    sluice_error *err)
{
    search s = {.reader = reader};
    *ret_kinds = (st_spilled_kinds){0};
    if (!st_type_spills(reader->type))
        return SLUICE_OK;
    for (; s.fragment < reader->list.count; s.fragment++) {
        if (reader->list.dead_count[s.fragment] == reader->list.fragments[s.fragment].fragment.rows)
            continue;
        PF_TRY(st_ordered_members(reader, s.fragment, (st_datum){name, strlen(name)}, &(st_effort){0}, &s.entries,
                                  &s.count, err));
        ret_kinds->has_numbers |= has_live_kind(&s, NUMBER);
        ret_kinds->has_strings |= has_live_kind(&s, STRING);
        ret_kinds->has_others |= has_live_kind(&s, UNORDERED);
    }
    return SLUICE_OK;
}

/* ---- ranges ---- */

static bool has_ranges(const filter_node *node)
{
    return node->kind <= FILTER_STARTS_WITH && node->kind != FILTER_NOT_EQUAL && !node->null &&
           (node->type == ST_STRING || node->type == ST_INT64 || node->type == ST_FLOAT64 ||
            st_type_kind(node->type) == ST_DECIMAL);
}

/* Intersects the range with that of a comparison with one of its values. */
static sluice_status narrow(search *s, const filter_node *node, st_datum value, term_range *range, sluice_error *err)
{
    st_member_entry low = make_term(STRING, value, 0);
    if (node->type != ST_STRING) {
        s->text.length = 0;
        PF_TRY(st_datum_text(node->type, value, &s->text, err));
        low = number_term((const char *)s->text.data, s->text.length);
    }
    const uint8_t kind = low.term[0];
    st_member_entry high = node->kind == FILTER_STARTS_WITH ? make_term(kind, value, 0xFF) : low;
    if (kind == UNORDERED)
        return SLUICE_OK;
    if (node->kind == FILTER_LESS || node->kind == FILTER_LESS_EQUAL)
        low = make_term(kind, (st_datum){"", 0}, 0);
    if (node->kind == FILTER_GREATER || node->kind == FILTER_GREATER_EQUAL)
        high = make_term(kind, (st_datum){"", 0}, 0xFF);
    if (st_compare_member_entries(&low, &range->low) > 0)
        range->low = low;
    if (st_compare_member_entries(&high, &range->high) < 0)
        range->high = high;
    return SLUICE_OK;
}

static sluice_status mark_range(search *s, const term_range *range, sluice_error *err)
{
    const size_t words = s->reader->list.fragments[s->fragment].fragment.rows / 64 + 1;
    const size_t first =
        pf_items_lower_bound(s->entries, s->count, sizeof *s->entries, &range->low, st_compare_member_entries);
    size_t at = first;
    for (; at < s->count && st_compare_member_entries(&s->entries[at], &range->high) <= 0; at++) {
        if (s->bits.count == 0) {
            PF_TRY(PF_ARRAY_RESERVE(&s->bits, words, err));
            memset(s->bits.items, 0, words * sizeof *s->bits.items);
            s->bits.count = words;
        }
        s->bits.items[s->entries[at].position / 64] |= UINT64_C(1) << s->entries[at].position % 64;
    }
    return st_watch_step(s->effort->watch, 1 + at - first, err);
}

static sluice_status mark_comparison(search *s, const filter_node *all, const filter_node *node, sluice_error *err)
{
    term_range common = {.low.term = {NUMBER}, .high.term = {STRING + 1}};
    PF_TRY(
        st_ordered_members(s->reader, s->fragment, s->members[node->column], s->effort, &s->entries, &s->count, err));
    if (s->count == 0)
        return SLUICE_OK;
    PF_TRY(mark_range(s, &(term_range){0}, err));
    for (const filter_node *other = all->first; other; other = other->next)
        if (has_ranges(other) && other->column == node->column && other->count == 1)
            PF_TRY(narrow(s, other, *other->values, &common, err));
    if (!has_ranges(node) || node->count == 1)
        return mark_range(s, &common, err);
    for (size_t i = 0; i < node->count; i++) {
        term_range range = common;
        PF_TRY(narrow(s, node, node->values[i], &range, err));
        PF_TRY(mark_range(s, &range, err));
    }
    return SLUICE_OK;
}

static sluice_status mark_terms(search *s, const filter_node *parent, sluice_error *err)
{
    for (const filter_node *node = parent->first; node; node = node->next) {
        PF_ASSERT(node->kind >= FILTER_ALL || parent->kind == FILTER_ALL);
        if (node->kind >= FILTER_ALL)
            PF_TRY(mark_terms(s, node, err));
        else if (s->members[node->column].bytes)
            PF_TRY(mark_comparison(s, parent, node, err));
    }
    return SLUICE_OK;
}

static sluice_status search_fragment(search *s, const st_filter *filter, st_row_places *places, sluice_error *err)
{
    s->bits.count = 0;
    PF_TRY(mark_terms(s, filter->root, err));
    for (size_t word = 0; word < s->bits.count; word++)
        for (uint64_t rest = s->bits.items[word]; rest; rest &= rest - 1) {
            const uint64_t position = word * 64 + (unsigned)__builtin_ctzll(rest);
            if (!st_table_reader_row_is_dead(s->reader, s->fragment, position))
                PF_TRY(PF_ARRAY_PUSH(places, err, (uint64_t)s->fragment << 32 | position));
        }
    return SLUICE_OK;
}

sluice_status st_select_extra_where(st_table_reader *reader, const st_filter *filter, const st_datum *members,
                                    st_effort *effort, st_row_places *places, sluice_error *err)
{
    search s = {reader, members, .effort = effort};
    sluice_status status = SLUICE_OK;
    if (!st_type_spills(reader->type))
        return SLUICE_OK;
    for (; s.fragment < reader->list.count && status == SLUICE_OK; s.fragment++)
        if (reader->list.dead_count[s.fragment] < reader->list.fragments[s.fragment].fragment.rows)
            status = search_fragment(&s, filter, places, err);
    free(s.bits.items);
    pf_buffer_free(&s.text);
    return status;
}
