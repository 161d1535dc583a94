/* See merge_rules.h. */
#include "store/schema/merge_rules.h"
#include "platform/array.h"
#include "store/format/utf8.h"
#include "store/schema/extra.h"
#include "store/schema/fixed_vector.h"
#include "store/schema/grow.h"
#include "store/schema/merge_renames.h"
#include <stdio.h>

#define NAME_STEM_MAX 240u

static st_type_def *find_table(st_schema *schema, uint64_t table)
{
    const st_type_def *type = st_schema_find_table(schema, table);
    return type ? &schema->types[type - schema->types] : NULL;
}

/* ---- rival columns ---- */

bool st_type_is_revivable(const st_type_def *type)
{
    return type->table >= ST_DERIVED_ID_FIRST;
}

bool st_property_is_revivable(const st_property *property)
{
    return property->id >= ST_DERIVED_ID_FIRST && !st_property_has_check(property) &&
           !property->default_value.present && (!property->initial.present || property->initial.is_null);
}

bool st_property_has_remains(const st_property *property, const st_schema *other)
{
    return st_property_is_revivable(property) && st_schema_is_retired(other, property->id);
}

/* The check of a fixed vector is no obstacle, since the merge can release it. */
static bool may_give_way(const st_type_def *type, uint32_t index, const st_type_def *other)
{
    st_property released = type->properties[index];
    st_property_release_vector(&released);
    return st_property_is_revivable(&released) && st_type_find_property_id(other, released.id) < 0;
}

int st_property_rival(const st_schema *schema, const st_type_def *type, uint32_t property, const st_schema *other)
{
    const st_type_def *there = st_schema_find_table(other, type->table);
    const char *name = type->properties[property].name;
    if (!there || !may_give_way(type, property, there))
        return -1;
    const int namesake = st_type_find_property(there, name);
    if (namesake >= 0)
        return may_give_way(there, (uint32_t)namesake, type) ? namesake : -1;
    for (uint32_t i = 0; i < there->property_count; i++)
        if (may_give_way(there, i, type) && st_type_find_property(type, there->properties[i].name) < 0 &&
            st_is_renamed_for_label(schema, type, name, other, there->properties[i].name))
            return (int)i;
    return -1;
}

static sluice_status impose_column(st_schema **schemas, const st_schema *owner, const st_type_def *winner,
                                   uint32_t property, sluice_error *err)
{
    const st_property *kept = &winner->properties[property];
    for (; *schemas; schemas++) {
        st_type_def *type = find_table(*schemas, winner->table);
        const int rival = type ? st_property_rival(owner, winner, property, *schemas) : -1;
        if (rival < 0)
            continue;
        st_property_release_vector(&type->properties[rival]);
        if (st_property_may_retype(*schemas, type, (uint32_t)rival, kept->type)) /* else an index or tuple clashes */
            PF_TRY(st_rules_before_retype(*schemas, type, (uint32_t)rival, kept->type, err));
        type->properties[rival].id = kept->id;
        type->properties[rival].type = kept->type;
        if (st_property_is_fixed_vector(kept))
            st_property_fix_vector(&type->properties[rival]);
    }
    return SLUICE_OK;
}

/* Adds again, as a statement would, the columns that the target has dropped. Each is then a rival of the source's. */
static sluice_status revive_columns(const st_schema_sides *sides, st_schema **all, const st_type_def *ours,
                                    const st_type_def *theirs, sluice_error *err)
{
    const st_type_def *base = st_schema_find_table(all[2], ours->table);
    for (uint32_t i = 0; i < theirs->property_count; i++) {
        const st_property *kept = &theirs->properties[i];
        const int old = base ? st_type_find_property_id(base, kept->id) : -1;
        if (!st_merge_revives(sides, kept->id) || !st_property_is_revivable(kept) || !may_give_way(theirs, i, ours) ||
            st_type_find_property(ours, kept->name) >= 0 ||
            (old < 0 ? !st_schema_is_retired(all[0], kept->id) : strcmp(base->properties[old].name, kept->name) != 0))
            continue;
        PF_TRY(st_schema_retire(all[0], kept->id, err));
        PF_TRY(st_schema_add_property(all[0], ours->table, kept->name, kept->type, &(uint32_t){0}, err));
    }
    return SLUICE_OK;
}

