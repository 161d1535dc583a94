/*
 * Twins whose MERGEs match in only one order (steps 6 and 7 of merge_match.h).
 *
 * `MERGE (:City {name: 'Paris'})` finds the node of `MERGE (:City {name: 'Paris', state: 'Texas'})`, but not the reverse.
 * In one branch they would give one node or two, depending on their order, and the sides of a merge have none. Such rows are
 * fused with a warning for each type, or stay apart if the caller says so.
 */
#include "adapters/merge/merge_match.h"
#include "store/labels/rule_values.h"

static uint64_t hash_match(uint64_t pattern, uint64_t matched)
{
    return st_mix(pattern) + matched;
}

sluice_status mrg_note_match(mrg_matcher *m, mrg_ref pattern, mrg_ref matched, sluice_error *err)
{
    mrg_identity own, other;
    PF_TRY(mrg_identify(m->all, pattern, &own, err));
    PF_TRY(mrg_identify(m->all, matched, &other, err));
    return pf_number_map_add(&m->matches, hash_match(own.name, other.name), 0, err);
}

static bool matches_both_ways(const mrg_matcher *m, const mrg_proposal *proposal)
{
    for (uint32_t side = 0; side < MRG_ANCESTORS; side++) {
        const uint64_t hash = hash_match(proposal->names[side], proposal->names[mrg_other_side(side)]);
        if (pf_number_map_find(&m->matches, hash) == PF_NO_POSITION)
            return false;
    }
    return true;
}

/* A node of a path has no pattern of its own, and the path may begin at a node that has no twin yet. */
sluice_status mrg_seek_other_orders(mrg_matcher *m, sluice_error *err)
{
    for (size_t i = 0; i < m->proposals.count && m->links.count > 0 && !m->has_noted_paths; i++)
        if (!matches_both_ways(m, &m->proposals.items[i])) {
            m->has_noted_paths = true;
            PF_TRY(mrg_note_embedded_paths(m, err));
        }
    return SLUICE_OK;
}

sluice_status mrg_judge_order(mrg_matcher *m, const mrg_proposal *proposal, bool *ret_fuses, sluice_error *err)
{
    const mrg_ref rows[MRG_ANCESTORS] = {proposal->rows[0], proposal->rows[1]};
    const mrg_ref row = rows[MRG_TARGET];
    bool is_certain = matches_both_ways(m, proposal);
    if (!is_certain) /* step 3 leaves opposite edges to step 6 */
        PF_TRY(mrg_compare_named(m, rows, &(bool){0}, &is_certain, err));
    *ret_fuses = is_certain || !m->all->job->options->keeps_apart;
    if (is_certain || !*ret_fuses)
        return SLUICE_OK;
    if (!m->united)
        PF_TRY(PF_NEW(m->united, m->all->schema->type_count, err));
    if (m->united[row.type].count++ == 0)
        m->united[row.type].example = row;
    return SLUICE_OK;
}

/* Appends the row's first label, and for a node its caption. */
static sluice_status describe_example(mrg_matcher *m, mrg_ref row, pf_buffer *text, sluice_error *err)
{
    st_element stored = {.place = row.place};
    mrg_element element;
    PF_TRY(mrg_twin_element(m->all, row, &element, err));
    PF_TRY(pf_buffer_append_text(text, m->edges ? "[" : "(", err));
    if (element.count > 0 && element.items[0].kind == MRG_LABEL)
        PF_TRY(pf_buffer_append_format(text, err, ":%s%s", (const char *)element.items[0].name.bytes,
                                       m->edges ? "" : " "));
    if (!m->edges) {
        PF_TRY(mrg_twin_reader(m->all, row, &stored.reader, err));
        PF_TRY(st_row_caption(stored, text, NULL, err));
    }
    return pf_buffer_append_text(text, m->edges ? "]" : ")", err);
}

static sluice_status warn_of_type(mrg_matcher *m, const mrg_united *united, sluice_error *err)
{
    pf_buffer example = {0};
    sluice_status status = describe_example(m, united->example, &example, err);
    if (status == SLUICE_OK)
        status = ad_warn(&m->all->job->result->similar, AD_WARN_PATTERNS_UNITED, err,
                         "%llu %s of %s, such as %.*s, %s united although the two branches' MERGEs match in only one "
                         "order; a merge with --keep-apart keeps both, and --pair says that they are the same",
                         (unsigned long long)united->count, united->count == 1 ? "pair" : "pairs",
                         m->edges ? "relationships" : "nodes", (int)example.length, (const char *)example.data,
                         united->count == 1 ? "is" : "are");
    pf_buffer_free(&example);
    return status;
}

sluice_status mrg_warn_of_united(mrg_matcher *m, sluice_error *err)
{
    for (uint32_t i = 0; m->united && i < m->all->schema->type_count; i++)
        if (m->united[i].count > 0)
            PF_TRY(warn_of_type(m, &m->united[i], err));
    return SLUICE_OK;
}
