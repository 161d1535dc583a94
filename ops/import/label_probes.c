/*
 * The stored rows that have a unique value (by_label.h).
 *
 * An endpoint without a label is sought under the constraints of every label, nearly always in vain. Once that has cost more
 * than a scan would, the hashes of all nodes' unique values are listed, and only listed values are probed.
 */
#include "ops/import/by_label.h"
#include "platform/process/memory.h"

#define LEAST_MISSES   1024u
#define MISSES_PER_ROW 4u
#define MEMORY_PER_ROW 1024u /* of the process; the list takes up to a sixteenth */

typedef struct listing {
    lab_pass *pass;
    const st_rule *rule;
} listing;

static uint64_t hash_of(const st_rule *rule, st_datum value)
{
    return st_canonical_hash(value) ^ rule->digest;
}

static sluice_status list_value(void *context, st_element row, st_datum value, sluice_error *err)
{
    const listing *list = context;

    (void)row;
    return pf_number_map_add(&list->pass->values, hash_of(list->rule, value), 0, err);
}

static bool names_nodes(const st_rule *rule)
{
    return st_rule_is_constraint(rule) && !rule->scope.edges;
}

/* With `total`, it only counts the rows. */
static sluice_status list_values(lab_pass *pass, uint64_t *total, sluice_error *err)
{
    const st_schema *schema = pass->base;

    for (const st_rule *rule = schema->rules; rule < schema->rules + schema->rule_count; rule++)
        for (uint32_t i = 0; names_nodes(rule) && (i = st_rule_next_type(pass->snapshot, rule, i)) < schema->type_count;
             i++) {
            st_table_reader *reader = NULL;
            uint64_t rows = 0;
            if (total) {
                PF_TRY(st_snapshot_count(pass->snapshot, &schema->types[i], &rows, err));
                *total += rows;
                continue;
            }
            PF_TRY(imp_check_in(pass->job, err));
            PF_TRY(st_table_reader_get(pass->snapshot, schema->types[i].table, &reader, err));
            PF_TRY(st_rule_scan(rule, reader, NULL, (st_watch){0}, list_value, &(listing){pass, rule}, err));
        }
    return SLUICE_OK;
}

sluice_status lab_find_stored(lab_pass *pass, const st_rule *rule, st_datum value, sluice_error *err)
{
    uint64_t rows = 0;

    PF_ASSERT(rule >= pass->base->rules && rule < pass->base->rules + pass->base->rule_count);
    pass->found.count = 0;
    if (pass->has_values && names_nodes(rule) &&
        pf_number_map_find(&pass->values, hash_of(rule, value)) == PF_NO_POSITION)
        return SLUICE_OK;
    PF_TRY(st_rule_find(rule, pass->snapshot, value, &pass->found, err));
    if (pass->has_values || pass->found.count > 0 || ++pass->misses < LEAST_MISSES ||
        (pass->misses & (pass->misses - 1)) != 0) /* rows are counted at powers of two */
        return SLUICE_OK;
    PF_TRY(list_values(pass, &rows, err));
    pass->has_values = rows <= pf_memory_part(MEMORY_PER_ROW, 0, pass->misses / MISSES_PER_ROW);
    return pass->has_values ? list_values(pass, NULL, err) : SLUICE_OK;
}