/* Could the side have a value of this property, in its column or spilled? */
static sluice_status may_have_values(const st_schema_sides *sides, void *context, bool source, const st_type_def *type,
                                     uint32_t property, bool *ret_may, sluice_error *err)
{
    const st_property *own = &type->properties[property];
    const st_type_def *stored = st_schema_find_table(source ? sides->theirs : sides->ours, type->table);
    *ret_may = !sides->has_values || st_type_find_property_id(stored, own->id) < 0 ||
               (st_type_spills(type) && !st_property_is_fixed_vector(own));
    return *ret_may ? SLUICE_OK : sides->has_values(context, source, type->table, property, ret_may, err);
}

/* A fixed vector would round or refuse the values of its rival, so it stays fixed only if that has none. */
static sluice_status unify_rivals(const st_schema_sides *sides, void *context, st_schema **all, st_type_def *types[2],
                                  const uint32_t columns[2], sluice_error *err)
{
    bool keeps = true, releases = false;
    /* The target's files may hold the remains of a column that it has retired. */
    if (sides->has_values && !st_schema_is_retired(all[0], types[1]->properties[columns[1]].id))
        PF_TRY(sides->has_values(context, false, types[0]->table, columns[0], &keeps, err));
    const unsigned winner = keeps ? 0 : 1, loser = 1 - winner;
    st_property *kept = &types[winner]->properties[columns[winner]];
    if (st_property_is_fixed_vector(kept))
        PF_TRY(may_have_values(sides, context, loser == 1, types[loser], columns[loser], &releases, err));
    if (releases)
        st_property_release_vector(kept);
    return impose_column(all, all[winner], types[winner], columns[winner], err);
}

/* Both sides have added the same vector column. If only one has fixed it, the same rule applies as to rivals. */
static sluice_status unify_fixing(const st_schema_sides *sides, void *context, st_type_def *types[2],
                                  const uint32_t columns[2], sluice_error *err)
{
    st_property *both[2] = {&types[0]->properties[columns[0]], &types[1]->properties[columns[1]]};
    const unsigned loose = st_property_is_fixed_vector(both[0]) ? 1 : 0;
    bool releases = false;
    if (!st_property_is_fixed_vector(both[1 - loose]) || st_property_has_check(both[loose]))
        return SLUICE_OK;
    PF_TRY(may_have_values(sides, context, loose == 1, types[loose], columns[loose], &releases, err));
    if (releases)
        st_property_release_vector(both[1 - loose]);
    else
        st_property_fix_vector(both[loose]);
    return SLUICE_OK;
}

static sluice_status unify_columns(const st_schema_sides *sides, void *context, st_schema **all, st_type_def *ours,
                                   st_type_def *theirs, sluice_error *err)
{
    const st_type_def *base = st_schema_find_table(all[2], ours->table);
    st_type_def *types[2] = {ours, theirs};
    for (uint32_t i = 0; i < ours->property_count; i++) {
        const uint64_t id = ours->properties[i].id;
        const int rival = st_property_rival(all[0], ours, i, all[1]), same = st_type_find_property_id(theirs, id);
        if (rival >= 0)
            PF_TRY(unify_rivals(sides, context, all, types, (uint32_t[]){i, (uint32_t)rival}, err));
        else if (same >= 0 && (!base || st_type_find_property_id(base, id) < 0))
            PF_TRY(unify_fixing(sides, context, types, (uint32_t[]){i, (uint32_t)same}, err));
    }
    return SLUICE_OK;
}

/* ---- names ---- */

/* Did a statement add it since the bases? */
static bool is_generated(const st_schema_sides *sides, const st_type_def *type)
{
    uint32_t known = 0;
    for (uint32_t i = 0; i < sides->base_count; i++)
        known += st_schema_find_table(sides->bases[i], type->table) != NULL;
    return known < sides->base_count && type->table >= ST_DERIVED_ID_FIRST && st_has_generated_key(type);
}

/* It keeps its labels. */
static sluice_status rename_type(st_type_def *type, const char *name, sluice_error *err)
{
    if (!type->labeled)
        PF_TRY(st_labels_add(&type->labels, type->name, err));
    type->labeled = true;
    char *copy = strdup(name);
    if (!copy)
        return pf_fail_memory(err);
    free(type->name);
    type->name = copy;
    st_type_normalize_labels(type);
    return SLUICE_OK;
}

