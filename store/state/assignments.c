/* See store/state/assignments.h. */
#include "store/state/assignments.h"
#include "store/format/mix.h"
#include "store/state/commit_edit.h"
#include "store/state/trailer.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MARK          "counters "
#define FILTER_TEXT   8u
#define KEY_TEXT      17u /* a separator and 16 hex digits */
#define INCREMENTED   ' '
#define DERIVED       '~'
#define KNOWS_UPDATED 1u /* the two lowest bits of a filter; without one, any such value may have been assigned */
#define KNOWS_FIRST   2u
#define FILTER_BITS   30u
#define FILTER_HASHES 3u
#define FULL_FILTER   (UINT32_MAX & ~(KNOWS_UPDATED | KNOWS_FIRST))
#define ANY_KEY       UINT64_C(0)

uint64_t st_property_key(uint64_t table, uint64_t property)
{
    return st_mix(st_mix(table) + property);
}

uint32_t st_filter_of(uint64_t key)
{
    uint32_t filter = 0;
    for (unsigned i = 0; i < FILTER_HASHES; i++, key /= FILTER_BITS)
        filter |= UINT32_C(4) << key % FILTER_BITS;
    return filter;
}

static const char *format_key(char separator, uint64_t key, char text[KEY_TEXT + 1])
{
    (void)snprintf(text, KEY_TEXT + 1, "%c%016" PRIx64, separator, key);
    return text;
}

sluice_status st_mark_increments(st_delta *delta, uint32_t first_values, const st_marked_key *keys, size_t count,
                                 sluice_error *err)
{
    char text[KEY_TEXT + 1];
    PF_TRY(st_trailer_begin_part(delta, err));
    PF_TRY(pf_buffer_append_format(&delta->trailer, err, MARK "%08" PRIx32, first_values));
    for (size_t i = 0; i < count; i++) {
        const char separator = keys[i].is_derived ? DERIVED : INCREMENTED;
        PF_TRY(pf_buffer_append_text(&delta->trailer, format_key(separator, keys[i].key, text), err));
    }
    return pf_buffer_append_text(&delta->trailer, "\n", err);
}

sluice_status st_mark_all_derived(st_delta *delta, sluice_error *err)
{
    return st_mark_increments(delta, FULL_FILTER, &(st_marked_key){ANY_KEY, .is_derived = true}, 1, err);
}

/* ---- reading ---- */

bool st_assigns_nothing(const st_assignments *found)
{
    return found->filter == (KNOWS_UPDATED | KNOWS_FIRST);
}

static bool may_hold(uint32_t filter, uint32_t knows, uint64_t key)
{
    return !(filter & knows) || (filter & st_filter_of(key)) == st_filter_of(key);
}

bool st_may_assign(const st_assignments *found, uint64_t key)
{
    return may_hold(found->filter, KNOWS_UPDATED, key);
}

static bool has_key(const st_assignments *found, char separator, uint64_t key)
{
    char text[KEY_TEXT + 1];
    return found->mark_length > 0 &&
           memmem(found->mark, found->mark_length, format_key(separator, key, text), KEY_TEXT);
}

bool st_only_increments(const st_assignments *found, uint64_t key)
{
    return has_key(found, INCREMENTED, key);
}

/* The bits by which a summary names a key of the mark. They differ from those of its assignment. */
static uint32_t filter_of_marked(uint64_t key)
{
    return st_filter_of(st_mix(key));
}

bool st_may_use_former_value(const st_assignments *found, uint64_t key)
{
    if (found->is_summary)
        return st_assigns_nothing(found) || (found->filter & filter_of_marked(key)) == filter_of_marked(key);
    return has_key(found, INCREMENTED, key) || has_key(found, DERIVED, key) || has_key(found, DERIVED, ANY_KEY);
}

bool st_may_assign_first(const st_assignments *found, const char *property)
{
    const uint64_t key = st_property_key(0, pf_xxh64_of(property, strlen(property)));
    return may_hold(found->filter, KNOWS_FIRST, key) && !st_only_increments(found, key);
}

/* The first line of the part of the trailer that starts with `prefix`, with its LF; otherwise *ret_length is 0. */
static sluice_status find_line(st_graph *graph, const st_record *record, const st_commit *commit, const char *prefix,
                               const char **ret_line, size_t *ret_length, sluice_error *err)
{
    const st_edit_record *decoded = NULL;
    const void *bytes = NULL;
    PF_TRY(st_manifest_cached(graph, record, &decoded, err));
    PF_TRY(st_trailer_find(record, &decoded->attachments, commit, prefix, &bytes, ret_length, err));
    const char *end = *ret_length > 0 ? memchr(bytes, '\n', *ret_length) : NULL;
    *ret_line = bytes;
    *ret_length = end ? (size_t)(end - *ret_line) + 1 : 0;
    return SLUICE_OK;
}

