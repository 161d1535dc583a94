/*
 * An index file of any bytes: it is refused, or each part's dictionary can be sought anywhere and read until it ends or
 * is refused, and no posting leaves its part.
 */
#include "platform/bytes.h"
#include "store/index/dictionary.h"
#include "store/index/internal.h"
#include "support.h"

static sluice_status read_postings(const st_term *term)
{
    st_postings postings;
    PF_TRY(st_term_postings(term, &postings, NULL));
    while (st_postings_next(&postings))
        fuzz_demand(postings.row < term->dictionary->part->rows);
    return st_postings_end(term, &postings, NULL);
}

static sluice_status read_from(const st_index_part *part, const uint8_t *text, size_t length)
{
    st_dictionary dictionary;
    st_term term;
    PF_TRY(st_dictionary_open(part, 0, &dictionary, NULL));
    PF_TRY(st_dictionary_seek(&dictionary, text, length, &term, NULL, NULL));
    while (term.number < dictionary.terms) {
        fuzz_demand(term.length <= ST_TERM_MAX && term.rows > 0);
        PF_TRY(read_postings(&term));
        PF_TRY(st_term_next(&term, NULL));
    }
    return SLUICE_OK;
}

/* The fragment that the file claims to be of. */
static st_fragment_info claimed_fragment(const uint8_t *data, size_t size)
{
    st_fragment_info fragment = {0};
    ix_trailer trailer;
    if (size < sizeof trailer)
        return fragment;
    const size_t room = size - sizeof trailer;
    memcpy(&trailer, data + room, sizeof trailer);
    fragment.footer = trailer.fragment;
    if (trailer.parts > room || trailer.blocks > room || (trailer.parts + trailer.blocks) * IX_PART_ENTRY > room)
        return fragment;
    for (uint64_t i = 1; i <= trailer.parts; i++)
        fragment.rows += pf_get_u64(data + room - (trailer.blocks + i) * IX_PART_ENTRY);
    return fragment;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const st_fragment_info fragment = claimed_fragment(data, size);
    st_index_file *file = NULL;
    uint32_t count = 0;

    sluice_status status = ix_file_copy(&(st_index){0}, &fragment, data, size, &file, NULL);
    fuzz_demand(status == SLUICE_OK || fuzz_is_refusal(status));
    if (!file)
        return 0;
    const st_index_part *parts = st_index_parts(file, &count);
    for (uint32_t i = 0; i < count; i++) {
        fuzz_demand(parts[i].first + parts[i].rows <= fragment.rows);
        for (size_t length = 0; length < 12; length += 4) {
            status = read_from(&parts[i], data + size / 2, length);
            fuzz_demand(status == SLUICE_OK || fuzz_is_refusal(status));
        }
    }
    st_index_close(file);
    return 0;
}