static sluice_status give_free_name(const st_schema_sides *sides, st_type_def *type, sluice_error *err)
{
    size_t length = strnlen(type->name, NAME_STEM_MAX);
    unsigned suffix = 2;
    char name[256];
    while (!st_utf8_is_valid(type->name, length))
        length--;
    do
        (void)snprintf(name, sizeof name, "%.*s_%u", (int)length, type->name, suffix++);
    while (st_schema_find(sides->ours, name) || st_schema_find(sides->theirs, name));
    return rename_type(type, name, err);
}

/* Of a type that only the source has. */
static sluice_status avoid_name(st_merge_copies *copies, st_type_def *theirs, sluice_error *err)
{
    const st_schema_sides *sides = &copies->sides;
    const st_type_def *ours = st_schema_find(sides->ours, theirs->name);
    const st_type_def *base = ours ? st_schema_find_table(sides->bases[0], ours->table) : NULL;
    if (ours && sides->revives && st_type_is_revivable(theirs) && st_has_generated_key(theirs))
        return give_free_name(sides, theirs, err);
    if (!ours || (base && strcmp(base->name, ours->name) == 0)) /* the source has renamed or dropped that one */
        return SLUICE_OK;
    if (is_generated(sides, theirs))
        return give_free_name(sides, theirs, err);
    return is_generated(sides, ours) && !st_schema_find_table(sides->bases[0], theirs->table)
               ? give_free_name(sides, find_table(copies->all[0], ours->table), err)
               : SLUICE_OK;
}

/* Of a type that both sides have. A revert on the source may have given it back the name of a type that it dropped, and that is revived. */
static sluice_status free_name_of_revived(st_merge_copies *copies, const st_type_def *theirs, sluice_error *err)
{
    const st_schema_sides *sides = &copies->sides;
    const st_type_def *namesake = st_schema_find(sides->ours, theirs->name);
    const st_type_def *base = st_schema_find_table(sides->bases[0], theirs->table);
    if (!namesake || (base && strcmp(base->name, theirs->name) == 0)) /* then the target's name for it wins */
        return SLUICE_OK;
    if (!st_schema_is_undone(sides->theirs, namesake->table) || !st_merge_revives(sides, namesake->table) ||
        !st_type_is_revivable(namesake) || !st_has_generated_key(namesake))
        return SLUICE_OK;
    return give_free_name(sides, find_table(copies->all[0], namesake->table), err);
}

/* ---- preparing ---- */

static bool has_rule(const st_schema *schema, const st_rule *rule)
{
    return st_rules_find(schema, rule, rule->name) != NULL;
}

static bool is_old(const st_schema_sides *sides, const st_rule *rule)
{
    for (uint32_t i = 0; i < sides->base_count; i++)
        if (!has_rule(sides->bases[i], rule))
            return false;
    return true;
}

static bool is_dropped(const st_schema_sides *sides, const st_rule *rule)
{
    return (!has_rule(sides->ours, rule) || !has_rule(sides->theirs, rule)) && is_old(sides, rule);
}

const st_rule *st_merge_index_rule(const st_schema_sides *given, bool theirs, uint64_t table, const char *name)
{
    const st_schema *side = theirs ? given->theirs : given->ours;
    const st_type_def *type = st_schema_find_table(side, table);
    const st_rule *rule = st_rules_find_index(side, type, st_type_find_index(type, name));
    PF_ALWAYS(rule);
    return is_dropped(given, rule) ? NULL : rule;
}

static void drop_derived(st_type_def *type)
{
    for (uint32_t i = type->index_count; i-- > 0;)
        if (type->indexes[i].derived)
            st_type_drop_index(type, &type->indexes[i]);
    for (uint32_t i = type->unique_count; i-- > 0;)
        if (type->uniques[i].lookup)
            st_type_drop_unique(type, i);
}