sluice_status st_commit_find_mark(st_graph *graph, const st_record *record, const st_commit *commit,
                                  const char **ret_line, size_t *ret_length, sluice_error *err)
{
    static const char *const prefixes[] = {MARK, ST_MERGE_MARK, ST_UNDO_MARK};
    *ret_length = 0;
    for (size_t i = 0; *ret_length == 0 && i < sizeof prefixes / sizeof *prefixes; i++)
        PF_TRY(find_line(graph, record, commit, prefixes[i], ret_line, ret_length, err));
    return SLUICE_OK;
}

static void add_first_values(st_assignments *found)
{
    char digits[FILTER_TEXT + 1] = "";
    if (found->mark_length > strlen(MARK) + FILTER_TEXT)
        memcpy(digits, found->mark + strlen(MARK), FILTER_TEXT);
    if (strspn(digits, "0123456789abcdef") == FILTER_TEXT)
        found->filter |= (uint32_t)strtoul(digits, NULL, 16) | KNOWS_FIRST;
}

static void add_change(st_assignments *found, const st_change *change, st_known_columns known)
{
    const uint64_t key = st_property_key(change->table, change->property);
    if (change->space == ST_SPACE_WHOLE_TABLE)
        found->filter &= ~KNOWS_UPDATED;
    if (change->space != ST_SPACE_ROW_UPDATED || st_only_increments(found, key))
        return;
    if (change->property == 0 || (known.has && !known.has(known.context, change->table, change->property)))
        found->filter &= ~KNOWS_UPDATED;
    found->filter |= st_filter_of(key);
}

/* What the counts of a commit show by themselves. */
static uint32_t filter_of_counts(const st_commit *commit)
{
    return (commit->updated == 0 ? KNOWS_UPDATED : 0) | (commit->inserted == 0 ? KNOWS_FIRST : 0);
}

sluice_status st_assignments_read(st_graph *graph, const st_record *record, const st_commit *commit, uint32_t index,
                                  st_known_columns known, st_assignments *ret_found, sluice_error *err)
{
    st_changes changes = {0};
    *ret_found = (st_assignments){.filter = filter_of_counts(commit)};
    if (record->collected) {
        ret_found->filter |= commit->changes_attachment;
        ret_found->is_summary = commit->inserted + commit->updated > 0;
        return SLUICE_OK;
    }
    PF_TRY(find_line(graph, record, commit, MARK, &ret_found->mark, &ret_found->mark_length, err));
    if (commit->inserted > 0)
        add_first_values(ret_found);
    if (commit->updated == 0)
        return SLUICE_OK;
    ret_found->filter |= KNOWS_UPDATED;
    PF_TRY(st_generation_changes(graph, record, index, &changes, err));
    for (uint32_t i = 0; i < changes.count; i++)
        add_change(ret_found, &changes.items[i], known);
    st_changes_free(&changes);
    return SLUICE_OK;
}

static uint32_t hash_line(const char *line, size_t length)
{
    return length > 0 ? (uint32_t)pf_xxh64_of(line, length) | 1 : 0;
}

sluice_status st_merge_has_mark(st_graph *graph, const st_record *record, const st_commit *merge, const char *line,
                                bool *ret_has, sluice_error *err)
{
    const char *found = NULL;
    size_t length = 0;
    if (record->collected) {
        *ret_has = merge->changes_attachment == hash_line(line, strlen(line));
        return SLUICE_OK;
    }
    PF_TRY(find_line(graph, record, merge, line, &found, &length, err));
    *ret_has = length > 0;
    return SLUICE_OK;
}

/* A commit that assigns nothing keeps its empty filter, which shows that exactly. */
static void add_marked_keys(st_assignments *found)
{
    char digits[KEY_TEXT] = "";
    if (st_assigns_nothing(found))
        return;
    if (has_key(found, DERIVED, ANY_KEY))
        found->filter |= FULL_FILTER;
    for (size_t at = strlen(MARK) + FILTER_TEXT; at + KEY_TEXT < found->mark_length; at += KEY_TEXT) {
        memcpy(digits, found->mark + at + 1, KEY_TEXT - 1);
        found->filter |= filter_of_marked(strtoull(digits, NULL, 16));
    }
}

sluice_status st_commit_summarize(st_graph *graph, const st_record *record, const st_commit *commit, uint32_t index,
                                  uint32_t *ret_summary, sluice_error *err)
{
    st_assignments found;
    const char *line = NULL;
    size_t length = 0;
    *ret_summary = 0;
    if (commit->merged_count > 0) {
        PF_TRY(find_line(graph, record, commit, ST_MERGE_MARK, &line, &length, err));
        *ret_summary = hash_line(line, length);
    } else {
        PF_TRY(st_assignments_read(graph, record, commit, index, (st_known_columns){0}, &found, err));
        add_marked_keys(&found);
        *ret_summary = found.filter & ~filter_of_counts(commit);
    }
    return SLUICE_OK;
}
