/* See store/state/replacements.h. */
#include "store/state/replacements.h"
#include "platform/check.h"
#include "store/state/assignments.h"
#include "store/state/commit_edit.h"
#include "store/state/trailer.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define SEEN        "replaced:"
#define UNSEEN      "unseen:"
#define DIGITS      16u
#define ENTRY_BYTES (2u + DIGITS) /* a space, the letter and the table */

static bool skip_prefix(st_replacements *rest, const char *prefix)
{
    const size_t length = strlen(prefix);
    if (rest->length < length || memcmp(rest->text, prefix, length) != 0)
        return false;
    rest->text += length;
    rest->length -= length;
    return true;
}

static size_t measure_line(st_replacements rest)
{
    const char *end = memchr(rest.text, '\n', rest.length);
    return end ? (size_t)(end - rest.text) + 1 : 0;
}

static st_replacements parse_trailer(const void *bytes, size_t length)
{
    st_replacements list = {bytes, length, false};
    if (skip_prefix(&list, ST_MERGE_MARK)) {
        const size_t line = measure_line(list);
        list = (st_replacements){list.text + line, list.length - line, false};
    }
    list.is_unseen = skip_prefix(&list, UNSEEN);
    if (!list.is_unseen && !skip_prefix(&list, SEEN))
        return (st_replacements){0};
    list.length = measure_line(list);
    return st_replacements_are_valid(list) ? list : (st_replacements){0};
}

sluice_status st_replacements_read(st_graph *graph, const st_record *record, const st_commit *merge,
                                   st_replacements *ret_list, sluice_error *err)
{
    static const char *const prefixes[] = {ST_MERGE_MARK, SEEN, UNSEEN};
    const st_edit_record *decoded = NULL;
    const void *bytes = NULL;
    size_t length = 0;
    *ret_list = (st_replacements){0};
    if (merge->merged_count == 0 || record->collected)
        return SLUICE_OK;
    PF_TRY(st_manifest_cached(graph, record, &decoded, err));
    for (size_t i = 0; length == 0 && i < sizeof prefixes / sizeof *prefixes; i++)
        PF_TRY(st_trailer_find(record, &decoded->attachments, merge, prefixes[i], &bytes, &length, err));
    *ret_list = parse_trailer(bytes, length);
    return SLUICE_OK;
}

bool st_replacements_are_valid(st_replacements list)
{
    bool is_valid = list.length % ENTRY_BYTES == 1 && list.text[list.length - 1] == '\n';
    for (size_t at = 0; is_valid && at + 1 < list.length; at += ENTRY_BYTES) {
        const char *entry = list.text + at;
        is_valid = entry[0] == ' ' &&
                   (entry[1] == ST_MAYBE_REPLACED || entry[1] == ST_OVERWRITTEN || entry[1] == ST_SYNCED) &&
                   strspn(entry + 2, "0123456789abcdef") == DIGITS; /* the LF ends it at the latest */
    }
    return is_valid;
}

st_replacement st_replacements_get(st_replacements list, size_t position, uint64_t *ret_table)
{
    if (position >= list.length / ENTRY_BYTES)
        return ST_NOT_REPLACED;
    const char *entry = list.text + position * ENTRY_BYTES;
    *ret_table = strtoull(entry + 2, NULL, 16);
    return (st_replacement)entry[1];
}

st_replacement st_replacements_find(st_replacements list, uint64_t table, bool ignores_syncs)
{
    st_replacement found = ST_NOT_REPLACED, how;
    uint64_t listed = 0;
    for (size_t i = 0; (how = st_replacements_get(list, i, &listed)) != ST_NOT_REPLACED; i++) {
        if (how == ST_SYNCED && ignores_syncs)
            continue;
        if (listed == table && how != ST_MAYBE_REPLACED)
            return how;
        if (listed == table || listed == ST_ANY_TABLE)
            found = ST_MAYBE_REPLACED;
    }
    return found;
}

sluice_status st_replacements_add(pf_buffer *text, uint64_t table, st_replacement how, sluice_error *err)
{
    PF_ASSERT(text->length % ENTRY_BYTES == 1 && how != ST_NOT_REPLACED);
    text->length--;
    return pf_buffer_append_format(text, err, " %c%016" PRIx64 "\n", how, table);
}

sluice_status st_replacements_format(st_replacements list, pf_buffer *line, sluice_error *err)
{
    PF_ASSERT(st_replacements_are_valid(list));
    PF_TRY(pf_buffer_append_text(line, list.is_unseen ? UNSEEN : SEEN, err));
    return pf_buffer_append(line, list.text, list.length, err);
}

bool st_delta_lists_replacements(const st_delta *delta)
{
    return parse_trailer(delta->trailer.data, delta->trailer.length).length > 1;
}