sluice_status st_merge_prepare(const st_schema_sides *sides, void *context, st_merge_copies *copies, sluice_error *err)
{
    PF_TRY(PF_NEW(copies->all, (size_t)sides->base_count + 3, err));
    st_schema **all = copies->all;
    for (uint32_t i = 0; i < sides->base_count + 2; i++)
        PF_TRY(st_schema_copy(i == 0 ? sides->ours : i == 1 ? sides->theirs : sides->bases[i - 2], &all[i], err));
    copies->sides = (st_schema_sides){
        all[0], all[1], (const st_schema *const *)all + 2, sides->base_count, NULL, sides->revives, sides->dropped};
    for (unsigned side = 0; side < 2 && st_merge_is_open(sides) && sides->base_count == 1; side++)
        PF_TRY(st_merge_spread_renames(sides->bases[0], side ? sides->ours : sides->theirs, all[side], err));
    for (uint32_t i = 0; i < all[1]->type_count && st_merge_is_open(sides); i++) {
        st_type_def *theirs = &all[1]->types[i];
        st_type_def *ours = find_table(all[0], theirs->table);
        if (ours && sides->revives)
            PF_TRY(revive_columns(sides, all, ours, theirs, err));
        PF_TRY(ours ? unify_columns(sides, context, all, ours, theirs, err) : avoid_name(copies, theirs, err));
        if (ours && strcmp(ours->name, theirs->name) != 0 && is_generated(sides, theirs))
            PF_TRY(rename_type(theirs, ours->name, err));
        if (ours)
            PF_TRY(free_name_of_revived(copies, theirs, err));
    }
    for (; *all; all++)
        for (uint32_t i = 0; i < (*all)->type_count; i++)
            drop_derived(&(*all)->types[i]);
    return SLUICE_OK;
}

void st_merge_copies_free(st_merge_copies *copies)
{
    for (st_schema **each = copies->all; each && *each; each++)
        st_schema_free(*each);
    free(copies->all);
}

/* ---- rules ---- */

/* merge.c finds those that one type declares on both sides. */
const st_rule *st_merge_contested_rule(const st_schema_sides *sides)
{
    for (uint32_t i = 0; i < sides->theirs->rule_count; i++) {
        const st_rule *theirs = &sides->theirs->rules[i];
        const bool added = !has_rule(sides->ours, theirs) && !is_old(sides, theirs);
        for (uint32_t k = 0; added && k < sides->ours->rule_count; k++) {
            const st_rule *ours = &sides->ours->rules[k];
            if ((ours->listed || theirs->listed) && ours->kind == theirs->kind &&
                strcmp(ours->name, theirs->name) == 0 && !has_rule(sides->theirs, ours) && !is_old(sides, ours))
                return theirs;
        }
    }
    return NULL;
}

/* A constraint that the sides named differently keeps its first name. */
static sluice_status take_listed(const st_schema_sides *sides, const st_schema *from, st_schema *merged,
                                 sluice_error *err)
{
    for (uint32_t i = 0; i < from->rule_count && from->rules[i].listed; i++) {
        const st_rule *rule = &from->rules[i];
        const st_rule *equal = st_rule_is_constraint(rule) ? st_rules_find(merged, rule, NULL) : NULL;
        if (!is_dropped(sides, rule) && !(equal && equal->listed && !has_rule(from, equal)))
            PF_TRY(st_rules_list(merged, rule, err));
    }
    for (uint32_t i = 0; i < from->shared_labels.count; i++)
        PF_TRY(st_labels_add(&merged->shared_labels, from->shared_labels.names[i], err));
    return SLUICE_OK;
}

/* The tuple of `in` on the same columns, or NULL. *ret_count of them exist there, at `ret_members`. */
static const st_unique *find_tuple(const st_type_def *in, const st_type_def *of, const st_unique *unique,
                                   uint32_t *ret_members, uint32_t *ret_count)
{
    for (*ret_count = 0; *ret_count < unique->count; ++*ret_count) {
        const int at = st_type_find_property_id(in, of->properties[unique->properties[*ret_count]].id);
        if (at < 0)
            return NULL;
        ret_members[*ret_count] = (uint32_t)at;
    }
    for (uint32_t i = 0; i < in->unique_count; i++)
        if (in->uniques[i].count == unique->count &&
            memcmp(in->uniques[i].properties, ret_members, unique->count * sizeof *ret_members) == 0)
            return &in->uniques[i];
    return NULL;
}

