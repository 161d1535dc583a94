/* See rule_reads.h. */
#include "coord/read_set/rule_reads.h"
#include "coord/read_set/read_join.h"
#include "store/read/schema_search.h"
#include "store/schema/grow.h"

static_assert(CO_RULE_TABLE_FIRST >= 2 * ST_DERIVED_ID_FIRST, "no type has the table id of a rule");

static uint64_t table_of(const st_rule *rule)
{
    return CO_RULE_TABLE_FIRST + rule->digest % CO_RULE_TABLE_FIRST;
}

/* Rules with one digest may have their properties in different orders. */
static uint64_t hash_of(const st_rule *rule, st_datum value)
{
    uint64_t hash = 0;
    for (uint32_t i = 0; i < rule->count; i++)
        hash += st_canonical_hash(st_canonical_next(&value)) *
                (pf_xxh64_of(rule->properties[i], strlen(rule->properties[i])) | 1);
    return hash;
}

/* The set stays sorted. */
static sluice_status insert(st_change *set, uint64_t hash, sluice_error *err)
{
    const size_t at = pf_items_lower_bound(set->hashes, set->hash_count, sizeof hash, &hash, pf_compare_u64);
    if (set->whole || (at < set->hash_count && set->hashes[at] == hash))
        return SLUICE_OK;
    if (set->hash_count >= CO_RULE_VALUES_MAX) {
        free(set->hashes);
        *set = (st_change){set->table, set->space, set->unique, .whole = true};
        return SLUICE_OK;
    }
    PF_TRY(PF_RESIZE(set->hashes, (set->hash_count | 63) + 1, err));
    memmove(set->hashes + at + 1, set->hashes + at, (set->hash_count++ - at) * sizeof hash);
    set->hashes[at] = hash;
    return SLUICE_OK;
}

sluice_status co_read_hash(co_read_set *reads, co_read like, uint64_t hash, sluice_error *err)
{
    for (uint32_t i = reads->count; i-- > 0;) {
        st_change *set = &reads->reads[i].set;
        if (reads->reads[i].kind == like.kind && set->table == like.set.table && set->unique == like.set.unique &&
            !set->runs)
            return insert(set, hash, err);
    }
    PF_TRY(PF_APPEND(reads->reads, reads->count, err, like));
    return insert(&reads->reads[reads->count - 1].set, hash, err);
}

sluice_status co_read_spread_value(co_read_set *reads, const st_rule *rule, st_datum value, sluice_error *err)
{
    return co_read_hash(reads, (co_read){CO_READ_UNIQUE_ABSENT, {.table = table_of(rule)}}, hash_of(rule, value), err);
}

static sluice_status change_hash(st_changes *changes, uint64_t table, uint64_t hash, sluice_error *err)
{
    if (changes->count == 0 || changes->items[changes->count - 1].table != table)
        PF_TRY(PF_APPEND(changes->items, changes->count, err, (st_change){table, .space = ST_SPACE_UNIQUE_SET}));
    return insert(&changes->items[changes->count - 1], hash, err);
}

sluice_status co_change_spread_value(st_changes *changes, const st_rule *rule, st_datum value, sluice_error *err)
{
    return change_hash(changes, table_of(rule), hash_of(rule, value), err);
}

sluice_status co_exclude_fact(co_read_set *reads, st_changes *changes, uint64_t own, uint64_t other, sluice_error *err)
{
    PF_TRY(co_read_hash(reads, (co_read){CO_READ_UNIQUE_ABSENT, {.table = CO_RULE_TABLE_FIRST}}, other, err));
    return change_hash(changes, CO_RULE_TABLE_FIRST, own, err);
}

sluice_status co_change_all_spread_values(st_changes *changes, const st_rule *rule, sluice_error *err)
{
    return PF_APPEND(changes->items, changes->count, err,
                     (st_change){table_of(rule), .space = ST_SPACE_UNIQUE_SET, .whole = true});
}

void co_drop_repeatable_reads(co_read_set *reads)
{
    uint32_t kept = 0;
    co_open_runs_free(reads->open);
    reads->open = NULL;
    for (uint32_t i = 0; i < reads->count; i++) {
        if (!co_read_is_repeatable(reads->reads[i].kind, reads->reads[i].set.table))
            reads->reads[kept++] = reads->reads[i];
        else
            free(reads->reads[i].set.hashes);
    }
    reads->count = kept;
}

static sluice_status read_declared(co_read_set *reads, const st_type_def *type, const st_rule *rule, st_datum value,
                                   sluice_error *err)
{
    const st_unique *tuple = st_rule_is_key(rule, type) ? NULL : st_rule_tuple(rule, type);
    const co_read like = {tuple ? CO_READ_UNIQUE_ABSENT : CO_READ_ROW, /* a row with the key may get the label back */
                          {.table = type->table, .unique = tuple ? tuple->id : 0}};
    st_key_values key;
    PF_ASSERT(st_rule_is_declared(rule, type));
    sluice_status status = st_rule_key(rule, type, value, &key, err);
    if (status == SLUICE_OK && key.count > 0)
        status = co_read_hash(reads, like, st_key_hash_row(key.columns, key.count, 0), err);
    st_key_values_free(&key);
    return status;
}

static bool is_spread(const st_schema *schema, uint32_t subject, uint32_t rule)
{
    (void)subject;
    return st_rule_is_spread(schema, &schema->rules[rule]);
}

sluice_status co_read_value(co_read_set *reads, const st_snapshot *base, const st_rule *rule, st_datum value,
                            sluice_error *err)
{
    const st_schema *schema = base->view->schema;
    PF_ASSERT(rule >= schema->rules && rule < schema->rules + schema->rule_count);
    if (st_schema_passes(base, is_spread, (uint32_t)(rule - schema->rules)))
        return co_read_spread_value(reads, rule, value, err);
    const uint32_t type = st_rule_next_type(base, rule, 0);
    return type < schema->type_count ? read_declared(reads, &schema->types[type], rule, value, err) : SLUICE_OK;
}