/* A tuple whose column gave way to a rival needs a new id, because its stored runs are those of the former column. */
static void renew_tuples(st_type_def *type, const st_type_def *older)
{
    for (st_unique *unique = type->uniques; unique && unique < type->uniques + type->unique_count; unique++) {
        uint32_t members[ST_KEY_MEMBERS_MAX], count;
        if (st_type_find_unique(older, unique->id) && !find_tuple(older, type, unique, members, &count))
            unique->id = type->next_unique++;
    }
}

/* The other tuples of `older` go on as lookup tuples if a rule needs them, so that their runs stay in use. */
static sluice_status keep_tuples(st_type_def *type, const st_type_def *older, sluice_error *err)
{
    for (uint32_t i = 0; i < older->unique_count && type->unique_count < ST_SCHEMA_UNIQUES_MAX; i++) {
        const st_unique *unique = &older->uniques[i];
        uint32_t members[ST_KEY_MEMBERS_MAX], count;
        if (find_tuple(type, older, unique, members, &count) || count < unique->count)
            continue;
        PF_TRY(st_type_add_unique(type, members, count, true, err));
        uint32_t at = type->unique_count - 1;
        st_unique kept = type->uniques[at];
        kept.id = unique->id;
        type->next_unique--;
        for (; unique->lookup && at > i; at--) /* as in `older`, so that an unchanged schema keeps its identity */
            type->uniques[at] = type->uniques[at - 1];
        type->uniques[at] = kept;
    }
    return SLUICE_OK;
}

static sluice_status relax_tuples(st_schema *merged, st_type_def *type, const st_schema *side, sluice_error *err)
{
    const st_type_def *other = st_schema_find_table(side, type->table);
    if (!other || (!st_type_stores_labels(other) && !st_type_spills(other)))
        return SLUICE_OK;
    for (uint32_t i = 0; i < type->unique_count; i++) {
        const st_unique *unique = &type->uniques[i];
        uint32_t members[ST_KEY_MEMBERS_MAX], count;
        if (!unique->lookup && !find_tuple(other, type, unique, members, &count))
            PF_TRY(st_rules_relax(merged, type, (int)unique->properties[0], err));
    }
    return SLUICE_OK;
}

/* Has the side a rule of this definition that stays? */
static bool upholds(const st_schema_sides *sides, const st_schema *side, const st_rule *like)
{
    for (uint32_t i = 0; i < side->rule_count; i++)
        if (side->rules[i].digest == like->digest && !is_dropped(sides, &side->rules[i]))
            return true;
    return false;
}

/* A tuple has no name, so one that only the other side declares would imply the constraint under a default name. */
static sluice_status drop_rule(const st_schema_sides *sides, const st_rule *rule, st_schema *merged, sluice_error *err)
{
    if (rule->kind == ST_RULE_UNIQUE)
        rule = upholds(sides, sides->ours, rule) || upholds(sides, sides->theirs, rule)
                   ? NULL
                   : st_rules_find(merged, rule, NULL);
    return rule ? st_rules_drop(merged, rule, err) : SLUICE_OK;
}

sluice_status st_merge_rules(const st_schema_sides *given, const st_schema_sides *prepared, st_schema *merged,
                             sluice_error *err)
{
    const st_schema *base = given->bases[0];
    PF_TRY(take_listed(given, prepared->ours, merged, err));
    PF_TRY(take_listed(given, prepared->theirs, merged, err));
    PF_TRY(st_rules_imply(merged, err));
    for (uint32_t i = 0; i < merged->type_count; i++) {
        st_type_def *type = &merged->types[i];
        const st_type_def *ours = st_schema_find_table(given->ours, type->table);
        if (ours)
            renew_tuples(type, ours);
        PF_TRY(keep_tuples(type, ours ? ours : st_schema_find_table(given->theirs, type->table), err));
        PF_TRY(relax_tuples(merged, type, prepared->ours, err));
        PF_TRY(relax_tuples(merged, type, prepared->theirs, err));
    }
    for (uint32_t i = 0; i < base->rule_count && merged->open; i++)
        if (base->rules[i].kind != ST_RULE_KEY && is_dropped(given, &base->rules[i]))
            PF_TRY(drop_rule(given, &base->rules[i], merged, err));
    return st_rules_settle(merged, err);
}
